package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyAServerNeedsTheSecretsOfSources(t *testing.T) {
	path := file(t, "sources:\n  - {name: pay, type: webhook, provider: stripe, secret_env: SUREHOOK_PAY}\n")
	src := Source{Environ: []string{"SUREHOOK_SOURCES=" + path}, Warn: func(text string) { t.Error(text) }}
	if _, err := Load(src); err != nil {
		t.Errorf("another command: %v", err)
	}
	src.ReadSources = true
	_, err := Load(src)
	if want := path + " line 2: sources[0].secret_env: names an environment variable that is not set"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	src.Environ = append(src.Environ, "SUREHOOK_PAY=whsec_x")
	c, err := Load(src)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Sources) != 1 || c.Sources[0].Webhook.Secrets[0] != "whsec_x" {
		t.Errorf("%+v", c.Sources)
	}
}

func TestWebhookSourcesNeedASuitablePublicURL(t *testing.T) {
	path := file(t, "sources:\n  - {name: sms, type: webhook, provider: twilio, secret_env: TOKEN}\n")
	for public, want := range map[string]string{
		"":                               path + " line 2: sources[0]: the provider twilio requires public-url",
		"https://example.com/inbound":    path + " line 2: sources[0]: a webhook source requires a public-url whose path",
		"https://example.com/inbound-eu": "<nil>",
	} {
		_, err := Load(Source{ReadSources: true, Environ: []string{"SUREHOOK_SOURCES=" + path, "TOKEN=x", "SUREHOOK_PUBLIC_URL=" + public}})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", public, err, want)
		}
	}
}

func TestTheOutboxSettingDeclaresASource(t *testing.T) {
	const url = "mysql://shop:planted@db/shop"
	for entry, want := range map[string]string{
		"{name: other, type: outbox, url_env: DB, table: other}":  "",
		"{name: other, type: outbox, url_env: DB}":                `SUREHOOK_OUTBOX: names the same table as source "other"`,
		"{name: outbox, type: outbox, url_env: DB, table: other}": "SUREHOOK_OUTBOX: declares a source named outbox",
	} {
		c, err := Load(Source{ReadSources: true, Environ: []string{"SUREHOOK_OUTBOX=" + url, "DB=" + url, "SUREHOOK_SOURCES=" + file(t, "sources: ["+entry+"]")}})
		if want != "" {
			if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "planted") {
				t.Errorf("%s: got %q, want %q without the password", entry, got, want)
			}
			continue
		}
		if err != nil || len(c.Sources) != 2 || c.Sources[1].Name != "outbox" || c.Sources[1].Outbox.Table.Name != "surehook_outbox" {
			t.Errorf("%s: got %+v and %v, want a second source named outbox", entry, c.Sources, err)
		}
	}
}
