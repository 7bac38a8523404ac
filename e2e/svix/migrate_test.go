package svix

import (
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func call(t *testing.T, method, url, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	check(t, err)
	req.Header = http.Header{"Authorization": {"Bearer " + adminKey}, "Content-Type": {"application/json"}, "Idempotency-Key": {"k"}}
	res, err := http.DefaultClient.Do(req)
	check(t, err)
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	if check(t, err); res.StatusCode >= 300 {
		t.Fatalf("%s %s: %s", method, url, text)
	}
	return string(text)
}

func TestResourcesSurviveAMoveToPostgreSQL(t *testing.T) {
	dsn := pgserver.Database(t)
	binary := testkit.Binary(t)
	data := filepath.Join(t.TempDir(), "data")
	const app, message = "/api/v1/app/acme", `{"eventType":"paid","eventId":"one","tags":["t"],"payload":{"n":2}}`
	var published string
	before := map[string]string{}
	if !t.Run("on SQLite", func(t *testing.T) {
		url := serve(t, binary, "SUREHOOK_DATA="+data)
		call(t, "POST", url+"/api/v1/event-type", `{"name":"paid","description":"","deprecated":true,"schemas":{"1":{},"2":{}}}`)
		call(t, "POST", url+"/api/v1/app", `{"name":"Acme","uid":"acme","throttleRate":5,"metadata":{"é":"<1>"}}`)
		native := "/v1/webhooks/" + gjson.Get(call(t, "POST", url+app+"/endpoint", `{"uid":"e","url":"`+receiver(t)+`","metadata":{"a":"b"}}`), "id").Str
		call(t, "POST", url+app+"/endpoint/e/secret/rotate", `{}`)
		call(t, "PATCH", url+native, `{"paused":true,"filter":"event.data.n > 1","transform":"slack(event)","success_statuses":[302]}`)
		published = call(t, "POST", url+app+"/msg", message)
		for _, path := range []string{"/api/v1/event-type/paid", app, app + "/endpoint/e", app + "/endpoint/e/secret", app + "/msg/one", native} {
			before[path] = call(t, "GET", url+path, "")
		}
	}) {
		return
	}
	run(t, ".", []string{masterKeySetting}, binary, "migrate-store", "--from", "sqlite:"+data, "--to", dsn)
	url := serve(t, binary, "SUREHOOK_DATABASE="+dsn)
	for path, want := range before {
		if got := call(t, "GET", url+path, ""); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", path, got, want)
		}
	}
	if repeated := call(t, "POST", url+app+"/msg", message); repeated != published {
		t.Errorf("a repeated idempotency key returned %s, want %s", repeated, published)
	}
}
