package pgdsn

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Suite{M: m}.Run()) }

func TestConnectsWithLibpqKeywords(t *testing.T) {
	c, err := pgx.ParseConfig(pgserver.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := Parse(fmt.Sprintf("host='%s,%[1]s' port=%d user='%s' password='%s' dbname='%s' keepalives_idle=30 gssencmode=disable fallback_application_name=fallback",
		c.Host, c.Port, c.User, c.Password, c.Database))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.ConnectConfig(t.Context(), cfg.ConnConfig)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(t.Context()) }()
	if name := conn.PgConn().ParameterStatus("application_name"); name != "fallback" {
		t.Errorf("application_name is %q", name)
	}
}

func TestServerDoesNotQuoteTheRestOfAPassword(t *testing.T) {
	c, err := pgx.ParseConfig(pgserver.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	url := fmt.Sprintf("postgres://%s@%s:%d/%s?", c.User, c.Host, c.Port, c.Database)
	pairs := fmt.Sprintf("host=%s port=%d user=%s dbname=%s ", c.Host, c.Port, c.User, c.Database)
	for dsn, want := range map[string]string{
		url + "password=a&hunter2=b":    "after the password",
		url + "password=a&hunter2.1=b":  "after the password",
		pairs + "password=a hunter2=b":  "after the password",
		url + "schema=public&password=": `"schema"`,
	} {
		cfg, err := Parse(dsn)
		if err != nil {
			t.Fatal(err)
		}
		_, err = pgx.ConnectConfig(t.Context(), cfg.ConnConfig)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s and no part of the password", dsn, got, want)
		}
	}
}
