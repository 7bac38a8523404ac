package inbound

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/source"
)

const (
	verifyToken = "a verify token"
	plainText   = "text/plain; charset=utf-8"
)

// get sends a delivery with GET, and requires a status.
func (s *site) get(d delivery, status int) response {
	s.t.Helper()
	res, err := s.do(http.MethodGet, d, strings.NewReader(d.body))
	check(s.t, err)
	if res.status != status {
		s.t.Fatalf("GET %.200s: got %d %s, want %d", d.target, res.status, res.body, status)
	}
	return res
}

func wantResponse(t *testing.T, res response, mediaType, body string) {
	t.Helper()
	if res.body != body || res.header.Get("Content-Type") != mediaType || res.header.Get("X-Content-Type-Options") != "nosniff" {
		t.Errorf("got %+v, want %s %q", res, mediaType, body)
	}
}

func fromZoom(secret, body string, at time.Time) delivery {
	ts := strconv.FormatInt(at.Unix(), 10)
	return delivery{target: "zoom", body: body}.with("x-zm-request-timestamp", ts, "x-zm-signature", fmt.Sprintf("v0=%x", mac(secret, "v0:"+ts+":"+body)))
}

func zoomValidation(challenge string) string {
	return fmt.Sprintf(`{"payload":{"plainToken":%q},"event_ts":1654503849680,"event":"endpoint.url_validation"}`, challenge)
}

