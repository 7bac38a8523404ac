// Package eventtypes has the event-types command, which manages the catalog and imports it
// from API descriptions.
package eventtypes
