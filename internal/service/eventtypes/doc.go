// Package eventtypes defines, imports and lists event types, and warns of subscriptions that match none.
// Package catalog stores them. This package authorizes each call, and hides the types that a caller may not see.
package eventtypes
