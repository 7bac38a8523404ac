// Package modeltest drives the real server with seeded sequences of operations, and checks
// who sees which data, what an erasure leaves, and that the offered recovery is complete.
package modeltest
