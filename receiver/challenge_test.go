package receiver_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/receiver"
)

func TestChallengesAreAnsweredAndEventsAreNotMistakenForThem(t *testing.T) {
	const id = "msg_verification_1"
	word := strings.Repeat("5f", 32)
	challenge := `{"type":"verification","challenge":"` + word + `"}`
	calls := 0
	rc := create(t, receiver.Standard(secret), receiver.NoDedupe)
	for name, handler := range map[string]http.Handler{
		"Middleware": rc.Middleware(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls++ })),
		"Handle": rc.Handle(func(context.Context, receiver.Message) error {
			calls++
			return nil
		}),
		"HandleBatch": rc.HandleBatch(func(context.Context, []receiver.Message) error {
			calls++
			return nil
		}),
	} {
		calls = 0
		got := ask(handler, standard(secret, id, at, challenge), challenge)
		if got.Code != http.StatusOK || got.Body.String() != `{"challenge":"`+word+`"}` || calls != 0 {
			t.Errorf("%s answered %d %s, after %d calls", name, got.Code, got.Body, calls)
		}
		got = ask(handler, standard(older, id, at, challenge), challenge)
		if got.Code != http.StatusUnauthorized || strings.Contains(got.Body.String(), word) {
			t.Errorf("%s answered another secret with %d %s", name, got.Code, got.Body)
		}
		for _, event := range []struct{ id, body string }{
			{"evt_1", challenge},
			{id, `{"type":"order.paid","challenge":"` + word + `"}`},
			{id, `{"type":"verification","challenge":"` + word + `","user":"ann"}`},
			{id, `{"type":"verification","challenge":"5f"}`},
			{id, `{"type":"verification","challenge":"` + strings.Repeat("x", 64) + `"}`},
			{id, `null`},
		} {
			calls = 0
			ask(handler, standard(secret, event.id, at, event.body), event.body)
			if calls != 1 {
				t.Errorf("%s made %d calls for %v", name, calls, event)
			}
		}
	}
}
