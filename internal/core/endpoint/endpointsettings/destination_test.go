package endpointsettings

import (
	"slices"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/destination"
)

func TestEachDestinationTypeHasAFormat(t *testing.T) {
	setting := table[slices.IndexFunc(table, func(s Setting) bool { return s.name == "destination" })]
	released := []surehook.DestinationType{surehook.DestinationSQS, surehook.DestinationS3, surehook.DestinationEventBridge}
	for _, kind := range destination.Types() {
		e := &surehook.Endpoint{Credentials: surehook.Credentials{Destination: &surehook.Destination{Type: kind}}}
		i := slices.IndexFunc(setting.values, func(v guardedValue) bool { return v.used(e) })
		if i < 0 {
			t.Fatalf("%s has no format; add it to the table", kind)
		}
		if format := setting.values[i].format; !slices.Contains(released, kind) && format <= FormatCompressedEvents {
			t.Errorf("%s has the format %d, which releases without that type read; give it a new one", kind, format)
		}
	}
}
