package typepage

import (
	"net/url"
	"strconv"
	"strings"
)

const (
	maxSearch   = 256 // characters, as in the search field
	maxPointers = 8   // the most that outline gives a field
)

// The files that Query.Download can select.
const (
	DownloadSchema = "schema"
	DownloadBody   = "body"
)

// Query selects a view of the list or of a type's page.
type Query struct {
	From int // how many types or fields to skip

	Search string // for the list
	Group  string

	At       []string // for a type: the JSON pointers of a nested field
	Example  string   // the name of a further example
	Download string
}

// ParseQuery ignores unknown parameters and malformed numbers.
func ParseQuery(values url.Values) Query {
	from, _ := strconv.Atoi(values.Get("from"))
	at := values["at"]
	return Query{From: max(from, 0), Search: shorten(strings.TrimSpace(values.Get("search")), maxSearch), Group: values.Get("group"),
		At: at[:min(len(at), maxPointers)], Example: values.Get("example"), Download: values.Get("download")}
}

// readablePointer undoes escapes that a query does not need.
var readablePointer = strings.NewReplacer("%2F", "/", "%24", "$")

// Encode returns a query string, which is the same for equal queries.
func (q Query) Encode() string {
	values := url.Values{"at": q.At}
	if q.From > 0 {
		values.Set("from", strconv.Itoa(q.From))
	}
	for name, value := range map[string]string{"search": q.Search, "group": q.Group, "example": q.Example, "download": q.Download} {
		if value != "" {
			values.Set(name, value)
		}
	}
	return readablePointer.Replace(values.Encode())
}
