// Package changeset previews and applies a set of changes to event types, profiles and
// endpoints, for apply and event-types import.
//
// It validates the whole set with dry runs and prints the plan before it changes anything.
package changeset
