package inbound

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
)

func TestBothSecretsWorkAndRetriesAreDuplicates(t *testing.T) {
	s := open(t)
	for _, provider := range providers {
		for i, secret := range []string{current, previous} {
			id := fmt.Sprint("m", i)
			s.post(signed(provider, secret, id, sample(id), time.Now().Add(-time.Minute)), 200)
			ev := s.newEvents(1)[0]
			if string(ev.Data) != sample(id) || (ev.Tenant == "acme") != (provider == "stripe") {
				t.Errorf("%s: tenant %q, data %s", provider, ev.Tenant, ev.Data)
			}
			retry := s.post(now(provider, id, sample(id)), 200)
			s.newEvents(0)
			if want := fmt.Sprintf(`{"id":%q,"duplicate":true}`+"\n", ev.ID); provider != "slack" && provider != "twilio" && retry.body != want {
				t.Errorf("%s: got %s, want %s", provider, retry.body, want)
			}
		}
		s.wantStatus(provider, status{state: source.Running, counts: source.Counts{Accepted: 2, Duplicate: 2}})
	}
}

func TestConcurrentRetriesMakeOneEvent(t *testing.T) {
	s := open(t)
	var group sync.WaitGroup
	for i := range 16 {
		group.Go(func() {
			d := now("stripe", "", fmt.Sprintf(`{"id":"evt_1","pending_webhooks":%d}`, i))
			if res, err := s.do(http.MethodPost, d, strings.NewReader(d.body)); res.status != 200 {
				t.Errorf("%+v, %v", res, err)
			}
		})
	}
	group.Wait()
	s.newEvents(1)
}

// plain is a delivery to the hmac source that has its ID and type in headers.
func plain(id, kind, body string) delivery {
	h := hmac.New(sha512.New, []byte(current))
	h.Write([]byte(body))
	return delivery{target: "plain", body: body}.with("X-Id", id, "X-Type", kind, "X-Sig", base64.StdEncoding.EncodeToString(h.Sum(nil)))
}

func TestWhichRequestsAreTheSameEvent(t *testing.T) {
	s := open(t)
	earlier := time.Now().Add(-time.Minute)
	command := now("slack", "", "command=%2Fship&trigger_id=1")
	for name, c := range map[string]struct {
		first, second delivery
		events        int
	}{
		"Stripe's body changes":       {now("stripe", "", `{"id":"a","pending_webhooks":2}`), now("stripe", "", `{"id":"a","pending_webhooks":1}`), 1},
		"Stripe without an ID":        {now("stripe", "", `{}`), now("stripe", "", `{}`), 2},
		"Standard's body changes":     {now("standard", "a", `{"try":1}`), now("standard", "a", `{"try":2}`), 1},
		"Standard's equal bodies":     {now("standard", "b", `{}`), now("standard", "c", `{}`), 2},
		"GitHub's equal bodies":       {now("github", "a", `{}`), now("github", "b", `{}`), 2},
		"GitHub's ID is reused":       {now("github", "c", `{"n":1}`), now("github", "c", `{"n":2}`), 2},
		"GitHub's type differs":       {now("github", "d", `{}`), now("github", "d", `{}`).with("X-GitHub-Event", "star"), 2},
		"GitHub switches to a form":   {now("github", "e", `{"n":1}`), now("github", "e", "payload="+url.QueryEscape(`{"n":1}`)), 1},
		"Shopify's topics":            {now("shopify", "a", `{}`), now("shopify", "a", `{}`).with("X-Shopify-Topic", "orders/paid"), 2},
		"Shopify's shops":             {now("shopify", "b", `{}`), now("shopify", "b", `{}`).with("X-Shopify-Shop-Domain", "b.myshopify.com"), 2},
		"Shopify's event ID":          {now("shopify", "c", `{}`).with("X-Shopify-Event-Id", "e"), now("shopify", "d", `{}`).with("X-Shopify-Event-Id", "e"), 2},
		"a Slack command is replayed": {command, command, 1},
		"a Slack command is repeated": {signed("slack", current, "", "command=%2Fa", earlier), now("slack", "", "command=%2Fa"), 2},
		"Twilio's tokens":             {now("twilio", "a", "Digits=1"), now("twilio", "b", "Digits=1"), 2},
		"Twilio's token is reused":    {now("twilio", "c", "Digits=1"), now("twilio", "c", "Digits=2"), 2},
		"a key press without a token": {now("twilio", "", "Digits=1"), now("twilio", "", "Digits=1"), 2},
		"an SMS without a token":      {now("twilio", "", "MessageSid=1"), now("twilio", "", "MessageSid=1"), 1},
		"an SMS changes its status":   {now("twilio", "", "MessageSid=2&MessageStatus=sent"), now("twilio", "", "MessageSid=2&MessageStatus=read"), 2},
		"hmac's body changes":         {now("hmac", "", `{"data":{"id":7},"try":1}`), now("hmac", "", `{"data":{"id":7},"try":2}`), 2},
		"hmac's large numbers":        {now("hmac", "", `{"data":{"id":9007199254740992}}`), now("hmac", "", `{"data":{"id":9007199254740993}}`), 2},
		"hmac's ID in two types":      {now("hmac", "", `{"data":{"id":8},"type":"a"}`), now("hmac", "", `{"data":{"id":8},"type":"b"}`), 2},
		"hmac without an ID":          {now("hmac", "", `{"data":{"id":null}}`), now("hmac", "", `{"data":{"id":null}}`), 2},
		"hmac's header":               {plain("a", "t", `{}`), plain("a", "t", `{}`), 1},
		"hmac's header is reused":     {plain("b", "t", `{"n":1}`), plain("b", "t", `{"n":2}`), 2},
	} {
		t.Log(name)
		s.post(c.first, 200)
		s.post(c.second, 200)
		s.newEvents(c.events)
	}
}

