// Package modeltest drives the real server with seeded sequences of operations, and checks
// who sees which data, tenants and endpoints, what an erasure leaves, that the offered recovery is complete, and
// that nothing a tenant sees depends on another tenant's events.
package modeltest
