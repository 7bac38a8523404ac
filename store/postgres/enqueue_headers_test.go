package postgres

import (
	"encoding/json"
	"fmt"
	"go/scanner"
	"go/token"
	"maps"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
)

const enqueueHeaders = `SELECT surehook.enqueue_with_headers($1::text::json, 'a', '1')`

func TestTheOutboxStoresHeaders(t *testing.T) {
	o := newOutboxTest(t, Options{})
	app := o.role("surehook")
	event := func(id, shop string) surehook.Event {
		return surehook.Event{ID: id, Type: "a", Data: []byte("1"), Headers: map[string]string{"X-Shop": shop}}
	}
	scheduled := event("scheduled", "later")
	scheduled.DeliverAt = time.Now().Add(time.Hour)
	events := []surehook.Event{{ID: "plain", Type: "a", Data: []byte("1")}, event("plain", "repeat"), event("e", `café "<\`), event("e", "repeat"), scheduled}
	add := func(tx pgx.Tx) error {
		_, err := EnqueueTx(t.Context(), tx, events...)
		return err
	}
	err := pgx.BeginFunc(t.Context(), app, add)
	if surehook.CodeOf(err) != surehook.Forbidden || !strings.Contains(err.Error(), "enqueue_with_headers") {
		t.Fatalf("without the grant: %v", err)
	}
	exec(t, o.dsn, `GRANT EXECUTE ON FUNCTION surehook.enqueue_with_headers TO `+enqueue(t, app, `SELECT current_user::text`))
	if err := pgx.BeginFunc(t.Context(), app, add); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range o.waiting() {
		got = append(got, fmt.Sprintf("%s %v %t", e.ID, e.Headers, e.DeliverAt.IsZero()))
	}
	const want = `plain map[] true; e map[X-Shop:café "<\] true; scheduled map[X-Shop:later] false`
	if strings.Join(got, "; ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

func TestTheOutboxRefusesMalformedHeaders(t *testing.T) {
	o := newOutboxTest(t, Options{})
	for _, headers := range []string{`[]`, `"A: private"`, `{"A":1}`, `{"A":null}`, `{"A":["private"]}`, `{"A":"private","A":"b"}`,
		`{"A":"private\u0000"}`, `{"A":"private\ud800"}`, `{"A: private":""}`} {
		_, err := o.admin.Exec(t.Context(), enqueueHeaders, headers)
		if sqlState(err) != "22023" || strings.Contains(err.Error(), "private") {
			t.Errorf("%s: %v", headers, err)
		}
	}
	if n := len(o.waiting()); n != 0 {
		t.Errorf("%d events were added", n)
	}
}

func TestSQLAndGoAcceptTheSameHeaders(t *testing.T) {
	o := newOutboxTest(t, Options{})
	var want []map[string]string
	for _, headers := range headerCases(t) {
		_, refusal := accept.Events([]surehook.Event{{Type: "a", Data: []byte("1"), Headers: headers}}, time.Now())
		text, err := json.Marshal(headers)
		if err != nil {
			t.Fatal(err)
		}
		_, err = o.admin.Exec(t.Context(), enqueueHeaders, string(text))
		switch {
		case refusal == nil && err == nil:
			want = append(want, headers)
		case refusal == nil, sqlState(err) != "22023":
			t.Fatalf("%.200s: Go returns %v, and SQL %v", text, refusal, err)
		}
	}
	got := o.waiting()
	if len(got) != len(want) {
		t.Fatalf("%d events, want %d", len(got), len(want))
	}
	for i, e := range got {
		if !maps.Equal(e.Headers, want[i]) {
			t.Errorf("stored %q, want %q", e.Headers, want[i])
		}
	}
}

func headerCases(t *testing.T) []map[string]string {
	t.Helper()
	cases := []map[string]string{nil, {}, {"X-A": "1", "x_a": "2"}, {"secret-idempotency-token": ""}, {"auidempotency-tokenth": ""}}
	for _, word := range ruleWords(t) {
		for _, name := range []string{word, word + "x", "x-" + word, strings.ToUpper(strings.ReplaceAll(word, "-", "_"))} {
			cases = append(cases, map[string]string{name: "v"})
		}
	}
	for r := range rune(0xa1) {
		c := string(r)
		cases = append(cases, map[string]string{"a" + c: "v"}, map[string]string{"A": "v" + c + "v"})
	}
	for _, value := range []string{" v", "v ", "\tv", "v\t", "v\n", "\u00a0v\u2028", "😀"} {
		cases = append(cases, map[string]string{"A": value})
	}
	for over := range 2 {
		many := map[string]string{}
		for i := range accept.MaxHeaders + over {
			many[fmt.Sprint("X-", i)] = ""
		}
		cases = append(cases, many,
			map[string]string{strings.Repeat("a", accept.MaxHeaderName+over): ""},
			map[string]string{"A": "é", "B": strings.Repeat("v", accept.MaxHeaderBytes-4+over)})
	}
	return cases
}

// ruleWords returns the string literals of the rules in Go, so that a new rule is compared too.
func ruleWords(t *testing.T) (words []string) {
	t.Helper()
	for _, path := range []string{"../../internal/core/event/accept/headers.go", "../../internal/core/egress/client.go"} {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(path, -1, len(source)), source, nil, 0)
		for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
			if word, err := strconv.Unquote(literal); err == nil && !strings.Contains(word, " ") {
				words = append(words, word)
			}
		}
	}
	return words
}
