package endpointform

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// headerRow is a custom header in the endpoint form. Its value is unexported so that
// no template can show it.
type headerRow struct {
	Name   string
	Saved  bool // the endpoint has this header, and an empty value keeps it
	Remove bool
	value  string
}

// Reenter reports that a rejected form had a value, which must be entered again.
func (r headerRow) Reenter() bool { return r.value != "" && !r.Remove }

func savedHeaderRows(headers map[string]string) (out []headerRow) {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		out = append(out, headerRow{Name: name, Saved: true})
	}
	return out
}

func readHeaderRows(form url.Values) (out []headerRow) {
	values := form["header_value"]
	for i, name := range form["header_name"] {
		row := headerRow{Name: strings.TrimSpace(name), Saved: i < len(form["header_saved"])} // saved rows come first
		row.Remove = row.Saved && slices.Contains(form["header_remove"], name)
		if i < len(values) {
			row.value = strings.TrimSpace(values[i])
		}
		if row.Name != "" || row.value != "" {
			out = append(out, row)
		}
	}
	return out
}

// applyHeaders adds the resulting headers to a patch if the form changes any.
// Headers that the form does not mention are kept. If the endpoint moves to another server,
// each header must be entered again or removed, because the form never shows their values.
func (f endpointForm) applyHeaders(current map[string]string, moves bool, in *endpoints.WebhookPatch) error {
	headers := map[string]string{}
	maps.Copy(headers, current)
	for _, row := range f.Headers {
		_, exists := headers[row.Name]
		var problem string
		switch {
		case row.Remove:
			delete(headers, row.Name)
		case row.Saved && row.value == "":
		case row.Name == "":
			problem = "Enter a name for each header."
		case row.value == "":
			problem = "Enter a value for " + row.Name + "."
		case exists && !row.Saved:
			problem = row.Name + " is already set. Use each header name once."
		default:
			headers[row.Name] = row.value
		}
		if problem != "" {
			return forms.Refused(map[string]string{"headers": problem})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		entered := func(row headerRow) bool { return row.Name == name && row.value != "" }
		if moves && !slices.ContainsFunc(f.Headers, entered) {
			return forms.Refused(map[string]string{"headers": "The URL has a new scheme, host or port. Enter the value of " + name + " again, or remove the header."})
		}
	}
	if moves || !maps.Equal(headers, current) {
		in.Headers = forms.Set(headers)
	}
	return nil
}