func fromMeta(secret, body string) delivery {
	return delivery{target: "meta", body: body}.with("X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac(secret, body)))
}

func metaVerification(mode, token, challenge string) delivery {
	return delivery{target: "meta?" + url.Values{"hub.mode": {mode}, "hub.verify_token": {token}, "hub.challenge": {challenge}}.Encode()}
}

func fromDropbox(secret, body string) delivery {
	return delivery{target: "dropbox", body: body}.with("X-Dropbox-Signature", fmt.Sprintf("%x", mac(secret, body)))
}

func TestPresetsReceiveWebhooks(t *testing.T) {
	s := open(t)
	zoom := func(secret, body string) delivery { return fromZoom(secret, body, time.Now()) }
	for _, c := range []struct {
		sign       func(secret, body string) delivery
		body, kind string
		events     int // from two equal requests
	}{
		{zoom, `{"event":"meeting.started","event_ts":1,"payload":{"plainToken":"a"}}`, "zoom.meeting.started", 1},
		{fromMeta, `{"object":"page","entry":[{"id":"7","time":1,"name":"\u00e4"}]}`, "meta.page", 1},
		{fromDropbox, `{"list_folder":{"accounts":["dbid:a"]},"delta":{"users":[1]}}`, "dropbox.event", 2},
	} {
		s.post(c.sign(unknown, c.body), 401)
		s.post(c.sign(current, c.body), 200)
		s.post(c.sign(previous, c.body), 200)
		if ev := s.newEvents(c.events)[0]; ev.Type != c.kind || string(ev.Data) != c.body {
			t.Errorf("got %s %s, want %s %s", ev.Type, ev.Data, c.kind, c.body)
		}
		s.post(c.sign(current, strings.Replace(c.body, "1", "2", 1)), 200)
		s.newEvents(1)
	}
}

func TestZoomHandshakeRequiresASignature(t *testing.T) {
	s := open(t)
	const challenge = "qgg8vlvZRS6UYooatFL8Aw"
	body := zoomValidation(challenge)
	for _, secret := range []string{current, previous} {
		want := fmt.Sprintf(`{"encryptedToken":"%x","plainToken":%q}`+"\n", mac(secret, challenge), challenge)
		wantResponse(t, s.post(fromZoom(secret, body, time.Now()), 200), "application/json", want)
	}
	s.post(delivery{target: "zoom", body: body}, 401)
	s.post(fromZoom(unknown, body, time.Now()), 401)
	s.post(fromZoom(current, body, time.Now().Add(-time.Hour)), 401)
	s.post(fromZoom(current, zoomValidation(`v0:1:{"event":"x"}`), time.Now()), 400)
	s.post(fromZoom(current, zoomValidation(""), time.Now()), 400)
	s.get(delivery{target: "zoom"}, 405)
	s.newEvents(0)
	s.wantStatus("zoom", status{state: source.Running, counts: source.Counts{Refused: 5}})
}

func TestMetaHandshakeRequiresTheToken(t *testing.T) {
	s := open(t)
	wantResponse(t, s.get(metaVerification("subscribe", verifyToken, "1158201444"), 200), plainText, "1158201444")
	s.get(metaVerification("unsubscribe", verifyToken, "1"), 400)
	s.get(fromMeta(current, `{"object":"page"}`), 400)
	wrong := []string{"", "a verify", verifyToken + "s", strings.ToUpper(verifyToken), current, previous}
	var output string
	for _, token := range wrong {
		output += s.get(metaVerification("subscribe", token, "1158201444"), 401).body
	}
	output += s.log.String()
	for _, private := range []string{verifyToken, current, "1158201444"} {
		if strings.Contains(output, private) {
			t.Errorf("%q is in %s", private, output)
		}
	}
	s.newEvents(0)
	s.wantStatus("meta", status{state: source.Running, counts: source.Counts{Refused: 6}})
}

func TestEchoesAreLimitedPlainText(t *testing.T) {
	s := open(t)
	ask := func(challenge string) delivery {
		return delivery{target: "dropbox?challenge=" + url.QueryEscape(challenge)}
	}
	longest := strings.Repeat("a", maxChallengeBytes)
	for _, challenge := range []string{"abc123", "<html><b>ä & ö</b>", longest} {
		wantResponse(t, s.get(ask(challenge), 200), plainText, challenge)
	}
	for _, challenge := range []string{"", longest + "a", "a\r\nb", "\x00", "\xff"} {
		s.get(ask(challenge), 400)
	}
	s.post(ask("abc123"), 401)
	res, err := s.do(http.MethodPut, ask("abc123"), nil)
	check(t, err)
	if res.status != 405 || res.header.Get("Allow") != "GET, POST" {
		t.Errorf("PUT: %+v", res)
	}
	s.newEvents(0)
}

func TestUnsignedHandshakeDoesNotHideAWrongSecret(t *testing.T) {
	s := open(t)
	for range unprovenRejections {
		s.post(fromDropbox(unknown, "{}"), 401)
		s.get(delivery{target: "dropbox?challenge=a"}, 200)
	}
	s.wantStatus("dropbox", status{state: source.Blocked, counts: source.Counts{Refused: unprovenRejections}, lastError: "check the source's secret"})
}

func TestConfiguredHandshakes(t *testing.T) {
	s := open(t)
	const sentence = "Validation: Testing reachability. Request-Id: 1"
	wantResponse(t, s.post(delivery{target: "graph?validationToken=" + url.QueryEscape(sentence)}, 200), plainText, sentence)
	wantResponse(t, s.get(delivery{target: "okta"}.with("x-okta-verification-challenge", `<a">`), 200), "application/json", `{"verification":"\u003ca\"\u003e"}`+"\n")
	want := `{"response_token":"sha256=` + base64.StdEncoding.EncodeToString(mac(current, "YQ==")) + `"}` + "\n"
	wantResponse(t, s.get(delivery{target: "crc?crc_token=YQ%3D%3D"}, 200), "application/json", want)
	s.newEvents(0)

	webhook := now("standard", "1", sample("1"))
	webhook.target = "graph"
	s.post(webhook, 200)
	s.post(delivery{target: "crc", body: "a=b"}.with("Content-Type", formType, "X-Sig", base64.StdEncoding.EncodeToString(mac(current, "a=b"))), 200)
	s.newEvents(2)
}

// The source crc signs only the body, and joined puts no separator after the timestamp.
func TestHandshakeResponseIsNeverAValidSignature(t *testing.T) {
	s := open(t)
	pieces := []string{"1", "true", "a", "=", "-", "+", "/", "_", "{}", `"a"`, "&", ":", ".", " ", "\n", "<a/>"}
	random := rand.New(rand.NewPCG(1, 2))
	bodies := []string{"", "1", "null", "a=", sample("1"), strings.Repeat("1", maxChallengeBytes), strings.Repeat("1", maxChallengeBytes+1)}
	for range 100 {
		bodies = append(bodies, pieces[random.IntN(len(pieces))]+pieces[random.IntN(len(pieces))])
	}
	ts := strconv.FormatInt(time.Now().Unix(), 10)
	for target, before := range map[string]string{"crc": "", "joined": ts} {
		answered := 0
		for _, body := range bodies {
			res, err := s.do(http.MethodGet, delivery{target: target + "?crc_token=" + url.QueryEscape(before+body)}, nil)
			check(t, err)
			if res.status == http.StatusBadRequest {
				continue
			}
			answered++
			var fields map[string]string
			check(t, json.Unmarshal([]byte(res.body), &fields))
			signature := strings.TrimPrefix(fields["response_token"], "sha256=")
			s.post(delivery{target: target, body: body}.with("Content-Type", formType, "X-Time", ts, "X-Sig", signature), 401)
		}
		if answered == 0 || answered == len(bodies) {
			t.Errorf("%s answered %d of %d challenges", target, answered, len(bodies))
		}
	}
	s.newEvents(0)
}

func fromFlag(body string) delivery {
	return delivery{target: "flag", body: body}.with("X-Sig", fmt.Sprintf("%x", mac(current, body)), "X-Check", verifyToken, "X-Region", "eu")
}

func TestHandshakeConditionMatchesABoolean(t *testing.T) {
	s := open(t)
	wantResponse(t, s.post(fromFlag(`{"verify": true, "code": "a"}`), 200), plainText, "a")
	s.newEvents(0)
	s.post(fromFlag(`{"verify": false, "code": "a"}`), 200)
	s.newEvents(1)
}

func TestVerifyTokenReachesNeitherEndpointsNorTheTransform(t *testing.T) {
	s := open(t)
	s.post(fromFlag(`{}`), 200)
	ev := s.newEvents(1)[0]
	for _, text := range []string{fmt.Sprint(ev.Headers), string(ev.Data)} {
		if strings.Contains(text, verifyToken) || !strings.Contains(text, "eu") {
			t.Errorf("got %s, want X-Region without the token", text)
		}
	}
}

func TestHeadersFromATransformReplaceTheForwardedOnes(t *testing.T) {
	s := open(t)
	s.post(fromFlag(`{"list": {"headers": {"X-Shop": "acme"}}}`), 200)
	if got := fmt.Sprint(s.newEvents(1)[0].Headers); got != "map[X-Shop:acme]" {
		t.Errorf("the event has the headers %s", got)
	}
}

func TestTransformMustReturnAnObject(t *testing.T) {
	if res := open(t).post(fromFlag(`{"list":1}`), 400); !strings.Contains(res.body, "must return an object") {
		t.Errorf("got %s", res.body)
	}
}

func TestPreviewSkipsAHandshake(t *testing.T) {
	s := open(t)
	for name, sample := range map[string]*source.Message{
		"zoom":   {Body: []byte(zoomValidation("a"))},
		"slack":  {Body: []byte(`{"type":"url_verification","challenge":"a"}`)},
		"github": {Body: []byte(`{"zen":"a","hook_id":1}`), Envelope: source.Envelope{Headers: map[string]string{"x-github-event": "ping"}}},
	} {
		ev, err := Decode(s.handler.routes[name].source, sample, maxBytes)
		check(t, err)
		if ev != nil {
			t.Errorf("%s: got an event of the type %s", name, ev[0].Event.Type)
		}
	}
}
