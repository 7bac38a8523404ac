package endpoints

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// deliveryFlags are an endpoint's HTTP method and batch settings.
type deliveryFlags struct {
	method    string
	batch     bool
	maxEvents int
	maxWait   time.Duration
}

func (d *deliveryFlags) add(cc *cobra.Command) {
	f := cc.Flags()
	f.StringVar(&d.method, "method", "", "HTTP method of requests: POST (default), PUT, PATCH or DELETE")
	f.BoolVar(&d.batch, "batch", false, "send a JSON array of events in each request; implied by the next two flags")
	f.IntVar(&d.maxEvents, "batch-max-events", 0, "maximum number of events in a batch, up to 1000 (default 100)")
	f.DurationVar(&d.maxWait, "batch-max-wait", 0, "how long an event may wait for a batch to fill, up to 1m (default 500ms)")
	kit.Offer(cc, "method", http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete)
}

// read sets the fields of in whose flags were given.
func (d *deliveryFlags) read(f *pflag.FlagSet, in *client.WebhookInput) error {
	in.Method = strings.ToUpper(d.method)
	if !given(f, settingFlags["batch"]) {
		return nil
	}
	switch {
	case f.Changed("batch") && !d.batch:
		return kit.Usage("to stop batching, use --clear batch instead of --batch=false")
	case f.Changed("batch-max-events") && (d.maxEvents < 1 || d.maxEvents > surehook.MaxBatchEvents):
		return kit.Usage("--batch-max-events must be 1 to %d", surehook.MaxBatchEvents)
	case d.maxWait < 0 || d.maxWait > surehook.MaxBatchWait || d.maxWait%time.Millisecond != 0:
		return kit.Usage("--batch-max-wait must be 0 to 1m, in whole milliseconds")
	}
	in.Batch = &client.Batch{MaxEvents: d.maxEvents}
	if f.Changed("batch-max-wait") {
		in.Batch.MaxWaitMS = new(int(d.maxWait.Milliseconds()))
	}
	return nil
}

// deliveryFields returns the labels and values of the settings that differ from their defaults.
func deliveryFields(w client.Webhook) (fields []string) {
	if method := cmp.Or(w.HTTPMethod, w.Method); method != http.MethodPost {
		fields = append(fields, "method", method)
	}
	if b := w.Batch; b != nil && b.MaxWaitMS != nil {
		wait := time.Duration(*b.MaxWaitMS) * time.Millisecond
		fields = append(fields, "batch", fmt.Sprintf("up to %s, waiting up to %s", kit.Plural(b.MaxEvents, "event", "events"), wait))
	}
	return fields
}
