// Package apitypes holds the types that the inputs and results of several subjects share, such
// as timestamps and optional fields, and the functions that convert values for them.
package apitypes
