package tables

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/paging"
)

// ShowFunc responds with a listing and the state of its form.
type ShowFunc func(v *session.Visit, status int, form forms.State) error

// Remove deletes the object in the path if the form confirms it.
func Remove(v *session.Visit, useCase func(context.Context, *access.Principal, apitypes.ByID) error, show ShowFunc, then string) error {
	if !v.Confirmed() {
		return show(v, http.StatusBadRequest, forms.State{Unsure: true})
	}
	if err := session.CallNoResult(v, useCase, v.ByID()); err != nil {
		return err
	}
	return v.Redirect(then)
}

// Page is a listing with a form to add to it.
type Page[T any] struct {
	paging.List[T]
	forms.State
	More  string
	Query url.Values
}

// Load reads the requested page of a list.
func Load[T any](v *session.Visit, list func(context.Context, *access.Principal, paging.Listing) (*paging.List[T], error), form forms.State) (Page[T], error) {
	if form.Form == nil {
		form.Form = url.Values{"once": {access.NewToken()}}
	}
	l, err := session.Call(v, list, v.Listing(Rows))
	return Page[T]{List: l, State: form, More: More(nil, l.Next)}, err
}

// ShowRefused shows a listing with its form as it was typed, and what is wrong with it.
func ShowRefused(v *session.Visit, show ShowFunc, err error) error {
	refused, ok := errors.AsType[*forms.Problem](err)
	if !ok || refused.Status >= 500 {
		return err
	}
	return show(v, refused.Status, forms.State{Form: v.R.PostForm, Problems: forms.FieldProblems(refused), Problem: refused.Summary()})
}

// MapItems converts the items of a listing to the type that a template shows.
func MapItems[V, T any](l paging.List[V], convert func(V) T) paging.List[T] {
	out := paging.List[T]{Next: l.Next}
	for _, item := range l.Items {
		out.Items = append(out.Items, convert(item))
	}
	return out
}

// Rows is how many rows a page shows.
const Rows = 50

// More returns the query of a list's next page, or "" on the last page.
func More(q url.Values, next string) string {
	if next == "" {
		return ""
	}
	n := url.Values{"cursor": {next}}
	for name, x := range q {
		n[name] = x
	}
	return "?" + n.Encode()
}

// TenantIDs returns the tenant of each item.
func TenantIDs[T any, ID ~string](items []T, tenant func(T) ID) []string {
	ids := make([]string, len(items))
	for i, item := range items {
		ids[i] = string(tenant(item))
	}
	return ids
}
