package api

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/validation"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/httperror"
)

// Problem is the body of an error response.
type Problem = httperror.Problem

// problem turns any error into what the caller sees.
func (s *server) problem(requestID string, err error) *Problem {
	return httperror.Reporter{Log: s.log, Prefix: s.opt.Prefix, Refused: s.opt.Limits.Refused}.Report(requestID, err)
}

func (s *server) fail(w http.ResponseWriter, requestID string, err error) {
	p := s.problem(requestID, err)
	h := w.Header()
	maps.Copy(h, p.GetHeaders())
	h.Set("Content-Type", p.ContentType(""))
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // the caller may have gone
}

// humaError stands in for huma's own errors: a request that doesn't fit the
// document. Its details hold the refused values; they stop here. documented may be nil.
func humaError(documented *huma.Operation, status int, detail string, errs ...error) huma.StatusError {
	switch status {
	case http.StatusUnsupportedMediaType:
		return httperror.New(httperror.CodeMedia, "unsupported content type; send Content-Type: application/json", nil)
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		fields := make([]surehook.FieldError, 0, len(errs))
		for _, e := range errs {
			fields = append(fields, fieldError(documented, e))
		}
		if len(fields) == 0 {
			fields = []surehook.FieldError{{Path: "body", Message: "is required"}}
		}
		slices.SortFunc(fields, func(a, b surehook.FieldError) int { return strings.Compare(a.Path, b.Path) })
		return httperror.Invalid(fields)
	case 0: // huma asks for the type alone
		return &Problem{}
	}
	slog.Default().Error("unexpected error from the API framework", "status", status, "detail", detail)
	return httperror.New(surehook.Internal, "internal server error; see the server log", nil)
}

const (
	requiredPrefix = "expected required property "
	requiredSuffix = " to be present"
)

// fieldError turns huma's location into the name that the caller wrote.
func fieldError(documented *huma.Operation, err error) surehook.FieldError {
	d, ok := err.(huma.ErrorDetailer)
	if !ok {
		return surehook.FieldError{Path: "body", Message: "is not valid"}
	}
	detail := d.ErrorDetail()
	path, message := detail.Location, detail.Message
	where, name, nested := strings.Cut(path, ".")
	if nested && slices.Contains([]string{"body", "query", "path", "header"}, where) {
		path = name
	}
	if n, found := strings.CutPrefix(message, requiredPrefix); found {
		n = strings.TrimSuffix(n, requiredSuffix)
		if path == "body" {
			path = n
		} else {
			path += "." + n
		}
		message = "is required"
	}
	if p, m, found := strings.Cut(message, pathMark); found {
		path, message = cmp.Or(p, path), m
	}
	switch {
	case message == "unexpected property":
		message = "is not a known field" + parse.DidYouMean(likelyField(documented, detail.Location))
	case strings.HasPrefix(message, "required "):
		message = "is required"
	case message == validation.MsgExpectedMatchExactlyOneSchema: // one field alone has several forms
		message = untilForms
	}
	return surehook.FieldError{Path: accept.ClipPath(path), Message: message}
}

// untilForms says what fits, where neither form does.
const untilForms = "must be subject_terminal, never, or an object whose kind is subject_terminal, at (with an integer ms), count (with an integer n) or never"
