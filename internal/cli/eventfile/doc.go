// Package eventfile reads a file of events in any supported layout as JSON lines, for
// events publish --lines and demo --events.
package eventfile
