// Package verdict has the card that says whether Surehook is healthy. The overview and the System
// page start with it, and it replaces any page of the console while the database is unreachable.
package verdict

import (
	"embed"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/status"
)

// Parts has the template "verdict", whose data is a Card.
//
//go:embed templates
var Parts embed.FS

// Target is the card's ID, which htmx sends as HX-Target when the card refreshes itself.
const Target = "verdict"

// Card is a status, with the methods that its template needs.
type Card struct {
	status.Status
	Partial bool // the card fetches its deliveries after the page has loaded
}

// RunningSources counts the sources that are running on all of their nodes.
func (c Card) RunningSources() int {
	n := 0
	for _, s := range c.Sources {
		if s.State == "running" {
			n++
		}
	}
	return n
}

// RunningNodes counts the nodes that are not lost.
func (c Card) RunningNodes() int {
	n := 0
	for _, node := range c.Nodes {
		if !node.Lost {
			n++
		}
	}
	return n
}

// FreeDisk returns FreeDiskBytes, or 0 if it is unknown.
func (c Card) FreeDisk() int64 { return format.ValueOrZero(c.FreeDiskBytes) }
