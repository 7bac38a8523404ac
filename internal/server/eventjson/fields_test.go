package eventjson

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/source"
)

const (
	headerTrace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	fieldTrace  = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
)

// passThroughs returns no transform, and transforms that copy an event's fields.
func passThroughs(t *testing.T) []*expr.Mapping {
	t.Helper()
	return []*expr.Mapping{nil, mapping(t, `body`), mapping(t, `[body.merge({"type": "b"})]`)}
}

func TestIntegerIdentifiersBecomeTheirDecimalText(t *testing.T) {
	long := strings.Repeat("1234567890", 20)
	for value, want := range map[string]string{"42": "42", "0": "0", "-0": "0", "-7": "-7", "9007199254740993": "9007199254740993", long: long, `"007"`: "007"} {
		for _, transform := range passThroughs(t) {
			body := fmt.Sprintf(`{"type":"a","data":1,"id":%[1]s,"tenant_id": %[1]s ,"identity_id":%[1]s,"owner":%[1]s}`, value)
			ev, err := fromSource(transform, "", body, nil)
			if err != nil {
				t.Fatalf("%s is refused, want it accepted: %v", value, err)
			}
			got := []string{ev.Event.ID, ev.Event.Tenant, ev.Event.Identity, ev.Event.Owner}
			if !slices.Equal(got, []string{want, want, want, want}) {
				t.Errorf("%s became %q, want %q in each field", value, got, want)
			}
		}
	}
}

func TestOtherNumbersAreNoIdentifiers(t *testing.T) {
	const fraction, kind = "without a fraction, an exponent or leading zeros", "must be a string or an integer"
	for value, want := range map[string]string{"4.0": fraction, "4.5": fraction, "4e2": fraction, "4E+2": fraction, "007": fraction, "-": fraction, "--4": fraction,
		"4x": fraction, "+4": kind, "true": kind, "[4]": kind, "{}": kind, `""`: "must not be empty"} {
		for _, field := range []string{"id", "tenant_id", "identity_id", "owner"} {
			got := fmt.Sprint(Decode(fmt.Appendf(nil, `{"type":"a","data":1,%q:%s}`, field, value), "", &surehook.Event{}))
			if !strings.Contains(got, field+": ") || !strings.Contains(got, want) {
				t.Errorf("%s = %s gives the error %q, want the field's name and %q", field, value, got, want)
			}
		}
	}
}

func TestValidTraceparentFieldReplacesTheHeaders(t *testing.T) {
	headers := map[string]string{"traceparent": headerTrace, "tracestate": "a=b"}
	const unchanged = headerTrace + " a=b"
	quoted := `"` + fieldTrace + `"`
	for value, want := range map[string]string{
		quoted: fieldTrace + " ", `"` + headerTrace + `"`: unchanged,
		strings.ToUpper(quoted): unchanged, `""`: unchanged, `"\ud800"`: unchanged, `null`: unchanged, `7`: unchanged, `{"a":1}`: unchanged,
		quoted + `,"traceparent":` + quoted: unchanged,
	} {
		ev, err := fromSource(nil, "", `{"type":"a","data":1,"traceparent":`+value+`}`, headers)
		if err != nil {
			t.Fatalf("the traceparent %s is refused, want the event accepted: %v", value, err)
		}
		if got := ev.Event.Trace + " " + ev.Event.TraceState; got != want {
			t.Errorf("the traceparent %s gives the context %q, want %q", value, got, want)
		}
	}
	if _, err := fromSource(nil, "", `{"type":"a","data":1,"traceparent":nonsense}`, nil); err == nil {
		t.Error("a body that is not JSON is accepted, want an error")
	}
}

func TestMessageTimeIsOnlyTheDefaultOfOccurredAt(t *testing.T) {
	written := time.Now().Add(-time.Hour)
	explicit := written.Add(-time.Hour).Truncate(time.Second)
	occurredAt := func(transform *expr.Mapping, members string) time.Time {
		m := &source.Message{Body: []byte(`{"type":"a","data":1` + members + `}`), Envelope: source.Envelope{OccurredAt: written}}
		events, err := FromSource(&source.Config{Name: "in", Transform: transform}, m, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		return events[0].Event.OccurredAt
	}
	stamp := `"` + explicit.Format(time.RFC3339) + `"`
	for members, want := range map[string]time.Time{``: written, `,"occurred_at":null`: written, `,"occurred_at":` + stamp: explicit} {
		for _, transform := range passThroughs(t) {
			if got := occurredAt(transform, members); !got.Equal(want) {
				t.Errorf("the event with %q occurred at %v, want %v", members, got, want)
			}
		}
	}
	const cloud = `,"specversion":"1.0","id":"1","source":"/shop"`
	for members, want := range map[string]time.Time{cloud: written, cloud + `,"time":` + stamp: explicit} {
		if got := occurredAt(nil, members); !got.Equal(want) {
			t.Errorf("the CloudEvent with %q occurred at %v, want %v", members, got, want)
		}
	}
}

func TestIntegersCostNoMoreThanStrings(t *testing.T) {
	allocations := func(body string) float64 {
		raw := []byte(body)
		return testing.AllocsPerRun(100, func() {
			var ev surehook.Event
			if err := Decode(raw, "", &ev); err != nil {
				t.Fatal(err)
			}
		})
	}
	for _, tenant := range []string{`42`, `"42"`} {
		if got := allocations(`{"type":"a.b","data":1,"tenant_id":` + tenant + `}`); got > 2 {
			t.Errorf("decoding an event with the tenant %s takes %v allocations, want one for each of its two strings", tenant, got)
		}
	}
}
