package demo

import (
	"net/http"
	"testing"
	"time"

	"github.com/surehook/surehook/signing"
)

// The data of an event must leave the reader as it stands in the file.
func TestEventLinesKeepTheirBytes(t *testing.T) {
	for line, want := range map[string]string{
		`{"type":"a.b","data": { "n" : 1e400,"s":"<&>\u2028"} }`: `{ "n" : 1e400,"s":"<&>\u2028"}`,
		`{"type":"a.b","data":-0}`:                               `-0`,
		`{"no":"type", "data":1}`:                                `{"no":"type", "data":1}`,
		`[1,  2]`:                                                `[1,  2]`,
		`{"type":7,"data":1}`:                                    `{"type":7,"data":1}`,
	} {
		ev, err := parseEvent([]byte(line))
		if err != nil || string(ev.Data) != want {
			t.Errorf("%s: %s, %v", line, ev.Data, err)
		}
	}
	for _, line := range []string{"", "nonsense", `{"type":"a.b","data":1,"surprise":2}`, `{"a":1} {"b":2}`} {
		if _, err := parseEvent([]byte(line)); err == nil {
			t.Errorf("%q was taken", line)
		}
	}
}

// The demo's receiver has to notice what it is there to notice.
func TestTheDemosReceiverIsStrict(t *testing.T) {
	const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	key, err := signing.ParseSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := signing.NewSigner(key)
	if err != nil {
		t.Fatal(err)
	}
	at := time.Unix(1614265330, 0)
	body := []byte(`{"id":"e1","type":"a.b","timestamp":"…","data": [1] }`)
	right := signer.Sign("e1", at.Unix(), body)
	fresh := func() *demoReceiver {
		r := newReceiver("good", false, nil, func(string, int) int { return http.StatusOK })
		if err := r.trust(secret); err != nil {
			t.Fatal(err)
		}
		return r
	}
	for name, c := range map[string]struct {
		id, ts, sig string
		body        []byte
		now         time.Time
		status      int
	}{
		"right":         {"e1", "1614265330", right, body, at, 200},
		"second of two": {"e1", "1614265330", "v1,AAAA " + right, body, at, 200},
		"other body":    {"e1", "1614265330", right, append([]byte{' '}, body...), at, 401},
		"other id":      {"e2", "1614265330", right, body, at, 401},
		"none":          {"e1", "1614265330", "", body, at, 401},
		"old":           {"e1", "1614265330", right, body, at.Add(time.Hour), 401},
		"no time":       {"e1", "", right, body, at, 401},
	} {
		r := fresh()
		if got := r.take(http.MethodPost, c.id, c.ts, c.sig, c.body, c.now); got != c.status {
			t.Errorf("%s: %d", name, got)
		}
		if bad := r.counts().badSigs; (bad == 1) != (c.status == 401) {
			t.Errorf("%s: %d signature failures", name, bad)
		}
	}
	r := fresh()
	other := []byte(`{"id":"e1","type":"a.b","timestamp":"…","data": [2] }`)
	r.take(http.MethodPost, "e1", "1614265330", right, body, at)
	r.take(http.MethodPost, "e1", "1614265330", signer.Sign("e1", at.Unix(), other), other, at)
	if c := r.counts(); c.badBody != 1 || c.retried != 1 || c.delivered != 1 {
		t.Errorf("%+v", c)
	}
	if err := r.trust("whsec_!"); err == nil {
		t.Error("a secret that is none")
	}
}

// A number that isn't as it must be has to be told.
func TestTheDemosVerdict(t *testing.T) {
	d := &demo{}
	must := d.must("flaky", 10, 2, 23)
	if must.Delivered != 11 || must.Retried != 8 {
		t.Errorf("%+v", must)
	}
	if m := d.must("gone", 10, 2, 23); m.Dead != 1 || m.Disabled != "gone" {
		t.Errorf("%+v", m)
	}
	if m := d.must("flaky", 1, 1, 4); m.Retried != 4 {
		t.Errorf("%+v", m)
	}
	r := &result{}
	r.expect(must, must)
	if len(r.wrong) != 0 {
		t.Error(r.wrong)
	}
	for _, change := range []func(*row){func(x *row) { x.Delivered-- }, func(x *row) { x.Retried++ }, func(x *row) { x.Dead++ },
		func(x *row) { x.Disabled = "failing" }, func(x *row) { x.BadSignature++ }} {
		got := must
		change(&got)
		r := &result{}
		if r.expect(got, must); len(r.wrong) != 1 {
			t.Errorf("%+v: %v", got, r.wrong)
		}
	}
}
