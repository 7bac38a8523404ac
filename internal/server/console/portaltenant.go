package console

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"github.com/surehook/surehook"
)

// All tabs of a browser share the portal's cookie, so opening a link for another tenant
// replaces the session in every tab. To notice that, a portal page links to
// /portal/t/TAG/..., where TAG identifies its tenant, and a request whose tag is not
// that of the session's tenant is refused. Paths without a tag use the current session.

var errSessionReplaced = errors.New("the portal session belongs to another tenant")

type tenantTagKey struct{}

var taggedPath = regexp.MustCompile(`^/t/([0-9a-f]{16})(?:-(light|dark))?(-embedded)?/`)

func tenantTag(tenant string) string {
	sum := sha256.Sum256([]byte(tenant))
	return hex.EncodeToString(sum[:8])
}

func requestTag(r *http.Request) string {
	tag, _ := r.Context().Value(tenantTagKey{}).(string)
	return tag
}

func withTag(r *http.Request, tag string) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), tenantTagKey{}, tag))
}

// extractTenantTag moves the tag and the look from a portal request's path to its context.
func (c *Console) extractTenantTag(r *http.Request) *http.Request {
	base := c.opt.Prefix + "/portal"
	rest, inPortal := strings.CutPrefix(r.URL.Path, base)
	if !inPortal {
		return r
	}
	match := taggedPath.FindStringSubmatch(rest)
	if match == nil {
		return r
	}
	untagged := *r.URL
	untagged.Path = strings.Replace(untagged.Path, base+match[0], base+"/", 1)
	untagged.RawPath = strings.Replace(untagged.RawPath, base+match[0], base+"/", 1)
	r = withTag(r, match[1])
	r = withLook(r, look{Scheme: match[2], Embedded: match[3] != ""})
	r.URL = &untagged
	return r
}

// bindTenant returns r with the tag of the session's tenant, unless it has another.
func (s *site) bindTenant(r *http.Request, session *surehook.Session) (*http.Request, error) {
	if !s.portal() {
		return r, nil
	}
	switch tag := tenantTag(session.Tenant); requestTag(r) {
	case tag:
		return r, nil
	case "":
		return withTag(r, tag), nil
	}
	return nil, errSessionReplaced
}

// linkBase is the start of the links, forms and redirects in the response to r.
func (s *site) linkBase(r *http.Request) string {
	if tag := requestTag(r); tag != "" {
		return s.base + "/t/" + tag + requestLook(r).suffix()
	}
	return s.base
}

// replaced responds to a page whose session was replaced by another tenant's.
func (s *site) replaced(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("HX-Refresh", "true") // a request for part of a page reloads all of it
	s.render(w, r, http.StatusConflict, "portal-replaced.html", r.Header.Get("Sec-Fetch-Dest") == "iframe")
}
