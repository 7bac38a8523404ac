package source

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/storage/pgdsn"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// The values of a MySQL URL's ssl-mode, as in MySQL's own clients.
const (
	SSLDisabled       = "DISABLED"
	SSLPreferred      = "PREFERRED"
	SSLRequired       = "REQUIRED"
	SSLVerifyIdentity = "VERIFY_IDENTITY"
)

const maxOutboxURL = 16 << 10

var (
	errMySQLURL = errors.New("is not a valid URL of the form mysql://user:password@host:3306/database: " +
		"percent-encode characters such as / # ? % and spaces in the user, password and database")
	errSQLiteURL = errors.New("must have the form sqlite:///absolute/path, without parameters; write ? as %3F, # as %23 and % as %25")
)

// ParseOutboxURL returns the default table in the database that a URL names. An error
// reads as a predicate, and never quotes the URL.
func ParseOutboxURL(text string) (*Outbox, error) {
	if len(text) > maxOutboxURL {
		return nil, fmt.Errorf("must be at most %s long", parse.FormatSize(maxOutboxURL))
	}
	o := &Outbox{Table: Table{Name: DefaultTable}}
	var err error
	switch scheme, _, _ := strings.Cut(text, ":"); DatabaseNames[scheme] {
	case Postgres:
		err = o.readPostgresURL(text)
	case MySQL:
		err = o.readMySQLURL(text)
	case SQLite:
		err = o.readSQLiteURL(text)
	default:
		err = errors.New("must start with postgres://, mysql:// or sqlite:///")
	}
	if err != nil {
		return nil, err
	}
	return o, nil
}

func (o *Outbox) readPostgresURL(text string) error {
	pool, err := pgdsn.Parse(text)
	if errors.Is(err, pgdsn.ErrForm) {
		return errors.New("must have the form postgres://user:password@host:5432/database")
	}
	if err != nil {
		return err
	}
	c := pool.ConnConfig
	o.Database = Postgres
	o.URL = Secret(text)
	o.Address = net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
	o.Name = cmp.Or(c.Database, c.User)
	o.defaultSchema = cmp.Or(c.RuntimeParams["search_path"], c.RuntimeParams["options"], "public")
	return nil
}

func (o *Outbox) readMySQLURL(text string) error {
	u := parseServerURL(text)
	if u == nil {
		return errMySQLURL
	}
	password, _ := u.User.Password()
	o.Database = MySQL
	o.Address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "3306"))
	o.User = u.User.Username()
	o.Password = Secret(password)
	o.Name = strings.TrimPrefix(u.Path, "/")
	o.defaultSchema = o.Name
	// An @ after the host means that a part of the password has been taken for something else.
	if o.Name == "" || strings.ContainsAny(u.EscapedPath()[1:]+u.RawQuery, "@") {
		return errMySQLURL
	}
	return o.readMySQLParameters(u.RawQuery)
}

func (o *Outbox) readMySQLParameters(query string) error {
	parameters, err := url.ParseQuery(query)
	if err != nil {
		return errMySQLURL
	}
	for name := range parameters {
		// An application's URL often has charset. The reader always uses utf8mb4.
		if !slices.Contains([]string{"ssl-mode", "socket", "charset"}, name) {
			return errors.New("has an unknown parameter; a MySQL URL takes ssl-mode and socket")
		}
	}
	o.SSLMode = strings.ToUpper(cmp.Or(parameters.Get("ssl-mode"), SSLPreferred))
	if !slices.Contains([]string{SSLDisabled, SSLPreferred, SSLRequired, SSLVerifyIdentity}, o.SSLMode) {
		return errors.New("has an invalid ssl-mode; use DISABLED, PREFERRED, REQUIRED or VERIFY_IDENTITY")
	}
	if !parameters.Has("socket") {
		return nil
	}
	o.Address = parameters.Get("socket")
	if !strings.HasPrefix(o.Address, "/") {
		return errors.New("has a socket that is not an absolute path")
	}
	return nil
}

func (o *Outbox) readSQLiteURL(text string) error {
	escaped, ok := strings.CutPrefix(text, "sqlite:///")
	if !ok || strings.ContainsAny(escaped, "?#") {
		return errSQLiteURL
	}
	path, err := url.PathUnescape(escaped)
	if err != nil || path == "" || strings.ContainsRune(path, 0) {
		return errSQLiteURL
	}
	if filepath.VolumeName(path) == "" {
		path = "/" + path
	}
	o.Database = SQLite
	o.Address = filepath.Clean(path)
	return nil
}