func TestAnObjectsIDWithOtherDataIsAnotherEvent(t *testing.T) {
	s := open(t)
	states := []string{"paid", "refunded", "disputed"}
	var ids []string
	for _, state := range states {
		body := fmt.Sprintf(`{"data":{"id":1},"status":%q}`, state)
		res := s.post(now("hmac", "", body), 200)
		ev := s.newEvents(1)[0]
		if string(ev.Data) != body || res.body != fmt.Sprintf(`{"id":%q,"duplicate":false}`+"\n", ev.ID) {
			t.Errorf("%s became %s, with the response %s", body, ev.Data, res.body)
		}
		ids = append(ids, ev.ID)
	}
	for i, state := range states {
		retry := s.post(now("hmac", "", fmt.Sprintf(`{"data":{"id":1},"status":%q}`, state)), 200)
		if retry.body != fmt.Sprintf(`{"id":%q,"duplicate":true}`+"\n", ids[i]) {
			t.Errorf("the retry of %s got %s", state, retry.body)
		}
	}
	s.newEvents(0)
	if want := "evt_F9QPF5V1KVA3REL0QUQP873CRM697J4G"; ids[1] != want {
		t.Errorf("the second ID is %s, want %s; a change would store a retry again after an upgrade", ids[1], want)
	}
}

