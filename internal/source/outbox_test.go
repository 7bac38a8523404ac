package source

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOutboxURLs(t *testing.T) {
	const login = "u:" + planted + "@"
	for url, want := range map[string]string{
		"postgresql://" + login + "db:6432/shop?sslmode=require":      "postgres db:6432 shop",
		"mysql://" + login + "db/shop":                                "mysql db:3306 shop PREFERRED",
		"mariadb://u:a%2F%40b@[::1]:3307/my%20shop?ssl-mode=required": "mysql [::1]:3307 my shop REQUIRED",
		"mysql://u@localhost/shop?socket=/run/m.sock&charset=utf8":    "mysql /run/m.sock shop",
		"sqlite:///var/lib/my%20shop/../app.db":                       "sqlite " + filepath.Clean("/var/lib/app.db"),
		"sqlite:////var/lib/my shop/app.db":                           "sqlite " + filepath.Clean("/var/lib/my shop/app.db"),

		"mysql://" + login + "db/shop?ssl-mode=VERIFY_CA":                   "mysql db:3306 shop VERIFY_CA",
		"postgresql+psycopg://" + login + "db/shop":                         "postgres db:5432 shop",
		"postgresql+asyncpg://" + login + "db/shop?ssl=require":             "postgres db:5432 shop",
		"postgis://" + login + "db/shop":                                    "postgres db:5432 shop",
		"mysql+pymysql://" + login + "db/shop?unix_socket=/run/m.sock":      "mysql /run/m.sock shop",
		"mariadb+mariadbconnector://" + login + "db/shop":                   "mysql db:3306 shop",
		"mysql2://" + login + "db/shop?encoding=utf8mb4&ssl_mode=verify_ca": "mysql db:3306 shop VERIFY_CA",
		"trilogy://" + login + "db/shop":                                    "mysql db:3306 shop",
		"sqlite+aiosqlite:////var/app.db":                                   "sqlite " + filepath.Clean("/var/app.db"),
		"sqlite3:/var/app.db":                                               "sqlite " + filepath.Clean("/var/app.db"),
		"sqlite3:///var/app.db":                                             "sqlite " + filepath.Clean("/var/app.db"),
		"sqlite:///app.db":                                                  "sqlite " + filepath.Clean("/app.db"),

		"sqlite+aiosqlite:///var/app.db":                      "relative path",
		"sqlite3:storage/app.db":                              "relative path",
		"sqlite3::memory:":                                    "relative path",
		"sqlite+pysqlcipher://:" + planted + "@/app.db":       "sqlite:///absolute/path",
		"mssql+pyodbc://" + login + "db/shop":                 "must start with",
		"mysql://db/shop?ssl-mode=REQUIRED&ssl_mode=DISABLED": "two names",
		"postgres://u:a@" + planted + "?b=c@db:5432/shop":     "percent-encode",
		"postgres://u:p@" + planted + "@db/shop":              "percent-encode",
		"postgres:" + planted:                                 "must have the form postgres://",
		"mysql://u:12/" + planted + "@db/shop":                "percent-encode",
		"mysql://u:a@b/" + planted + "@db/shop":               "percent-encode",
		"mysql://u:12?" + planted + "@db/shop":                "percent-encode",
		"mysql://u:" + planted + "#@db/shop":                  "percent-encode",
		"mysql://" + login + "db":                             "mysql://user:password@host:3306/database",
		"mysql://" + login + "db:0/shop":                      "is not a valid URL",
		"mysql://" + login + "db/shop?allowAllFiles=true":     "unknown parameter",
		"mysql://" + login + "db/shop?ssl-mode=VERIFY":        "invalid ssl-mode",
		"mysql://" + login + "db/shop?socket=relative.sock":   "absolute path",
		login + "tcp(db:3306)/shop":                           "must start with",
		"sqlite://app.db":                                     "sqlite:///absolute/path",
		"sqlite:///":                                          "sqlite:///absolute/path",
		"sqlite:///app.db?mode=ro":                            "without parameters",
		"sqlite:///" + strings.Repeat("a", maxOutboxURL):      "at most 16",
	} {
		o, err := ParseOutboxTable(url)
		got := fmt.Sprint(err)
		if err == nil {
			got = strings.Join([]string{o.Database, o.Address, o.Name, o.SSLMode}, " ")
		}
		if !strings.Contains(got, want) {
			t.Errorf("%.80s: got %q, want %q", url, got, want)
		}
		if printed := fmt.Sprintf("%v %+v", err, o); strings.Contains(printed, planted) {
			t.Errorf("%.80s: the password is in %s", url, printed)
		}
	}
}

func TestOutboxSourcesInAFile(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "app.db", "")
	if err := os.Symlink(filepath.Join(dir, "app.db"), filepath.Join(dir, "link.db")); err != nil {
		t.Fatal(err)
	}
	urls := map[string]string{
		"PG": "postgres://a@localhost/shop", "PG_ALIAS": "postgresql+psycopg://a:x@localhost:5432/shop", "PG_OTHER": "postgres://a@localhost/billing",
		"PG_USER": "postgres://b@localhost/shop", "PG_PATH": "postgres://a@localhost/shop?search_path=b", "MY_USER": "mysql://b@db/shop",
		"MY": "mysql://a@db/shop", "MY_OTHER": "mysql://a@db/billing", "BAD": "redis://:" + planted + "@db",
		"FILE": "sqlite:///" + filepath.Join(dir, "app.db"), "LINK": "sqlite:///" + filepath.Join(dir, "link.db"),
	}
	const first = "sources:\n  - {name: a, type: outbox, url_env: PG}\n  - {name: b, type: outbox, url_env: MY}\n  - {name: c, type: outbox, url_env: FILE}\n"
	for fields, want := range map[string]string{
		"url_env: PG_OTHER, tls: true":                   "",
		"url_env: PG, table: billing.surehook_outbox":    "",
		"url_env: MY_OTHER, tenant: t, transform: body":  "",
		"url_env: FILE, table: other":                    "",
		"url_env: PG_ALIAS":                              `line 5: sources[3]: reads the same table as source "a"`,
		"url_env: PG, table: public.surehook_outbox":     "",
		"url_env: PG_USER":                               "",
		"url_env: PG_PATH":                               "",
		"url_env: MY_USER":                               "",
		"url_env: MY_OTHER, table: shop.surehook_outbox": `the same table as source "b"`,
		"url_env: LINK, table: SUREHOOK_OUTBOX":          `the same table as source "c"`,
		"url_env: PG, table: 'a\"; DROP TABLE b'":        "table: must be a name",
		"url_env: PG, table: " + strings.Repeat("a", 56): "at most 55",
		"url_env: FILE, table: main.other":               "table: cannot have a schema on SQLite",
		"url_env: FILE, table: other, tls: true":         "tls: does not apply to SQLite",
		"url_env: BAD":                                   "url_env: names a value that must start with postgres://",
		"url: 'mysql://u:" + planted + "@db/shop'":       "because it is secret",
		"table: other":                                   "url_env",
	} {
		write(t, dir, "sources.yaml", first+"  - {name: d, type: outbox, "+fields+"}\n")
		got := ""
		if _, err := Load(filepath.Join(dir, "sources.yaml"), func(name string) (string, bool) { return urls[name], true }); err != nil {
			got = err.Error()
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, planted) {
			t.Errorf("%s: got %q, want %q", fields, got, want)
		}
	}
}
