package applyfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

// maxYAMLSchema is the size above which a schema is written as JSON text. Parsing YAML takes
// about 30 times its size in memory, and real catalogs have tens of megabytes of schemas.
const maxYAMLSchema = 4 << 10

// Exported is a file's content in its JSON form.
type Exported struct {
	EventTypes []client.ImportedEventType `json:"event_types,omitzero"`
	Profiles   []client.NamedProfile      `json:"profiles,omitzero"`
	Endpoints  []exportedEndpoint         `json:"endpoints,omitzero"`
}

// exportedEndpoint puts the uid first.
type exportedEndpoint struct {
	UID string `json:"uid"`
	client.WebhookInput
}

// Export returns a file's content. A nil list leaves its section out.
func Export(types []client.EventType, endpoints []client.WebhookInput) (*Exported, error) {
	out := &Exported{}
	if types != nil {
		out.EventTypes = make([]client.ImportedEventType, len(types))
	}
	for i := range types {
		var err error
		if out.EventTypes[i], err = exportType(&types[i]); err != nil {
			return nil, err
		}
	}
	if endpoints != nil {
		out.Endpoints = make([]exportedEndpoint, len(endpoints))
	}
	for i, endpoint := range endpoints {
		out.Endpoints[i] = exportedEndpoint{UID: endpoint.UID, WebhookInput: endpoint}
	}
	return out, nil
}

func exportType(t *client.EventType) (client.ImportedEventType, error) {
	out := client.ImportedEventType{Name: t.Name, Schema: t.Schema, EventTypeLabels: t.EventTypeLabels}
	if t.Description != "" {
		out.Description = new(cmp.Or(t.FullDescription, t.Description))
	}
	if t.Validate {
		out.Validate = &t.Validate
	}
	if t.Requires != "" {
		out.Requires = &t.Requires
	}
	if !bytes.Equal(t.Example, jsonNull) {
		out.Example = t.Example
	}
	if len(t.Schema) <= maxYAMLSchema {
		return out, nil
	}
	var indented bytes.Buffer // so that a diff shows the changed lines
	err := json.Indent(&indented, t.Schema, "", " ")
	if err != nil {
		return out, err
	}
	out.Schema, err = encodeJSON(indented.String())
	return out, err
}

func encodeJSON(v any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return text.Bytes(), err
}

// WriteYAML writes the file. It writes nothing if it fails.
func (e *Exported) WriteYAML(w io.Writer) error { return WriteYAML(w, e) }

// WriteYAML writes a value's JSON form as YAML. It writes nothing if it fails.
func WriteYAML(w io.Writer, v any) error {
	text, err := encodeJSON(v)
	if err != nil {
		return err
	}
	root, err := yamlfile.ParseWithin("export.json", text, yamlfile.Large)
	if err != nil {
		return err
	}
	setStyles(root.Node)
	out, err := yaml.Dump(root.Node, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithLineWidth(-1)) // so that exports do not change
	if err != nil {
		return err
	}
	_, err = w.Write(out)
	return err
}

// plainText needs no quotes in YAML 1.1 or 1.2, unless it is one of the keywords.
var (
	plainText = regexp.MustCompile(`^[A-Za-z$]`)
	keywords  = []string{"y", "n", "yes", "no", "on", "off"}
)

// setStyles quotes or tags every value that the encoder or another YAML parser could misread.
func setStyles(n *yaml.Node) {
	for _, child := range n.Content {
		setStyles(child)
	}
	if n.Tag == "!!float" {
		if _, err := strconv.ParseFloat(n.Value, 64); err != nil { // without its tag, 1e400 would be read as a string
			n.Style = yaml.TaggedStyle
		}
	}
	if n.Tag != "!!str" {
		return
	}
	unusual := strings.ContainsFunc(n.Value, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) })
	firstLine, _, multiline := strings.Cut(n.Value, "\n")
	switch {
	case unusual, slices.Contains(keywords, strings.ToLower(n.Value)):
		n.Style = yaml.DoubleQuotedStyle
	case plainText.MatchString(firstLine): // the encoder chooses
	case multiline && firstLine == "{":
		n.Style = yaml.LiteralStyle
	case multiline:
		n.Style = yaml.DoubleQuotedStyle
	default:
		n.Style = yaml.SingleQuotedStyle
	}
}