// A change of these IDs would store a retry again after an upgrade.
func TestEventIDsNeverChange(t *testing.T) {
	s := open(t)
	var got []string
	for _, provider := range providers {
		s.post(now(provider, "m1", sample("m1")), 200)
		got = append(got, s.newEvents(1)[0].ID[:12])
	}
	if want := strings.Fields("evt_QUHT1JNL evt_QHMQNER9 evt_C963QJD5 evt_4GF820RD evt_BQT0TORA evt_SK4PJDM4 evt_LS7G91JH"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// renamed returns a delivery with another prefix in its headers' names.
func renamed(d delivery, from, to string) delivery {
	header := map[string]string{}
	for name, value := range d.header {
		header[strings.Replace(name, from, to, 1)] = value
	}
	d.header = header
	return d
}

func TestTypesAndData(t *testing.T) {
	s := open(t)
	for _, c := range []struct {
		delivery
		kind, data string // no data: the body
	}{
		{now("standard", "1", `{"type":"user.created"}`), "standard.user.created", ""},
		{now("standard", "2", `[1]`).with("Surehook-Event-Type", "order.paid"), "standard.order.paid", ""},
		{renamed(now("standard", "3", `{"type":null}`), "Webhook-", "Svix-"), "standard.event", ""},
		{now("github", "1", `{"action":"opened"}`).with("X-GitHub-Event", "issues"), "github.issues.opened", ""},
		{now("github", "2", `{"a":"%zz"}`).with("Content-Type", formType), "github.push", ""},
		{now("shopify", "1", `{}`), "shopify.orders/create", ""},
		{renamed(now("shopify", "2", `{}`), "X-", "").with("Shopify-Topic", "Product", "Shopify-Action", "update"), "shopify.Product.update", ""},
		{now("slack", "", `{"type":"event_callback","event_id":"1","event":{"type":"app_mention"}}`), "slack.app_mention", ""},
		{now("slack", "", "payload="+url.QueryEscape(`{"type": "block_actions"}`)), "slack.block_actions", `{"type": "block_actions"}`},
		{now("slack", "", "text=a+<b>;c&command=%2Fship"), "slack.command", `{"command":"/ship","text":"a <b>;c"}`},
		{now("twilio", "1", "SmsStatus=received"), "twilio.message.received", `{"SmsStatus":"received"}`},
		{now("twilio", "2", "CallStatus=no-answer"), "twilio.call.no-answer", `{"CallStatus":"no-answer"}`},
		{now("twilio", "3", ""), "twilio.event", `{}`},
		{now("hmac", "", "type=a&b=2&b=1"), "hmac.a", `{"b":["2","1"],"type":"a"}`},
		{plain("1", "Push Hook", `"text"`), "plain.Push_Hook", ""},
	} {
		s.post(c.delivery, 200)
		if c.data == "" {
			c.data = c.body
		}
		ev := s.newEvents(1)[0]
		if ev.Type != c.kind || string(ev.Data) != c.data {
			t.Errorf("got %s %s, want %s %s", ev.Type, ev.Data, c.kind, c.data)
		}
		if slices.Equal(ev.Subjects, []string{"shop:a.myshopify.com"}) != (c.target == "shopify") {
			t.Errorf("%s: subjects %q", ev.Type, ev.Subjects)
		}
	}
}

func TestEveryProviderTypeBecomesAValidType(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 34))
	pieces := []string{"a", "test", "disabled", ".", "/", ":", "*", "é", "注", "\x00", "\xff", strings.Repeat("x", 70)}
	kinds := map[string]string{}
	for range 20000 {
		var kind string
		for range 1 + random.IntN(5) {
			kind += pieces[random.IntN(len(pieces))]
		}
		got := eventType("webhook", kind)
		if !accept.ValidType(got) || accept.ReservedType(got) || !strings.HasPrefix(got, "webhook.") {
			t.Fatalf("%q became %q", kind, got)
		}
		if other, used := kinds[got]; used && other != kind {
			t.Fatalf("%q and %q both became %q", other, kind, got)
		}
		kinds[got] = kind
	}
}

func TestABatchFromSurehookIsSplit(t *testing.T) {
	s := open(t)
	batch := func(id, body string) delivery {
		return now("standard", surehook.BatchIDPrefix+id, body).with(surehook.BatchSizeHeader, "2")
	}
	s.post(now("standard", "e1", `{"n":1}`).with("Surehook-Event-Type", "a"), 200)
	s.newEvents(1)
	s.post(batch("1", `[{"id":"e1","type":"a","data":{"n":1}},{"id":"e2","type":"b","data":{"n":2}}]`), 200)
	if ev := s.newEvents(1)[0]; ev.Type != "standard.b" || string(ev.Data) != `{"id":"e2","type":"b","data":{"n":2}}` {
		t.Errorf("got %s %s", ev.Type, ev.Data)
	}
	s.post(batch("2", `[1,2]`), 400)
	s.newEvents(0)
}

