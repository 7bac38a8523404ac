// Package storage defines what the built-in stores offer beyond surehook.Store, which
// cannot gain methods, and the formats that they share with their callers.
package storage
