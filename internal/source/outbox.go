package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

// The databases that can hold an outbox table.
const (
	Postgres = "postgres"
	MySQL    = "mysql"
	SQLite   = "sqlite"
)

// DatabaseNames maps the schemes of URLs to those databases. It includes the names of Rails's adapters.
var DatabaseNames = map[string]string{
	Postgres: Postgres, "postgresql": Postgres, "postgis": Postgres,
	MySQL: MySQL, "mariadb": MySQL, "mysql2": MySQL, "trilogy": MySQL,
	SQLite: SQLite, "sqlite3": SQLite,
}

// DefaultTable is the name of an outbox table unless its source gives another.
const DefaultTable = "surehook_outbox"

// A table's name leaves room for its index's suffix within PostgreSQL's 63 bytes.
var validTable = regexp.MustCompile(`^(?:([A-Za-z_]\w{0,62})\.)?([A-Za-z_]\w{0,54})$`)

// OutboxTable is a table in an application's database.
type OutboxTable struct {
	Database string // Postgres, MySQL or SQLite
	Table    Table
	TLS      *tls.Config // nil: as the URL says

	URL      Secret // PostgreSQL only
	Address  string // host:port, or the path of a socket or of SQLite's file
	Name     string // of the database on its server
	User     string
	Password Secret // MySQL only, like the next
	SSLMode  string
}

// Table is the name of a table.
type Table struct {
	Schema string // optional
	Name   string
}

// ParseTable reads "name" or "schema.name". An error reads as a predicate.
func ParseTable(text string) (Table, error) {
	parts := validTable.FindStringSubmatch(text)
	if parts == nil {
		return Table{}, errors.New("must be a name of at most 55 letters, digits and _ that does not start with a digit, optionally after a schema and a dot")
	}
	return Table{Schema: parts[1], Name: parts[2]}, nil
}

// String returns the name as ParseTable reads it.
func (t Table) String() string {
	if t.Schema == "" {
		return t.Name
	}
	return t.Schema + "." + t.Name
}

// location is equal only for settings that certainly name the same table. The user, the parameters
// and the TLS name can each choose a schema, or a database behind a pooler. It can contain a password.
func (o *OutboxTable) location() string {
	if o.Database == SQLite {
		address := o.Address
		if resolved, err := filepath.EvalSymlinks(address); err == nil {
			address = resolved
		}
		return fmt.Sprintf("%q %q", address, strings.ToLower(o.Table.Name))
	}
	serverName := ""
	if o.TLS != nil {
		serverName = o.TLS.ServerName
	}
	server := fmt.Sprintf("%q %q %q", o.Address, serverName, o.User)
	if o.Database == MySQL { // its schemas are its databases
		return fmt.Sprintf("%s %q %q", server, cmp.Or(o.Table.Schema, o.Name), o.Table.Name)
	}
	_, parameters, _ := strings.Cut(string(o.URL), "?")
	return fmt.Sprintf("%s %q %q %q", server, o.Name, parameters, o.Table)
}

// SameTable reports whether two sources certainly share the rows of a table. Either may be nil.
func (o *OutboxTable) SameTable(other *OutboxTable) bool {
	if o == nil || other == nil {
		return false
	}
	return o.location() == other.location()
}

// RefusedRows gives access to the refused rows of outbox tables. They are not in the store's
// list of refusals, so that the table alone says what remains to be done.
type RefusedRows interface {
	// List returns a page of them, highest number first. Each has only the start of its body.
	List(ctx context.Context, o *OutboxTable, p surehook.Page) ([]storage.SourceRefusal, error)
	// Message returns a row, even one without an error, as the reader would see it.
	Message(ctx context.Context, o *OutboxTable, id string) (*Message, error)
	// Retry clears the errors of the rows with some IDs, or of all, and returns their number.
	// If an ID has no refused row, it changes nothing, and the error has the code NotFound.
	Retry(ctx context.Context, o *OutboxTable, ids []string) (int, error)
}

// outbox returns nil after a problem with the URL.
func (r *reader) outbox(v yamlfile.Value, get fields) *OutboxTable {
	table, tableErr := ParseTable(cmp.Or(optional(get("table")), DefaultTable))
	if tableErr != nil {
		get("table").Fault("%s", tableErr)
	}
	config := r.tls(get("tls"))
	url := r.secret(v, get, "url", true)
	if url == "" {
		return nil
	}
	o, err := ParseOutboxTable(string(url))
	if err != nil {
		secretField(get, "url").Fault("names a value that %s", err)
		return nil
	}
	o.Table = table
	o.TLS = config
	if o.Database != SQLite {
		return o
	}
	if config != nil {
		get("tls").Fault("does not apply to SQLite")
	}
	if table.Schema != "" {
		get("table").Fault("cannot have a schema on SQLite")
	}
	return o
}

// checkOutboxPair refuses a second source of a table.
func checkOutboxPair(entry yamlfile.Value, o *OutboxTable, earlier *Config) {
	if o.SameTable(earlier.Outbox) {
		entry.Fault("reads the same table as source %q, which would split and double its events", earlier.Name)
	}
}
