package forms

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// oldPrefix starts the name of the hidden field that has the value a field was opened with.
const oldPrefix = "old_"

// Edit compares a submitted form with the values that it was opened with, and with those that are
// stored now. A handler calls Check, and then saves only the fields that are Changed, so that a
// stale form does not undo somebody else's change.
type Edit struct {
	submitted url.Values
	stored    map[string]string
}

// NewEdit takes the stored value of each field as a browser submits it from an unchanged form.
// submitted is nil for a form that is being opened, and stored is nil for a form that adds an object.
func NewEdit(submitted url.Values, stored map[string]string) Edit {
	return Edit{submitted: submitted, stored: stored}
}

// Line returns a stored text as a one-line input shows and submits it.
func Line(text string) string { return strings.ReplaceAll(format.Inert(text), "\n", "") }

// Changed reports whether the user gave any of the fields a new value. An omitted field is unchanged.
func (e Edit) Changed(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		typed := fingerprint(e.submitted.Get(name))
		return e.submitted.Has(name) && typed != e.old(name) && typed != fingerprint(e.stored[name])
	})
}

// Unchanged reports whether the user changed none of the stored fields.
func (e Edit) Unchanged() bool { return !e.Changed(slices.Collect(maps.Keys(e.stored))...) }

// Get returns a field's new value if the user changed it, and otherwise its stored value.
func (e Edit) Get(name string) string {
	if value, ok := e.stored[name]; ok && !e.Changed(name) {
		return value
	}
	return UnixNewlines.Replace(e.submitted.Get(name))
}

// Change returns a trimmed field as an input, which is unset if the field is unchanged. A blank
// field removes the setting.
func (e Edit) Change(name string) apitypes.Optional[string] {
	change := e.Untrimmed(name)
	change.Value = strings.TrimSpace(change.Value)
	return change
}

// Untrimmed is Change for code, whose errors must have the line numbers that the user sees.
func (e Edit) Untrimmed(name string) apitypes.Optional[string] {
	if !e.Changed(name) {
		return apitypes.Optional[string]{}
	}
	text := e.Get(name)
	return SetOrRemove(strings.TrimSpace(text) == "", text)
}

// Values returns a copy of the submitted form in which each stored field has its value from Get.
func (e Edit) Values() url.Values {
	values := url.Values{}
	maps.Copy(values, e.submitted)
	for name := range e.stored {
		values.Set(name, e.Get(name))
	}
	return values
}

// Hidden returns the hidden fields that must accompany Values, by name. The template "opened" writes them.
func (e Edit) Hidden() map[string]string {
	hidden := map[string]string{}
	for name, value := range e.stored {
		hidden[oldPrefix+name] = fingerprint(value)
		if e.conflicts(name) { // it has not been reported yet
			hidden[oldPrefix+name] = e.old(name)
		}
	}
	return hidden
}

// Check returns a *Problem for the fields that both the user and somebody else have changed. It notes
// in the submitted values that the user has been told, so the form can then be saved as it is.
func (e Edit) Check() error {
	p := &Problem{Status: http.StatusConflict,
		Detail: "Nothing was saved, because somebody else changed the same setting after you opened this form. Your input is kept below."}
	for _, name := range slices.Sorted(maps.Keys(e.stored)) {
		if e.conflicts(name) {
			p.Errors = append(p.Errors, FieldError(name, describeConflict(e.stored[name])))
			e.submitted.Set(oldPrefix+name, fingerprint(e.stored[name]))
		}
	}
	if len(p.Errors) == 0 {
		return nil
	}
	return p
}

func (e Edit) conflicts(name string) bool {
	return e.submitted.Has(oldPrefix+name) && e.Changed(name) && e.old(name) != fingerprint(e.stored[name])
}

func (e Edit) old(name string) string { return fingerprint(e.submitted.Get(oldPrefix + name)) }

// maxShortValue is the size of the longest value that a page repeats, in a hidden field or a message.
const maxShortValue = 256

// fingerprint replaces a long value with its hash, so that the hidden fields do not double the size of a form.
func fingerprint(text string) string {
	if text = UnixNewlines.Replace(text); len(text) > maxShortValue {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
	}
	return text
}

func describeConflict(stored string) string {
	change := "changed this to “" + stored + "”"
	switch {
	case stored == "":
		change = "cleared this"
	case len(stored) > maxShortValue:
		change = "changed this"
	}
	return "Somebody else " + change + ". To use your value instead, save again."
}