func TestHandshakesCreateNoEvent(t *testing.T) {
	s := open(t)
	verification := `{"type":"url_verification","challenge":"a\"b"}`
	if res := s.post(now("slack", "", verification), 200); res.body != `{"challenge":"a\"b"}`+"\n" {
		t.Errorf("Slack: %s", res.body)
	}
	s.post(signed("slack", unknown, "", verification, time.Now()), 401)
	s.post(delivery{target: "slack", body: "ssl_check=1&token=t"}, 200)
	s.post(now("github", "1", `{"zen":"z"}`).with("X-GitHub-Event", "ping"), 200)
	s.post(signed("github", unknown, "1", `{}`, time.Now()).with("X-GitHub-Event", "ping"), 401)
	res := s.post(delivery{target: "standard"}.with("Webhook-Challenge", "c"), 200)
	want := "v1," + base64.StdEncoding.EncodeToString(mac(string(mac("the current secret of a test", "wev-v1")), "c"))
	if got := res.header.Get("Webhook-Challenge-Response"); got != want {
		t.Errorf("Standard: got %q, want %q", got, want)
	}
	s.post(delivery{target: "stripe"}.with("Webhook-Challenge", "c"), 401)
	s.newEvents(0)
}

func TestSlackAndTwilioGetTheirOwnResponses(t *testing.T) {
	s := open(t)
	if res := s.post(now("slack", "", "command=%2Fship"), 200); res.body != "" {
		t.Errorf("Slack would show %q", res.body)
	}
	if res := s.post(now("twilio", "1", "Body=hi"), 200); res.header.Get("Content-Type") != "text/xml" || !strings.HasSuffix(res.body, "<Response/>") {
		t.Errorf("Twilio: %+v", res)
	}
}

func TestUnauthenticatedRequestsAmongGoodOnesAreOnlyCounted(t *testing.T) {
	s := open(t)
	for _, provider := range providers {
		changed := now(provider, "1", sample("1"))
		changed.body = sample("2")
		bad := []delivery{changed, signed(provider, unknown, "1", sample("1"), time.Now()), {target: provider, body: sample("1")}, signed(provider, unknown, "1", "a=%zz", time.Now())}
		if slices.Contains([]string{"standard", "stripe", "slack", "hmac"}, provider) {
			for _, offset := range []time.Duration{-15 * time.Minute, 15 * time.Minute} {
				bad = append(bad, signed(provider, current, "1", sample("1"), time.Now().Add(offset)))
			}
		}
		for i, d := range bad {
			s.post(d, 401)
			id := fmt.Sprint("good", i)
			s.post(now(provider, id, sample(id)), 200)
			s.newEvents(1)
		}
		s.wantStatus(provider, status{state: source.Running, counts: source.Counts{Accepted: int64(len(bad)), Refused: int64(len(bad))}})
	}
	s.post(now("twilio", "1", "a=1").with("X-Twilio-Webhooks-Signature-Settings", "algorithm=MD5"), 401)
	s.post(now("hmac", "", `{}`).with("X-Time", "soon"), 401)
	s.newEvents(0)
	if log := s.log.String(); log != "" {
		t.Errorf("logged %s", log)
	}
	s.post(signed("hmac", current, "", `{}`, time.Now().Add(-7*time.Minute)), 200) // within its own tolerance
}

func TestAnAuthenticBodyThatCannotBeStoredIsListed(t *testing.T) {
	s := open(t)
	for _, id := range []string{"1", "2"} { // only the last body can be reprocessed, so only its IDs count
		s.post(now("shopify", id, "{"), 400)
		s.post(now("shopify", id, "\x1f\x8b").with("Content-Encoding", "gzip"), 400)
		s.post(now("shopify", id, gzipped(t, strings.Repeat(" ", maxBytes+1))).with("Content-Encoding", "gzip"), 413)
		s.post(now("shopify", id, "{\"a\":\"\xff\"}"), 400)
		s.post(now("shopify", id, "a="+strings.Repeat("%01", maxBytes/4)), 413)
	}
	s.newEvents(0)
	s.wantStatus("shopify", status{state: source.Running, counts: source.Counts{Refused: 6}, listed: 6})
}

func TestBodiesOverTheLimitGet413(t *testing.T) {
	s := open(t)
	body := `["` + strings.Repeat("x", maxBytes-4) + `"]`
	s.post(now("github", "1", body), 200)
	d := now("github", "2", body+" ")
	s.post(d, 413)
	if res, err := s.do(http.MethodPost, d, io.MultiReader(strings.NewReader(d.body))); res.status != 413 { // without a length
		t.Errorf("%+v, %v", res, err)
	}
	s.newEvents(1)
	s.wantStatus("github", status{state: source.Running, counts: source.Counts{Accepted: 1, Refused: 2}, lastError: "exceeded max-event-bytes"})
}

