package parse

import (
	"strings"
	"testing"
)

func TestSuggestFindsTheIntendedName(t *testing.T) {
	known := strings.Fields("uid oauth2-token-url new-url tenant_id webhook_ids description list put type")
	for typed, want := range map[string]string{
		"tenantId":     "tenant_id",
		"tenant":       "tenant_id",
		"url":          "new-url",
		"event_type":   "type",
		"endpoint_ids": "webhook_ids",
		"create":       "put",
		"lsit":         "list",
		"descripshon":  "description",
		"desc":         "description",
		"cat":          "",
		"frobnicate":   "",
		"--":           "",
	} {
		if got := Suggest(typed, known); got != want {
			t.Errorf("Suggest(%q) = %q, want %q", typed, got, want)
		}
	}
}
