package service

import (
	"cmp"
	"net/http"
	"time"

	"github.com/surehook/surehook"
)

// Batch makes an endpoint receive several events in each request.
type Batch struct {
	MaxEvents *int `json:"max_events,omitempty" minimum:"1" maximum:"1000" doc:"The maximum number of events in a request. Default: 100."`
	MaxWaitMS *int `json:"max_wait_ms,omitempty" minimum:"0" maximum:"60000" doc:"How long an event may wait for a batch to fill, in milliseconds. Default: 500."`
}

// domain fills in the defaults. A nil Batch turns batching off.
func (b *Batch) domain() surehook.Batch {
	if b == nil {
		return surehook.Batch{}
	}
	batch := surehook.Batch{MaxEvents: 100, MaxWait: 500 * time.Millisecond}
	if b.MaxEvents != nil {
		batch.MaxEvents = *b.MaxEvents
	}
	if b.MaxWaitMS != nil {
		batch.MaxWait = time.Duration(*b.MaxWaitMS) * time.Millisecond
	}
	return batch
}

func patchBatch(o Optional[Batch]) *surehook.Batch {
	if !o.Set {
		return nil
	}
	return new(o.pointer().domain())
}

func viewBatch(b surehook.Batch) *Batch {
	if !b.Enabled() {
		return nil
	}
	return &Batch{MaxEvents: new(b.MaxEvents), MaxWaitMS: new(int(b.MaxWait.Milliseconds()))}
}

func viewMethod(e *surehook.Endpoint) string {
	if e.Pulled() {
		return ""
	}
	return cmp.Or(e.Method, http.MethodPost)
}
