package engine_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	planted     = "PL4NT3D"
	tokenPath   = "/hooks/" + planted + "path0123456789?token=" + planted + "query"
	bearerToken = "Bearer " + planted + "header"
)

func withCredentials(w *engine.Webhook) {
	w.URL = strings.TrimSuffix(w.URL, "/in") + tokenPath
	w.Headers = map[string]string{"Authorization": bearerToken}
}

func (b *bed) require(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// clearTextCopies counts the planted credentials in the SQLite files, or in
// PostgreSQL's endpoint rows.
func (b *bed) clearTextCopies() (n int) {
	b.t.Helper()
	if b.dsn == "" {
		file, err := os.ReadFile(b.path)
		log, logErr := os.ReadFile(b.path + "-wal")
		b.require(errors.Join(err, logErr))
		return bytes.Count(append(file, log...), []byte(planted))
	}
	conn, err := pgx.Connect(b.t.Context(), b.dsn)
	b.require(err)
	b.require(conn.QueryRow(b.t.Context(), `SELECT count(*) FROM surehook.endpoints e WHERE strpos(e::text, $1) > 0`, planted).Scan(&n))
	b.require(conn.Close(b.t.Context()))
	return n
}

func (b *bed) requireDeliveryWithCredentials(r *receivertest.Receiver) {
	b.t.Helper()
	n := len(r.Requests())
	b.publish("a.b", `1`)
	if got := r.Wait(b.t, n+1)[n]; got.Line != "POST "+tokenPath+" HTTP/1.1" || got.Get("Authorization") != bearerToken {
		b.t.Fatalf("sent %s with %q", got.Line, got.Get("Authorization"))
	}
	b.idle()
}

func TestCredentialsAreSealedAtRestAndSentInClear(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r, withCredentials)
		updated, err := b.UpdateWebhook(t.Context(), ep.ID, engine.Patch{URL: &ep.URL, Description: new("edited")}, engine.Actor{})
		b.require(err)
		b.restart()
		for _, got := range []*surehook.Endpoint{ep, updated, b.endpoint(ep.ID)} {
			if got.URL != r.URL+tokenPath || got.Headers["Authorization"] != bearerToken || !got.Enabled {
				t.Errorf("callers see %+v", got)
			}
		}
		b.requireDeliveryWithCredentials(r)
		if n := b.clearTextCopies(); n > 0 {
			t.Errorf("%d copies in clear text", n)
		}
	})
}

func TestSearchMatchesNeitherTokensNorCiphertext(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.hook(receivertest.New(t, nil), func(w *engine.Webhook) { w.URL += "/orders/" + planted + planted })
		for text, want := range map[string]int{"/in/orders": 1, planted: 0, "sealed": 0} {
			found, err := b.store.ListEndpoints(t.Context(), surehook.EndpointFilter{Search: text}, surehook.Page{Limit: 10})
			if err != nil || len(found) != want {
				t.Errorf("%q matches %d endpoints, want %d (%v)", text, len(found), want, err)
			}
		}
	})
}

func TestEchoedCredentialsAreNotRecorded(t *testing.T) {
	b := start(t)
	r := receivertest.New(t, func(_ int, r receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: 308, Header: []string{"Location: /v2" + tokenPath}, Body: "no " + tokenPath + " for " + r.Get("Authorization")}
	})
	ep, _ := b.hook(r, withCredentials)
	a, err := b.TestWebhook(t.Context(), ep.ID, engine.Actor{})
	b.require(err)
	if string(a.Response) != "no /hooks/[hidden]?token=[hidden] for [hidden]" || !strings.Contains(a.Error, "/v2/hooks/[hidden]") || b.clearTextCopies() > 0 {
		t.Errorf("recorded %q and %q", a.Response, a.Error)
	}
}

func TestStartSealsExistingCredentials(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := prepare(t)
		b.dsn = dsn
		var old []*surehook.Endpoint
		b.wrap = func(s storage.Store) storage.Store { // the store has no keys yet
			for i := range 520 {
				ep := &surehook.Endpoint{ID: fmt.Sprint("whk_", i), URL: "https://hooks.example.com" + tokenPath,
					Description: strings.Repeat("d", i*37%900), Headers: map[string]string{"Authorization": bearerToken}}
				b.require(s.CreateEndpoint(t.Context(), ep, 0, nil))
				old = append(old, ep)
			}
			b.require(s.DeleteEndpoint(t.Context(), old[0].ID, nil))
			if b.clearTextCopies() < len(old) {
				t.Error("the rows were not written in clear text")
			}
			return s
		}
		b.open()
		if n := b.clearTextCopies(); n > 0 {
			t.Errorf("%d copies in clear text", n)
		}
		for _, want := range old[1:] {
			got := b.endpoint(want.ID)
			if got.URL != want.URL || got.Headers["Authorization"] != bearerToken || got.Version != want.Version || !got.UpdatedAt.Equal(want.UpdatedAt) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
	})
}

// failsFirstSealing is a store whose first encryption of stored credentials fails.
type failsFirstSealing struct {
	storage.Store
	failed atomic.Bool
}

func (s *failsFirstSealing) Credentials() *credential.Store {
	inner := s.Store.Credentials()
	return &credential.Store{Vault: inner.Vault, SealExisting: func(ctx context.Context) (int, error) {
		if !s.failed.Swap(true) {
			return 0, surehook.Errorf(surehook.Unavailable, "the database is busy")
		}
		return inner.SealExisting(ctx)
	}}
}

func TestSealingIsRepeatedAfterAFailure(t *testing.T) {
	b := prepare(t)
	b.wrap = func(s storage.Store) storage.Store { // the store has no keys yet
		b.require(s.CreateEndpoint(t.Context(), &surehook.Endpoint{ID: "whk_1", URL: "https://hooks.example.com" + tokenPath}, 0, nil))
		if b.clearTextCopies() == 0 {
			t.Error("the row was not written in clear text")
		}
		return &failsFirstSealing{Store: s}
	}
	b.open()
	b.until("the credentials are encrypted", func() bool { return b.clearTextCopies() == 0 })
	if !strings.Contains(b.logs.String(), "cannot encrypt the stored endpoint credentials yet") {
		t.Errorf("the failure was not logged:\n%s", b.logs)
	}
}

func TestCredentialsUnderALostKeyAreNotSentAndCanBeReplaced(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r, withCredentials)
		b.opt.MasterKeys, b.opt.KeyLost = [][]byte{bytes.Repeat([]byte{9}, 32)}, true
		b.restart()
		_, _, err := b.RotateSecret(t.Context(), ep.ID, 0, engine.Actor{})
		b.require(err)
		for _, repair := range []engine.Patch{{URL: &ep.URL}, {Headers: &ep.Headers}} {
			a, err := b.TestWebhook(t.Context(), ep.ID, engine.Actor{})
			if err != nil || a.Code != surehook.SecretUnavailable || len(r.Requests()) > 0 {
				t.Fatalf("%+v, %v", a, err)
			}
			_, err = b.UpdateWebhook(t.Context(), ep.ID, repair, engine.Actor{})
			b.require(err)
		}
		_, err = b.TestWebhook(t.Context(), ep.ID, engine.Actor{})
		b.require(err)
		b.requireDeliveryWithCredentials(r)
	})
}
