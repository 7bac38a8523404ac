package sources

import (
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/source"
)

// Options connects a Service to the node's sources.
type Options struct {
	Sources *source.Tracker // nil: there are none
	// RefusedRows is required if Sources has an outbox source.
	RefusedRows source.RefusedRows
	// DecodeMessage returns the events of a source's message, or none if the source skips it.
	// Previewing and reprocessing messages require it.
	DecodeMessage func(*source.Config, *source.Message) (SourceMessage, error)
}

// Service has the use cases of sources.
type Service struct {
	e      *engine.Engine
	store  storage.Applications
	gate   *access.Gate
	now    func() time.Time
	intake *Intake
	opt    Options
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, now func() time.Time, intake *Intake, opt Options) *Service {
	return &Service{e: e, store: engineparts.Of(e).Store, gate: gate, now: now, intake: intake, opt: opt}
}
