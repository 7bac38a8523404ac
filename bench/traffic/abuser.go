package traffic

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
)

const (
	abusiveTenant = "abuser"

	// Of each megabyte of the abuser's data, largeShare is in events of almost the maximum
	// size, and the rest in events of eventBytes. Both size and number make reads expensive.
	largeShare      = 0.8
	largeEventBytes = 1_000_000

	batchEvents   = 1000
	responseBytes = 4 << 10 // of the abuser's receiver, so that attempts are large too
	setupTimeout  = 5 * time.Minute
)

// abuser is a tenant with a key, a portal session and stored data.
type abuser struct {
	*rig
	origin string
	client *http.Client // holds the portal's cookie
	key    string
	values map[string]string // fills the placeholders of calls
}

// request is a call that is ready to be sent any number of times.
type request struct {
	client      *http.Client
	method, url string
	header      http.Header
	body        []byte
}

func bearer(key string) http.Header {
	return http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}}
}

// send returns the response's status, or 0 if there is none.
func (q request) send(ctx context.Context) int {
	status, _ := q.copyTo(ctx, io.Discard) // a server may close the connection of a request that it refuses
	return status
}

func (q request) copyTo(ctx context.Context, w io.Writer) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, q.method, q.url, bytes.NewReader(q.body))
	if err != nil {
		return 0, err
	}
	req.Header = q.header.Clone()
	res, err := q.client.Do(req)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	if res.Header.Get("Content-Type") == "text/event-stream" {
		return res.StatusCode, nil // it never ends
	}
	_, err = io.Copy(w, res.Body)
	return res.StatusCode, err
}

// must sends a request that sets the scenario up, and returns its response.
func (a *abuser) must(ctx context.Context, q request) string {
	var body strings.Builder
	status, err := q.copyTo(ctx, &body)
	if err == nil && status >= http.StatusBadRequest {
		err = fmt.Errorf("%d %s", status, &body)
	}
	if err != nil {
		a.fail(fmt.Errorf("%s %s: %w", q.method, q.url, err))
	}
	return body.String()
}

// admin is must for a request with the admin key. It fills in placeholders.
func (a *abuser) admin(ctx context.Context, method, path, body string) gjson.Result {
	return gjson.Parse(a.must(ctx, request{a.client, method, a.origin + a.fill(path), bearer(a.adminKey), []byte(a.fill(body))}))
}

func (a *abuser) newKey(ctx context.Context, tenant string, permissions ...string) string {
	return a.admin(ctx, "POST", "/v1/keys", `{"tenant_id":"`+tenant+`","permissions":["`+strings.Join(permissions, `","`)+`"]}`).Get("key").Str
}

