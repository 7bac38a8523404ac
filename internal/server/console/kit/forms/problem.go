package forms

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/httperror"
)

// Problem is an error of the service as the REST API would report it, or a refused form.
type Problem httperror.Problem

func (p *Problem) Error() string { return p.Detail }

// Summary are what a form says above its fields: those say themselves what is wrong.
func (p *Problem) Summary() string {
	if len(p.Errors) > 0 && p.Status != http.StatusConflict {
		return "Correct the errors below and try again."
	}
	return p.Detail
}

// schemaMessages maps prefixes of the API's validation messages to wording for forms. A number after
// the prefix replaces %s.
var schemaMessages = []struct{ says, means string }{
	{"expected number >= ", "must be at least %s"},
	{"expected number <= ", "must be at most %s"},
	{"expected length <= ", "must be at most %s characters"},
	{"expected length >= ", "is required"},
	{"expected array length <= ", "must have at most %s items"},
	{"expected array length >= ", "must have at least one item"},
	{"expected value to be one of ", "must be one of %s"},
	{"must be 100 to 60000", "must be 0.1 to 60"}, // a timeout, which forms show in seconds
	{"signing: bad secret: ", "must be whsec_ followed by 24 to 64 bytes in base64"},
	{"expected ", "is invalid"},
}

// OperatorHints takes out of refusals what only who runs the server can set.
var OperatorHints = strings.NewReplacer("; see --allow-networks", "", " (--allow-networks)", "")

// Reword puts what a schema refused into words.
func (p *Problem) Reword() {
	for i, f := range p.Errors {
		for _, x := range schemaMessages {
			rest, ok := strings.CutPrefix(f.Message, x.says)
			if !ok {
				continue
			}
			if ms, err := strconv.Atoi(rest); err == nil && f.Path == "limits.timeout_ms" {
				rest = strconv.FormatFloat(float64(ms)/1000, 'f', -1, 64) // the form has seconds
			}
			p.Errors[i].Message = strings.Replace(x.means, "%s", rest, 1)
			p.Detail = strings.Replace(p.Detail, f.Message, p.Errors[i].Message, 1)
			break
		}
	}
}

// InvalidField refuses a value that the service's typed input cannot carry, in the
// words of the REST API.
func InvalidField(path, message string) error {
	return (*Problem)(httperror.Invalid([]surehook.FieldError{FieldError(path, message)}))
}

// FieldError returns the error of one field.
func FieldError(path, message string) surehook.FieldError {
	return surehook.FieldError{Path: path, Message: message}
}

// FieldProblems turns the API's names of what it refused into the form's.
func FieldProblems(p *Problem) map[string]string {
	out := map[string]string{}
	names := map[string]string{"limits.timeout_ms": "timeout", "limits.rate_per_second": "rate", "limits.concurrency": "concurrency", "limits.attempts": "attempts",
		"limits.initial_concurrency": "initial_concurrency"}
	for _, f := range p.Errors {
		name, _, _ := strings.Cut(f.Path, "[")
		if other, ok := names[name]; ok {
			name = other
		}
		if header, ok := strings.CutPrefix(f.Path, "headers."); ok {
			name, f.Message = "headers", header+" "+f.Message
		}
		if key, ok := strings.CutPrefix(f.Path, "metadata."); ok {
			name, f.Message = "metadata", key+" "+f.Message
		}
		out[name] = f.Message
	}
	return out
}

// Refused returns a *Problem with a message for each field.
func Refused(problems map[string]string) error {
	p := &Problem{Status: http.StatusBadRequest, Detail: "Correct the errors below and try again."}
	for name, why := range problems {
		p.Errors = append(p.Errors, FieldError(name, why))
	}
	return p
}

// InvalidInput returns the API's error if a form can show it.
func InvalidInput(err error) (*Problem, bool) {
	p, ok := errors.AsType[*Problem](err)
	return p, ok && p.Status < http.StatusInternalServerError
}
