// Package events has the events command, which publishes, lists, cancels and erases events.
package events
