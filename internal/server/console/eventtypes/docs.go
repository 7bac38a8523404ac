package eventtypes

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/eventtypes"
)

const (
	// inlineFormBytes is the largest type whose form fits on the page of its documentation.
	inlineFormBytes = 6 << 10
	// otherFormBytes leaves room in a form for its short fields and for edits.
	otherFormBytes = 8 << 10
)

// typePageOf adds the labels that only signed-in users see.
func typePageOf(t display.EventType) typepage.Type {
	documented := typepage.TypeOf(eventtypes.EventTypeView(t))
	if t.Validate {
		documented.Badges = append(documented.Badges, "validated")
	}
	if t.Requires != "" {
		documented.Badges = append(documented.Badges, "requires "+t.Requires)
	}
	if len(t.FeatureFlags) > 0 {
		documented.Badges = append(documented.Badges, "feature flag")
	}
	if format.ValueOrZero(t.Archived) {
		documented.Badges = append(documented.Badges, "archived")
	}
	return documented
}

// asSent leaves out the fields that are never sent. The platform's form still shows them.
func asSent(t typepage.Type) typepage.Type {
	r := apidoc.RedactWriteOnly(t.Schema)
	t.Schema = r.Schema
	t.Example = r.Example(t.Example)
	t.Examples = r.Examples(t.Examples)
	return t
}

func sendDownload(w http.ResponseWriter, page typepage.Page) error {
	file, err := page.Download()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Disposition", `attachment; filename="`+page.Query.Download+`.json"`)
	_, _ = w.Write(file) // the client may have disconnected
	return nil
}

// storedFields returns an event type as the fields of its form.
func storedFields(t display.EventType) map[string]string {
	fields := map[string]string{"description": format.Inert(strings.TrimSpace(strings.ReplaceAll(t.Text(), "\r\n", "\n"))), "example": formJSON(t.Example), "schema": formJSON(t.Schema),
		"requires": t.Requires, "validate": ""}
	if t.Validate {
		fields["validate"] = "yes"
	}
	return fields
}

// formJSON indents a value unless it is too large for any form.
func formJSON(raw json.RawMessage) string {
	var indented bytes.Buffer
	raw = bytes.TrimSpace(raw)
	if len(raw) > session.MaxForm || json.Indent(&indented, raw, "", "  ") != nil {
		return format.Inert(string(raw))
	}
	return format.Inert(indented.String())
}

// Multiline reports whether the description gets a textarea. A new type starts with one line.
func (f typeForm) Multiline() bool { return f.Existing || strings.Contains(f.Description, "\n") }

// Small reports whether the form fits below the type's documentation.
func (f typeForm) Small() bool { return f.encodedSize() <= inlineFormBytes }

// Submittable reports whether the server would accept a form of this size.
func (f typeForm) Submittable() bool { return f.encodedSize() <= session.MaxForm-otherFormBytes }

func (f typeForm) encodedSize() int {
	return len(url.QueryEscape(strings.ReplaceAll(f.Description+f.Example+f.Schema, "\n", "\r\n")))
}
