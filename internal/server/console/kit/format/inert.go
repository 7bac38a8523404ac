package format

import (
	"html/template"
	"reflect"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

// Inert makes control and invisible characters visible.
func Inert(s string) string { return usertext.Reveal(s) }

// exactText is a form value that must be submitted back unchanged. Templates mark it
// with exact. It is still escaped as HTML.
type exactText string

// inertValue applies inert to a value that a template prints.
func inertValue(value any) any {
	switch value.(type) {
	case exactText, template.HTML:
		return value
	}
	if v := reflect.Indirect(reflect.ValueOf(value)); v.Kind() == reflect.String {
		return Inert(v.String())
	}
	return value
}
