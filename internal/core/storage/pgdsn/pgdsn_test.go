package pgdsn

import (
	"strings"
	"testing"
)

func TestAcceptsTheFormsOfPsql(t *testing.T) {
	for dsn, host := range map[string]string{
		"postgresql://u:p%25#?@db/app\r\n":          "db",
		"postgres://db:5432,[::1]:5433,other/app":   "db",
		"postgres://db/app?user=me@example.com":     "db",
		"postgres://%2Frun%2Fpg/app":                "/run/pg",
		"postgres:///app?host=/run/pg":              "/run/pg",
		"host = db,other dbname=app password='a %'": "db",
		"host=db hostaddr=127.0.0.1 dbname=app keepalives=1 keepalives_idle=30 gssencmode=disable": "db",
	} {
		cfg, err := Parse(dsn)
		if err != nil {
			t.Fatalf("%q: %v", dsn, err)
		}
		if c := cfg.ConnConfig; c.Host != host || c.Database != "app" || c.RuntimeParams["keepalives"]+c.RuntimeParams["hostaddr"] != "" {
			t.Errorf("%q: host %s, database %s, parameters %v", dsn, c.Host, c.Database, c.RuntimeParams)
		}
	}
}

var invalid = map[string]string{
	"postgres://u:%zhunter2@db/app":                                     "percent-encode",
	"postgres://u:a@hunter2@db/app":                                     "percent-encode",
	"postgres://u:12/hunter2@db/app":                                    "PGPASSWORD",
	"postgres://u:hunter2@db/app?sslmode=yes":                           "invalid sslmode",
	"password=a hunter2 host=db":                                        "single quotes",
	"host=db user= password=hunter2":                                    "empty values",
	"Host=db;Password=hunter2":                                          "with spaces",
	"host=db password=hunter2 gssencmode=require":                       "gssencmode",
	"jdbc:postgresql://db/app?password=hunter2":                         "postgres:// URL",
	"host=db password=hunter2 sslmode=verify-full sslrootcert=/missing": "cannot be read",
}

func TestErrorsNameTheFixAndHideThePassword(t *testing.T) {
	for dsn, want := range invalid {
		if _, err := Parse(dsn); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q", dsn, err, want)
		}
	}
}

func FuzzErrorsHideThePassword(f *testing.F) {
	for dsn := range invalid {
		f.Add(dsn)
	}
	f.Fuzz(func(t *testing.T, dsn string) {
		if _, err := Parse(dsn); err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Error(err)
		}
	})
}
