package source

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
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
	SSLVerifyCA       = "VERIFY_CA"
	SSLVerifyIdentity = "VERIFY_IDENTITY"
)

const maxOutboxURL = 16 << 10

var (
	errMySQLURL = errors.New("is not a valid URL of the form mysql://user:password@host:3306/database: " +
		"percent-encode characters such as / # ? % and spaces in the user, password and database")
	errSQLiteURL    = errors.New("must have the form sqlite:///absolute/path, without parameters; write ? as %3F, # as %23 and % as %25")
	errRelativePath = errors.New("names a SQLite file by a relative path; write sqlite:///absolute/path, with the directory that the application uses")

	// urlScheme matches a database's name, and SQLAlchemy's optional +driver.
	urlScheme = regexp.MustCompile(`^(\w+)(?:\+(\w+))?:`)
	// asyncpgSSL matches asyncpg's name for sslmode.
	asyncpgSSL = regexp.MustCompile(`([?&])ssl=(disable|allow|prefer|require|verify-ca|verify-full)(&|$)`)
)

// mysqlParameters maps the names that ORMs and drivers use to Surehook's. The character set is
// ignored, because the reader always uses utf8mb4.
var mysqlParameters = map[string]string{
	"ssl-mode": "ssl-mode", "ssl_mode": "ssl-mode", "socket": "socket", "unix_socket": "socket", "charset": "charset", "encoding": "charset",
}

// ParseOutboxTable returns the default table in the database that a URL names. An error
// reads as a predicate, and never quotes the URL.
func ParseOutboxTable(text string) (*OutboxTable, error) {
	if len(text) > maxOutboxURL {
		return nil, fmt.Errorf("must be at most %s long", parse.FormatSize(maxOutboxURL))
	}
	o := &OutboxTable{Table: Table{Name: DefaultTable}}
	var name, driver, rest string
	if scheme := urlScheme.FindStringSubmatch(text); scheme != nil {
		name = scheme[1]
		driver = scheme[2]
		rest = text[len(scheme[0]):]
	}
	var err error
	switch DatabaseNames[name] {
	case Postgres:
		if driver == "asyncpg" {
			rest = asyncpgSSL.ReplaceAllString(rest, "${1}sslmode=${2}${3}")
		}
		err = o.readPostgresURL("postgres:" + rest)
	case MySQL:
		err = o.readMySQLURL("mysql:" + rest)
	case SQLite:
		err = o.readSQLitePath(rest, driver != "")
	default:
		err = errors.New("must start with postgres://, mysql:// or sqlite:///")
	}
	if err != nil {
		return nil, err
	}
	return o, nil
}

func (o *OutboxTable) readPostgresURL(text string) error {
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
	o.User = c.User
	return nil
}

func (o *OutboxTable) readMySQLURL(text string) error {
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
	// An @ after the host means that a part of the password has been taken for something else.
	if o.Name == "" || strings.ContainsAny(u.EscapedPath()[1:]+u.RawQuery, "@") {
		return errMySQLURL
	}
	return o.readMySQLParameters(u.RawQuery)
}

func (o *OutboxTable) readMySQLParameters(query string) error {
	given, err := url.ParseQuery(query)
	if err != nil {
		return errMySQLURL
	}
	parameters := url.Values{}
	for alias, values := range given {
		name, known := mysqlParameters[alias]
		if !known {
			return errors.New("has an unknown parameter; a MySQL URL takes ssl-mode and socket")
		}
		if parameters.Has(name) {
			return fmt.Errorf("sets %s under two names", name)
		}
		parameters[name] = values
	}
	o.SSLMode = strings.ToUpper(cmp.Or(parameters.Get("ssl-mode"), SSLPreferred))
	if !slices.Contains([]string{SSLDisabled, SSLPreferred, SSLRequired, SSLVerifyCA, SSLVerifyIdentity}, o.SSLMode) {
		return errors.New("has an invalid ssl-mode; use DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY")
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

// readSQLitePath reads what follows the scheme. A path after three slashes is absolute, as in Rails.
// For SQLAlchemy it is relative, which is certain only if the scheme names a driver.
func (o *OutboxTable) readSQLitePath(text string, sqlAlchemy bool) error {
	escaped, ok := strings.CutPrefix(text, "///")
	switch {
	case strings.ContainsAny(text, "?#"):
		return errSQLiteURL
	case ok:
	case strings.HasPrefix(text, "//"):
		return errSQLiteURL
	case strings.HasPrefix(text, "/"):
		escaped = text[1:]
	default:
		return errRelativePath
	}
	path, err := url.PathUnescape(escaped)
	if err != nil || path == "" || strings.ContainsRune(path, 0) {
		return errSQLiteURL
	}
	if filepath.VolumeName(path) == "" {
		if sqlAlchemy && !strings.HasPrefix(path, "/") {
			return errRelativePath
		}
		path = "/" + path
	}
	o.Database = SQLite
	o.Address = filepath.Clean(path)
	return nil
}
