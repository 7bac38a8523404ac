package source

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/core/storage/pgdsn"
)

// awkwardPassword mixes the syntax of URLs with words that start with "zq".
func awkwardPassword(r *rand.Rand) string {
	parts := []string{"@", "@", "?", "?", "=", "=", "/", "/", ":", "&", "#", ",", "%", "%41", " ", "[", "]", ".", "+", ";", "'", `\`, "12", "://"}
	var password strings.Builder
	for range 1 + r.IntN(6) {
		if r.IntN(3) > 0 {
			fmt.Fprint(&password, "zq", r.IntN(10))
		}
		password.WriteString(parts[r.IntN(len(parts))])
	}
	return password.String() + []string{"", "zq"}[r.IntN(2)]
}

// printable returns everything that an error or a log can show of a URL: as an outbox's, and as the store's.
func printable(text string) string {
	o, err := ParseOutboxTable(text)
	shown := fmt.Sprintf("%v %+v", err, o)
	config, err := pgdsn.Parse(text)
	if err != nil {
		return shown + err.Error()
	}
	c := config.ConnConfig
	for _, fallback := range c.Fallbacks {
		shown += fallback.Host
	}
	return fmt.Sprint(shown, c.Host, c.User, c.Database, c.RuntimeParams)
}

func TestNoPartOfAnUnescapedPasswordIsShown(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	ends := []string{"db", "db:5432", "db/shop", "127.0.0.1:5432/shop", "[::1]/shop", "db/shop?sslmode=disable", "db/shop?ssl-mode=REQUIRED"}
	t.Setenv("PGSSLMODE", "disable") // the driver would look for certificates each time
	for range 30_000 {
		scheme := []string{"postgres", "postgres", "postgresql+asyncpg", "mysql"}[r.IntN(4)]
		text := scheme + "://app:" + awkwardPassword(r) + "@" + ends[r.IntN(len(ends))]
		if shown := printable(text); strings.Contains(shown, "zq") {
			t.Fatalf("%s shows %s, want no part of the password", text, shown)
		}
	}
}

func TestEveryEscapedPasswordIsAccepted(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 500 {
		password := awkwardPassword(r)
		u := url.URL{Scheme: "mysql", User: url.UserPassword("app", password), Host: "db", Path: "/shop"}
		if o, err := ParseOutboxTable(u.String()); err != nil || string(o.Password) != password {
			t.Fatalf("%s: got the error %v or another password, want %q", &u, err, password)
		}
		u.Scheme = "postgres"
		if config, err := pgdsn.Parse(u.String()); err != nil || config.ConnConfig.Password != password {
			t.Fatalf("%s: got the error %v or another password, want %q", &u, err, password)
		}
	}
}

func TestParametersCanHaveAnAtSign(t *testing.T) {
	for _, text := range []string{
		"postgres://db:5432/shop?user=a@b",
		"postgres://db:5432/shop?user=a@b.example&password=c@d/e",
		"postgres://app:pw@db/shop?application_name=x@y",
		"postgres://app:pw@db/shop?application_name=worker@host:12&sslmode=disable",
		"postgres://app:pw@db?application_name=x@y&dbname=shop",
		"postgres://app:pw@db/shop?options=-c%20role%3Da@b",
		"postgres://app:pw@db/shop?app.actor=a@b.example",
		"postgres://app@db/shop?application_name=x@y/z",
	} {
		if o, err := ParseOutboxTable(text); err != nil || o.Address != "db:5432" {
			t.Errorf("%s: got %+v and %v, want the address db:5432", text, o, err)
		}
	}
}

func TestAsyncpgSSLParameterIsTheSSLMode(t *testing.T) {
	o, err := ParseOutboxTable("postgresql+asyncpg://app@db/shop?ssl=verify-full&application_name=a")
	if want := "postgres://app@db/shop?sslmode=verify-full&application_name=a"; err != nil || string(o.URL) != want {
		t.Errorf("got the error %v or another URL, want %s", err, want)
	}
}
