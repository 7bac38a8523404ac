package inbound

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/source"
)

func (d delivery) to(target string) delivery {
	d.target = target
	return d
}

func TestTheQueryTellsEventsApartOnlyIfItIsRead(t *testing.T) {
	s := openSources(t, `sources:
  - {name: unread, provider: github, transform: "{'data': body}", COMMON}
  - {name: read, provider: github, transform: "{'data': query}", COMMON}
  - {name: signed, provider: stripe, transform: "{'data': query}", COMMON}`)
	for _, c := range []struct {
		name     string
		provider string
		events   int
	}{{"unread", "github", 1}, {"read", "github", 2}, {"signed", "stripe", 1}} {
		for _, query := range []string{"?order=1&a=b", "?a=%62&order=1", "?order=2&a=b"} {
			s.post(now(c.provider, "1", sample("1")).to(c.name+query), http.StatusOK)
		}
		s.newEvents(c.events)
	}
	for query, want := range map[string]string{
		"":                                 `{}`,
		"?a=%C3%A9+x&b&c=1&&c=2&d=5%&e=;=": `{"a":"é x","b":"","c":"1,2","d":"5%","e":";="}`,
	} {
		s.post(now("github", "1", "{}").to("read"+query), http.StatusOK)
		if got := string(s.newEvents(1)[0].Data); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func TestARefusalKeepsItsQueryWithoutCredentials(t *testing.T) {
	s := openSources(t, `sources: [{name: a, provider: github, transform: body.missing, handshake: {challenge: query.c, token_in: query.t, token_env: TOKEN}, COMMON}]`)
	for _, order := range []string{"1", "2", "1"} {
		s.post(now("github", "1", "{}").to("a?t=private&s=Bearer+"+current+"&"+url.QueryEscape(previous)+"&order="+order), http.StatusBadRequest)
	}
	refusals, err := s.tracker.Refusals(t.Context(), "a", surehook.Page{Limit: 10})
	check(t, err)
	c := *s.handler.routes["a"].source
	c.Transform, err = expr.CompileMapping(`{"owner": query.order}`)
	check(t, err)
	ids := map[string]bool{}
	for _, listed := range refusals {
		row, err := s.tracker.Refusal(t.Context(), "a", listed.Digest)
		check(t, err)
		m, err := source.RefusedMessage(row)
		check(t, err)
		events, err := Decode(&c, m, maxBytes)
		check(t, err)
		ids[events[0].Event.ID] = true
		if want := "order=" + events[0].Event.Owner; string(m.Query) != want {
			t.Errorf("kept the query %s, want %s", m.Query, want)
		}
	}
	if len(ids) != 2 {
		t.Errorf("reprocessing gives %d events, want one for each of two orders", len(ids))
	}
}
