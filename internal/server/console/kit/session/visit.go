package session

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// Confirmed tells whether the box was ticked that stands beside what can't be undone.
func (v *Visit) Confirmed() bool { return v.R.PostForm.Get("sure") == "yes" }

// Query returns a parameter of the request's URL.
func (v *Visit) Query(name string) string { return v.R.URL.Query().Get(name) }

// Listing selects the rows that the request's cursor leads to.
func (v *Visit) Listing(limit int) paging.Listing {
	return paging.Listing{Cursor: v.Query("cursor"), Limit: limit}
}

// ByID selects the object in the request's path.
func (v *Visit) ByID() apitypes.ByID { return apitypes.ByID{ID: v.R.PathValue("id")} }

// ByWebhook selects the endpoint in the request's path.
func (v *Visit) ByWebhook() apitypes.ByWebhook { return apitypes.ByWebhook{ID: v.R.PathValue("id")} }

// Visit is one request of a session.
type Visit struct {
	*Site
	W        http.ResponseWriter
	R        *http.Request
	Session  *storage.Session
	token    string // from the session's cookie
	form     string // the token that its forms must have
	tagged   bool   // the request's path named the session's tenant
	Key      *storage.APIKey
	caller   *access.Principal
	Repeated bool // the request repeats a completed one, because its form was sent twice
}

// May reports whether the session's key has a permission.
func (v *Visit) May(perm string) bool { return slices.Contains(v.Key.Permissions, perm) }

// Allowed reports whether the session's rights allow an operation.
func (v *Visit) Allowed(op *operation.Spec) bool { return v.caller.Allowed(op) }

// Allows reports whether the session may use a feature that a portal link can turn off.
func (v *Visit) Allows(f access.Feature) bool { return v.caller.Allows(f) }

// Platform reports whether the session sees all tenants and partners.
func (v *Visit) Platform() bool { return v.Key.Tenant == "" && v.Key.Partner == "" }

// Admin reports whether the session may administer the platform.
func (v *Visit) Admin() bool { return v.Platform() && v.May(surehook.PermAdmin) }

// Redirect leads to a page of this site.
func (v *Visit) Redirect(path string) error {
	http.Redirect(v.W, v.R, v.LinkBase(v.R)+path, http.StatusSeeOther) //nolint:gosec // a path of this site
	return nil
}

// ErrGone ends a handler whose response has begun, without an error page.
var ErrGone = errors.New("the caller has gone")

// Refresh checks that the session of a long request is still valid, and reloads its permissions.
func (v *Visit) Refresh() error {
	if _, err := v.Logins.Find(v.R.Context(), v.kind, v.token); err != nil {
		return err
	}
	return v.authenticate()
}

// Once makes a form idempotent when a reload submits it again. If the user goes back and changes a
// value, the form counts as a new request.
func (v *Visit) Once() apitypes.Idempotency {
	if v.R.PostForm.Get("once") == "" {
		return apitypes.Idempotency{}
	}
	typed := maps.Clone(v.R.PostForm)
	typed.Del("form") // the CSRF token changes at each sign-in, but the request stays the same
	sum := sha256.Sum256([]byte(typed.Encode()))
	return apitypes.Idempotency{IdempotencyKey: base64.RawURLEncoding.EncodeToString(sum[:])}
}

// Download responds with a file that browsers save and never render.
func (v *Visit) Download(name string, content []byte) {
	h := v.W.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	_, _ = v.W.Write(content) // the client may have disconnected
}
