package inbound

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"
)

const twiceStated = `sources:
  - {name: value, provider: hmac, header: S, content: "{type}.{id}.{body}", value: "{type};{id};{signature}", type_header: X-Type, id_header: X-Id, COMMON}
  - {name: headers, provider: hmac, header: S, content: "{type}.{delivery_id}.{body}", headers: {T: "{type}", I: "{delivery_id}"}, type_header: X-Type, id_header: X-Id, COMMON}
  - {name: ids, provider: hmac, header: S, content: "{id}.{delivery_id}.{body}", value: "{id};{delivery_id};{signature}", id_header: X-Id, COMMON}
  - {name: half, provider: hmac, header: S, content: "{id}.{body}", value: "{id};{delivery_id};{signature}", COMMON}
  - {name: own, provider: hmac, header: S, content: "{id}.{body}", value: "{id};{signature}", headers: {x-id: "{delivery_id}"}, id_header: X-Id, COMMON}
  - {name: time, provider: hmac, header: S, content: "{timestamp}.{body}", value: "{timestamp};{signature}", timestamp_header: X-Time, COMMON}
`

// signedAs returns a request whose signature header has a prefix, and signs a text before the body.
func signedAs(target, prefix, text string) delivery {
	return delivery{target: target, body: "{}"}.with("S", fmt.Sprintf("%s%x", prefix, mac(current, text+"{}")))
}

func TestTheTypeAndIDHeadersMustRepeatTheSignedValues(t *testing.T) {
	s := openSources(t, twiceStated)
	for _, d := range []delivery{signedAs("value", "paid;1;", "paid.1."), signedAs("headers", "", "paid.1.").with("T", "paid", "I", "1")} {
		d = d.with("X-Type", "paid", "X-Id", "1")
		for _, change := range [][]string{{"X-Type", "refunded"}, {"X-Type", ""}, {"X-Id", "2"}} {
			if res := s.post(d.with(change...), http.StatusUnauthorized); !strings.Contains(res.body, change[0]) {
				t.Errorf("got %s, want it to name %s", res.body, change[0])
			}
		}
		s.post(d, http.StatusOK)
		s.post(d.with("X-Id", ""), http.StatusOK) // a retry, by its signed ID
		if got, want := s.newEvents(1)[0].Type, d.target+".paid"; got != want {
			t.Errorf("the type is %q, want %q", got, want)
		}
	}
}

func TestTheIDHeaderMayRepeatEitherSignedID(t *testing.T) {
	s := openSources(t, twiceStated)
	d := signedAs("ids", "1;2;", "1.2.")
	s.post(d.with("X-Id", "1"), http.StatusOK)
	s.post(d.with("X-Id", "2"), http.StatusOK)
	s.post(d.with("X-Id", "3"), http.StatusUnauthorized)
}

func TestAnUnsignedIDDoesNotReplaceASignedOne(t *testing.T) {
	s := openSources(t, twiceStated)
	s.post(signedAs("half", "1;a;", "1."), http.StatusOK)
	s.post(signedAs("half", "1;b;", "1."), http.StatusOK)
	s.newEvents(1)
}

func TestAnIDHeaderWithATemplateCanCarryAnotherValue(t *testing.T) {
	openSources(t, twiceStated).post(signedAs("own", "1;", "1.").with("X-Id", "a"), http.StatusOK)
}

func TestATimeInTwoPlacesMustAgree(t *testing.T) {
	s := openSources(t, twiceStated)
	recent := strconv.FormatInt(time.Now().Unix(), 10)
	old := strconv.FormatInt(time.Now().Add(-time.Hour).Unix(), 10)
	s.post(signedAs("time", recent+";", recent+".").with("X-Time", recent), http.StatusOK)
	s.post(signedAs("time", old+";", old+".").with("X-Time", recent), http.StatusUnauthorized)
	s.post(signedAs("time", recent+";", old+".").with("X-Time", old), http.StatusUnauthorized)
}
