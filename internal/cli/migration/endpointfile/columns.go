package endpointfile

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// column is a field of client.ImportedWebhook.
type column struct {
	name  string // in the API
	index []int
}

// knownColumns has every field, by its folded name.
var knownColumns = func() map[string]*column {
	columns := map[string]*column{}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[client.ImportedWebhook]()) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			columns[fold(name)] = &column{name: name, index: field.Index}
		}
	}
	delete(columns, "empty") // it describes the other columns
	return columns
}()

// fold makes tenant_id, "Tenant ID" and tenantId equal.
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || r == '-' || parse.IsBlank(r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

func (opt Options) ignores(name string) bool {
	return slices.ContainsFunc(opt.Ignore, func(ignored string) bool { return fold(ignored) == fold(name) })
}

// columnsOf returns the column of each name. It is nil if the name is ignored or blank.
func (opt Options) columnsOf(names []string) ([]*column, error) {
	columns := make([]*column, len(names))
	var unknown []string
	for i, name := range names {
		if isBlank(name) || opt.ignores(name) {
			continue
		}
		known := knownColumns[fold(name)]
		if known == nil {
			unknown = append(unknown, describeUnknown(parse.Trim(name)))
			continue
		}
		if slices.Contains(columns, known) {
			return nil, fmt.Errorf("the column %s appears twice", known.name)
		}
		columns[i] = known
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("unknown columns: %s; rename them to the API's fields, or list them in --ignore-columns", strings.Join(unknown, ", "))
	}
	return columns, nil
}

func describeUnknown(name string) string {
	if looksLikeSecret(name) {
		return "one that looks like a secret"
	}
	quoted := `"` + accept.ClipPath(name) + `"`
	if near := parse.Closest(fold(name), slices.Sorted(maps.Keys(knownColumns))); near != "" {
		return quoted + " (did you mean " + knownColumns[near].name + "?)"
	}
	return quoted
}

func looksLikeSecret(text string) bool {
	return strings.HasPrefix(text, "whsec_") || strings.HasPrefix(text, "whsk_")
}
