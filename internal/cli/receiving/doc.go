// Package receiving has the tools for developing and checking a receiver: listen, forward,
// sign, verify and conformance.
//
// It also has profiles compare, which reads the requests that listen records.
package receiving