func TestAFailingStoreGets503AndTheRetrySucceeds(t *testing.T) {
	s := open(t)
	for _, provider := range providers {
		d := now(provider, "1", sample("1"))
		s.store.failing.Store(true)
		for range 2 {
			if res := s.post(d, 503); res.header.Get("Retry-After") == "" || strings.Contains(res.body, "disk") {
				t.Errorf("%s: %+v", provider, res)
			}
		}
		s.post(now(provider, "1", strings.Repeat(" ", maxBytes+1)), 413)
		s.wantStatus(provider, status{state: source.Blocked, counts: source.Counts{Refused: 1}, lastError: "the disk is full"})
		s.store.failing.Store(false)
		s.post(d, 200)
		s.newEvents(1)
		s.wantStatus(provider, status{state: source.Running, counts: source.Counts{Accepted: 1, Refused: 1}, lastError: "the disk is full"})
	}
	if lines := strings.Count(s.log.String(), "\n"); lines != len(providers) {
		t.Errorf("want one line for each outage, got %s", s.log)
	}
}

func TestASourceIsNotBlockedForeverIfTheProviderNeverRetries(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		h := newHealth(source.NewStatus(), slog.New(slog.DiscardHandler))
		for range 3 {
			if err := h.record(t.Context(), &outcome{}, io.ErrClosedPipe); !errors.Is(err, io.ErrClosedPipe) {
				t.Fatal(err)
			}
			if state := stateAfter(h, blockedFor-time.Second); state != source.Blocked {
				t.Fatalf("%s while the store fails", state)
			}
		}
		if state := stateAfter(h, time.Second); state != source.Running {
			t.Errorf("%s long after the last failure", state)
		}
	})
}

func TestUnknownNamesAndOtherMethods(t *testing.T) {
	s := open(t)
	for _, target := range []string{"", "nobody", "stripe/", "stripe/x", "Stripe"} {
		s.post(delivery{target: target}, 404)
	}
	for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodDelete} {
		if res, err := s.do(method, delivery{target: "standard"}, nil); res.status != 405 || res.header.Get("Allow") != "POST" {
			t.Errorf("%s: %+v, %v", method, res, err)
		}
	}
}

func TestSlowUploadsAreBoundedAndBlockNobody(t *testing.T) {
	s := open(t)
	const fit = 4
	s.handler.uploads.Bytes = fit * maxBytes
	stall := func(target string, wantHeld int) net.Conn {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", s.server.Listener.Addr().String())
		check(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		_, err = fmt.Fprintf(conn, "POST /inbound/%s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", target, maxBytes, strings.Repeat(" ", maxBytes-1))
		check(t, err)
		testkit.WaitFor(t, time.Minute, "the upload", func() bool { return s.handler.uploads.Held() == wantHeld*(maxBytes-1) })
		return conn
	}
	oldest := stall(providers[0], 1)
	for i := 1; i < fit; i++ {
		stall(providers[i], i+1)
	}
	// A body of unknown length is counted before its end is seen.
	d := now("github", "1", `["`+strings.Repeat("x", maxBytes/2)+`"]`)
	if res, err := s.do(http.MethodPost, d, io.MultiReader(strings.NewReader(d.body))); res.status != 200 {
		t.Fatalf("%+v, %v", res, err)
	}
	res, err := http.ReadResponse(bufio.NewReader(oldest), nil)
	check(t, err)
	check(t, res.Body.Close())
	if held := s.handler.uploads.Held(); res.StatusCode != http.StatusRequestTimeout || held != (fit-1)*(maxBytes-1) {
		t.Errorf("the oldest upload got %d, and %d bytes are held", res.StatusCode, held)
	}
	s.server.CloseClientConnections()
	testkit.WaitFor(t, time.Minute, "an empty budget", func() bool { return s.handler.uploads.Held() == 0 })
}
