package request

import (
	"testing"

	"github.com/surehook/surehook"
)

func TestCloudEventSourceIsAURIReference(t *testing.T) {
	for tenant, want := range map[string]string{"auth0|12": "auth0%7C12", `{a}["\]`: "%7Ba%7D%5B%22%5C%5D", "5%": "5%25", "%zz%4": "%25zz%254",
		"a#b#c": "a#b%23c", "a@b:c/d?e=f&g#%2F": "a@b:c/d?e=f&g#%2F"} {
		if got := source(&surehook.Event{Tenant: tenant}); got != "surehook/"+want {
			t.Errorf("%s: got %s, want %s", tenant, got, want)
		}
	}
}

func TestCloudEventKeepsItsIDUnlessAnotherTenantHasIt(t *testing.T) {
	e := &surehook.Event{ID: "ce_1", Type: "alias", Data: surehook.CloudEvent{Source: "/s", Extensions: map[string]any{"id": "a.b", "type": "a b"}}.Form()}
	for webhookID, want := range map[string]string{"ce_1": "a.b", "ce_1:x": "ce_1:x"} {
		if got := Render(e, surehook.EnvelopeCloudEvents, webhookID); string(got) != `{"specversion":"1.0","id":"`+want+`","type":"a b","source":"/s"}` {
			t.Errorf("%s: %s", webhookID, got)
		}
	}
}
