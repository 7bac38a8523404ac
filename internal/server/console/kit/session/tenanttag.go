package session

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
)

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
func (c *Server) extractTenantTag(r *http.Request) *http.Request {
	base := c.Settings.Prefix + "/portal"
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
	r = WithLook(r, layout.Look{Scheme: match[2], Embedded: match[3] != ""})
	r.URL = &untagged
	return r
}

// bindTenant returns r with the tag of the session's tenant, unless it has another.
func (s *Site) bindTenant(r *http.Request, session *storage.Session) (*http.Request, error) {
	if !s.Portal() {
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

// LinkBase is the start of the links, forms and redirects in the response to r.
func (s *Site) LinkBase(r *http.Request) string {
	if tag := requestTag(r); tag != "" {
		return s.Base + "/t/" + tag + requestLook(r).Suffix()
	}
	return s.Base
}

// replaced responds to a page whose session was replaced by another tenant's.
func (s *Site) replaced(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("HX-Refresh", "true") // a request for part of a page reloads all of it
	s.Render(w, r, http.StatusConflict, "portal-replaced.html", r.Header.Get("Sec-Fetch-Dest") == "iframe")
}