func newAbuser(ctx context.Context, r *rig) *abuser {
	jar, _ := cookiejar.New(nil) // never fails
	a := &abuser{rig: r, origin: "http://" + r.nodes[0].addr, client: &http.Client{
		Jar:           jar,
		Transport:     &http.Transport{MaxIdleConnsPerHost: r.Params.Workers},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	a.values = constantValues()
	a.values["receiver"] = r.serve(http.HandlerFunc(refuseLargeEvents))
	a.values["callback"] = r.serve(http.HandlerFunc(echoChallenge))
	a.admin(ctx, "PUT", "/v1/tenants/<tenant>", `{"name":"Abuser"}`)
	a.admin(ctx, "PUT", "/v1/event-types/<type>", `{"example":{"text":"a"}}`)
	a.key = a.newKey(ctx, abusiveTenant, surehook.PermRead, surehook.PermEventsWrite, surehook.PermEventsPull, surehook.PermWebhooksManage)
	a.values["endpoint"] = a.newEndpoint(ctx, `"url":"<receiver>","limits":{"attempts":1}`)
	a.values["inbox"] = a.newEndpoint(ctx, `"target":"pull"`)
	a.store(ctx)
	a.values["attempt"] = a.admin(ctx, "GET", "/v1/events/<event>/attempts?webhook_id=<endpoint>", "").Get("items.0.id").Str
	a.values["svix_attempt"] = a.admin(ctx, "GET", "/api/v1/app/<tenant>/attempt/msg/<event>", "").Get("data.0.id").Str
	a.values["task"] = a.admin(ctx, "POST", "/api/v1/app/<tenant>/endpoint/<endpoint>/bulk-replay", `{"since":"<since>","eventTypes":["unused"]}`).Get("id").Str
	a.signIn(ctx)
	a.renew(ctx)
	return a
}

// refuseLargeEvents makes each large event a dead letter.
func refuseLargeEvents(w http.ResponseWriter, r *http.Request) {
	if size, _ := io.Copy(io.Discard, r.Body); size >= largeEventBytes { // a failed delivery serves as well
		w.WriteHeader(http.StatusBadRequest)
	}
	_, _ = w.Write(bytes.Repeat([]byte("r"), responseBytes)) // the node may have been stopped
}

// echoChallenge verifies a sentinel's callback, whose response must repeat the request's challenge.
func echoChallenge(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the node reports a wrong response
	_ = json.NewEncoder(w).Encode(map[string]string{"challenge": gjson.GetBytes(body, "challenge").Str})
}

func (a *abuser) newEndpoint(ctx context.Context, fields string) string {
	return a.admin(ctx, "POST", "/v1/webhooks", `{"tenant_id":"<tenant>",`+fields+`}`).Get("id").Str
}

// eventData returns JSON of about the given size that does not compress well. The accent
// and the escape sequence keep a search off its fast paths.
func eventData(size int) string {
	var text strings.Builder
	for text.Len() < size {
		text.WriteString(rand.Text())
	}
	return `{"text":"é\n` + text.String() + `"}`
}

func batchOf(count int, data string) string {
	event := `{"type":"<type>","tenant_id":"<tenant>","data":` + data + `}`
	return `{"events":[` + strings.Repeat(event+",", count-1) + event + `]}`
}

// store publishes Params.Count megabytes and waits for their deliveries. The large events
// come last, so that they fill the first page of each list.
func (a *abuser) store(ctx context.Context) {
	large := max(int(largeShare*float64(a.Params.Count)), 1)
	for small := (a.Params.Count - large) * largeEventBytes / eventBytes; small > 0; small -= batchEvents {
		a.admin(ctx, "POST", "/v1/events/batch", batchOf(min(small, batchEvents), eventData(eventBytes)))
	}
	for range large {
		a.values["event"] = a.admin(ctx, "POST", "/v1/events", `{"type":"<type>","tenant_id":"<tenant>","data":<large_data>}`).Get("id").Str
	}
	delivered := func() bool {
		return len(a.admin(ctx, "GET", "/v1/deliveries?limit=1&webhook_id=<endpoint>", "").Get("items").Array()) == 0
	}
	if !poll(ctx, setupTimeout, delivered) {
		a.fail(fmt.Errorf("the abuser's events were not delivered within %v", setupTimeout))
	}
}

var formToken = regexp.MustCompile(`name="form" value="([^"]+)"`)

func formHeader() http.Header {
	return http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
}

func (a *abuser) signIn(ctx context.Context) {
	link := a.admin(ctx, "POST", "/v1/portal-links", `{"tenant_id":"<tenant>","permissions":["read","webhooks:manage","events:pull"]}`)
	parsed, err := url.Parse(link.Get("url").Str)
	if err != nil {
		a.fail(fmt.Errorf("portal link: %w", err))
		return
	}
	a.must(ctx, request{a.client, "POST", a.origin + "/portal/open", formHeader(), []byte("token=" + parsed.Query().Get("token"))})
	page := a.must(ctx, request{client: a.client, method: "GET", url: a.origin + "/portal/endpoints/new", header: http.Header{}})
	if match := formToken.FindStringSubmatch(page); match != nil {
		a.values["form"] = match[1]
	}
}

// renew replaces the objects that calls change, use up or delete.
func (a *abuser) renew(ctx context.Context) {
	for _, id := range a.admin(ctx, "GET", "/v1/webhooks?tenant_id=<tenant>", "").Get("items.#.id").Array() {
		if id.Str != a.values["endpoint"] && id.Str != a.values["inbox"] {
			a.admin(ctx, "DELETE", "/v1/webhooks/"+id.Str, "")
		}
	}
	a.admin(ctx, "PATCH", "/v1/webhooks/<endpoint>", `{"enabled":true}`)
	a.values["spare"] = a.newEndpoint(ctx, `"url":"<receiver>","event_types":["unused"]`)
	a.admin(ctx, "POST", "/v1/webhooks/<spare>/rotate-secret", `{"overlap_hours":1}`)
	a.values["session"] = rand.Text()
	a.values["session_cursor"] = a.admin(ctx, "GET", "/v1/sessions/<session>/events?tenant_id=<tenant>", "").Get("next_cursor").Str
	a.values["cursor"] = a.admin(ctx, "GET", "/v1/webhooks/<inbox>/events?limit=1", "").Get("next_cursor").Str
	a.values["sentinel"] = a.admin(ctx, "POST", "/sentinels",
		`{"tenant_id":"<tenant>","match":[{"subject":"unused:1"}],"until":{"kind":"never"},"target":{"kind":"webhook","url":"<callback>","secret":"<secret>"}}`).Get("id").Str
	a.values["replay"] = a.admin(ctx, "POST", "/v1/webhooks/<spare>/replay", `{"since":"<since>","background":true}`).Get("replay.id").Str
	later := time.Now().Add(time.Hour).Format(time.RFC3339)
	a.values["scheduled"] = a.admin(ctx, "POST", "/v1/events", `{"type":"later","tenant_id":"<tenant>","data":1,"deliver_at":"`+later+`"}`).Get("id").Str
	letters := a.admin(ctx, "GET", "/v1/dead-letters?webhook_id=<endpoint>", "").Get("items.#.id")
	a.values["letter"] = letters.Get("0").Str
	a.values["letters"] = letters.Raw
}

var placeholder = regexp.MustCompile(`<\w+>`)

// fill replaces each <name> with its value.
func (a *abuser) fill(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(name string) string { return a.values[strings.Trim(name, "<>")] })
}

// prepare fills in a call's arguments and credentials.
func (a *abuser) prepare(c call) request {
	q := request{client: a.client, method: c.method, url: a.origin + a.fill(c.path), header: bearer(a.key)}
	arguments := a.fill(c.arguments)
	switch {
	case c.method == http.MethodGet:
		q.url += "?" + arguments
	case strings.HasPrefix(c.route, "/portal"):
		fields, query, _ := strings.Cut(arguments, "?") // some forms have their selection in the URL
		q.url += "?" + query
		q.header = formHeader()
		q.body = []byte(fields + "&form=" + a.values["form"])
	default:
		q.body = []byte(arguments)
	}
	return q
}

// constantValues returns the placeholders' values that do not depend on the server.
func constantValues() map[string]string {
	const (
		expression  = `event.data.text.split("A").map(s, s.lowerAscii()).exists(s, s.contains("absent"))`
		maxBuckets  = 1000
		inFullBatch = 16 // large events
	)
	quoted, _ := json.Marshal(expression) // a string always marshals
	hour := time.Now().UTC().Truncate(time.Hour).Add(time.Hour)
	large := eventData(largeEventBytes)
	batch := strings.NewReplacer("<type>", "abuse.event", "<tenant>", abusiveTenant)
	return map[string]string{
		"tenant":      abusiveTenant,
		"type":        "abuse.event",
		"provider":    "webhook",
		"secret":      "whsec_" + rand.Text() + "AAAAAA",
		"since":       hour.Add(-2 * time.Hour).Format(time.RFC3339),
		"buckets":     "step_s=60&since=" + hour.Add(-maxBuckets*time.Minute+time.Second).Format(time.RFC3339) + "&until=" + hour.Format(time.RFC3339),
		"filter":      string(quoted),
		"form_filter": url.QueryEscape(expression),
		"large_data":  large,
		"large_batch": batch.Replace(batchOf(inFullBatch, large)),
		"long_batch":  batch.Replace(batchOf(batchEvents, eventData(inFullBatch*eventBytes*15/16))),
	}
}
