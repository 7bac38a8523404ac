package relay_test

import (
	"os"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestRelay_ReloadAppliesALinePrefix(t *testing.T) {
	subscriber := receivertest.New(t, nil)
	b := newRelayBed(t)
	b.file("id: siem, url: " + subscriber.URL + ", secret_env: WOLF_SECRET")
	b.start()
	b.append("traefik-1  | " + object(1, "high"))
	b.metric(`pwrelay_parsed_events_total{result="not_pw"}`, "1")

	text, err := os.ReadFile(b.config())
	if err != nil {
		t.Fatal(err)
	}
	changed := strings.Replace(string(text), "from_beginning: true", `line_prefix: "* | "`, 1)
	if err := os.WriteFile(b.config()+".new", []byte(changed), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(b.config()+".new", b.config()); err != nil {
		t.Fatal(err)
	}
	b.reload()
	b.append("traefik-1  | " + object(2, "high"))
	if body := string(subscriber.Wait(t, 1)[0].Body); !strings.Contains(body, object(2, "high")) {
		t.Errorf("delivered %s", body)
	}
	b.end()
}
