package relay

import (
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/relay/audit"
	"github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/relay/source"
	"github.com/surehook/surehook/internal/testkit/containerlog"
)

const (
	blocked    = `{"action":"block","would_block_rules":[],"labels":{"tenant":"acme"}}`
	accessLine = `203.0.113.7 - - [25/May/2026:17:30:02 +0000] "GET /?q=` + blocked + ` HTTP/1.1" 200 2 "-" "-" 1 "r@file" "-" 0ms`
)

func TestCheck_SaysWhyThereAreNoAuditLines(t *testing.T) {
	const at = "2026-05-25T17:30:02Z "
	for _, c := range []struct{ sample, want string }{
		{"", "is empty"},
		{accessLine, "is an access log"},
		{containerlog.Docker("stdout", accessLine, true), "is an access log"},
		{`{"RequestMethod":"GET","level":"info"}`, "is an access log"},
		{accessLine + "\n" + at + "ERR failed", "no INFO lines"},
		{containerlog.CRI("stdout", `{"level":"error","message":"failed"}`, true), "no INFO lines"},
		{at + "\x1b[32mINF\x1b[0m Starting", "reported no request"},
		{"\ntraefik-1  | " + at + "INF " + blocked, "line 2 looks like an audit line"},
		{"\n\n" + blocked[:50], "line 3 is cut off"},
		{containerlog.CRI("stdout", blocked, false), "ends before the last piece"},
		{strings.Repeat("x", source.MaxLine+1), "over 1 MiB"},
		{"\xff\xfe{\x00}\x00", "UTF-16"},
		{"\x1f\x8b\x08\x00", "gzip"},
		{blocked + "\r" + blocked + "\r", "end in CR"},
		{"hello", "does not look like Traefik's log"},
	} {
		r, err := Check(t.Context(), strings.NewReader(c.sample), config.Source{Type: config.LogTail}, &config.Config{})
		if err != nil {
			t.Fatal(err)
		}
		if r.AuditLines != 0 || len(r.Notes) == 0 || !strings.Contains(r.Notes[0], c.want) {
			t.Errorf("%.80q: %+v, want %q", c.sample, r, c.want)
		}
	}
}

func TestCheck_FiltersAfterLookupsAndSkipsHTTPEnrichments(t *testing.T) {
	c := &config.Config{
		Enrichments: []config.Enrichment{
			{Type: config.Lookup, OnLabel: "tenant", Table: map[string]map[string]string{"acme": {"plan": "gold"}}},
			{Type: config.HTTP, OnLabel: "tenant"},
		},
		Subscribers: []config.Subscriber{
			{ID: "gold", Enabled: true, Filter: audit.Filter{Labels: map[string]string{"plan": "gold"}}},
			{ID: "high", Filter: audit.Filter{SeverityMin: audit.High}},
		},
	}
	sample := blocked + "\n" + accessLine + "\n" + `{"action":"allow","would_block_rules":["x"]}`
	r, err := Check(t.Context(), strings.NewReader(sample), config.Source{}, c)
	if err != nil {
		t.Fatal(err)
	}
	want := []Recipient{{ID: "gold", Events: 1, Enabled: true}, {ID: "high"}}
	if r.Lines != 3 || r.AuditLines != 2 || r.Rejected != 1 || r.Unmatched != 1 || !slices.Equal(r.Subscribers, want) {
		t.Errorf("%+v", r)
	}
	if !r.Forgeable || len(r.Notes) != 2 || r.Notes[0] != audit.ForgeryAdvice || !strings.Contains(r.Notes[1], "http enrichments") {
		t.Errorf("notes %q", r.Notes)
	}
}
