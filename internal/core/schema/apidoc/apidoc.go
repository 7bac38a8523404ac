// Package apidoc reads event types from API descriptions, and writes them as OpenAPI.
//
// It reads OpenAPI 3, AsyncAPI, JSON Schema and Surehook's own listings, in JSON or YAML.
// It never uses the network, and opens files only below a root directory.
package apidoc

import "encoding/json"

// Limits of the input. They bound memory: a parsed value takes about 100 bytes.
const (
	MaxBytes = 32 << 20 // of all files of one import

	maxValues = 2_000_000 // JSON values in all files, with YAML aliases expanded
	maxDepth  = 256       // levels: twice the limit of a stored schema
	maxFiles  = 20_000    // directory entries that one import visits
)

// Limits of the result, which are those of the server.
const (
	maxTypes       = 5000
	maxSchemaBytes = 2 << 20
	maxResultBytes = 64 << 20 // of all schemas, examples and descriptions
	maxDescription = 65_536   // characters
	maxTags        = 32
	maxLabel       = 256 // characters of a tag, a group or an example's name
	maxExamples    = 20  // besides the main example
)

// EventType is an event type as a document describes it.
type EventType struct {
	Name        string
	Description string
	Group       string
	Tags        []string
	Deprecated  bool
	Schema      json.RawMessage            // self-contained; nil if the document has none
	Example     json.RawMessage            // the main example
	Examples    map[string]json.RawMessage // further examples, by name

	// Only Surehook's and Svix's documents have these. Nil means that the document does not say.
	Validate     *bool
	Requires     *string
	FeatureFlags []string
	Archived     bool // false also means that the document does not say

	SchemaVersions map[string]json.RawMessage // of a Svix type, besides Schema, which is version 1
	ExampleHeaders map[string]string          // the event headers of a test

	Source   string // the file and the place
	NameFrom string // the field that gave the name, such as "webhook key"
	DataPath string // JSON pointer of the part of the body that Schema describes; "" is the whole body
}

// Options change how documents are read. The zero value is the default.
type Options struct {
	// Root is the directory below which files may be read. The default is the directory
	// that is read, or the file's directory.
	Root string
	// Prefix is put before every name, as it is.
	Prefix string
	// DataPath is the JSON pointer of the part of the body that becomes the event's data.
	// The default is the data in a document from Write, or in bodies that have the envelope of
	// Server. Otherwise it is the whole body.
	DataPath *string
	// NameFrom selects the names: "key" (the webhook's key, the message's name or the file's
	// path, never respelled, as in Svix), "operationId", "channel", "title", or the JSON pointer
	// of a constant in the body, such as "/type".
	NameFrom string
	// Include selects the files of a directory that describe event types. A pattern has the
	// syntax of path.Match, and matches a path below the directory, or one of its folders.
	// A pattern without a slash also matches a file's base name.
	Include []string
	// Received also reads the AsyncAPI messages that the application only receives.
	Received bool
	// FromHTML converts the HTML in descriptions, unless it is nil. Callers pass markdown.FromHTML,
	// whose libraries would otherwise become dependencies of the engine.
	FromHTML func(description string) string
	// Server is called once the documents have been read, unless it is nil. It may return nil.
	Server func() (*Server, error)
}

// Result is the content of a document or a directory.
type Result struct {
	Types    []EventType // in the order of the documents; never empty
	Warnings []string

	Disagreement *Disagreement // nil if the bodies arrive as documented, or without Options.Server
}

// Delivery describes the requests that carry events.
type Delivery struct {
	Title       string
	Description string // Markdown; optional
	Version     string // of the catalog; the default is "1"
	ServerURL   string // the default is "/"
	ContentType string // the default is application/json
	Headers     []Header

	// Envelope is the JSON Schema (2020-12, without references) of the request body, and
	// EnvelopeExample is such a body. Both are ignored if DataPath is empty.
	Envelope        json.RawMessage
	EnvelopeExample json.RawMessage
	DataPath        string // JSON pointer of the event's data in the body; "" if the body is the data
	TypePath        string // JSON pointer of the type's name in the body; "" if there is none

	// Merged lists the members that the envelope puts into the data, replacing any of the same name.
	// Such an envelope moves data that is not an object to "value", and may omit data that is too large.
	Merged []MergedMember
	// OnlyObjects limits Merged to data that is an object. Other data is sent unchanged, and none is omitted.
	OnlyObjects bool
	// OmitsData means that the body is only the envelope. DataPath must then name a member that it lacks.
	OmitsData bool

	SuccessStatuses []int // in addition to 2xx
}

// MergedMember is a member that an envelope adds to the event's data.
type MergedMember struct {
	Name        string
	Description string
	Type        string          // a JSON Schema type
	Example     json.RawMessage // the default is an empty string
}

// Header is a header of every request.
type Header struct {
	Name        string
	Description string
	Example     string
	Required    bool
}
