package signin

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// PortalLinkInput is a link to create.
type PortalLinkInput struct {
	TenantID    string   `json:"tenant_id" minLength:"1" maxLength:"200" doc:"The tenant's ID."`
	ExpiresIn   int      `json:"expires_in,omitempty" minimum:"10" maximum:"86400" default:"300" doc:"Seconds until the unused link expires."`
	Permissions []string `json:"permissions,omitempty" maxItems:"50" doc:"The session's permissions: read (default), webhooks:manage, webhooks:reveal, events:pull and the custom permissions that event types require. A key without admin must have webhooks:reveal and those custom permissions itself."`
	Theme       string   `json:"theme,omitempty" enum:"light,dark,system" doc:"The color scheme. Default: system, which follows the browser."`
	Layout      string   `json:"layout,omitempty" enum:"standalone,embedded" doc:"Use embedded in a frame: it has one row of navigation, and no logo or Sign out button. Default: standalone."`
	ReturnURL   string   `json:"return_url,omitempty" maxLength:"1000" doc:"An http or https URL of your application. The standalone layout links to it, as does the page of an expired session or a used link."`
	Page        string   `json:"page,omitempty" maxLength:"2000" doc:"The page that the link opens, such as /endpoints/ID or /events/ID. Default: the overview."`

	DisabledFeatures []access.Feature `json:"disabled_features,omitempty" maxItems:"20"` // TransformSchema describes it
}

// PortalLink is a single-use link. Its URL is relative if service.Options.Portal is.
type PortalLink struct {
	URL       string             `json:"url" doc:"The link. It will not be shown again. It uses the server's public-url setting, or else the request's host."`
	ExpiresAt apitypes.Timestamp `json:"expires_at" doc:"When the unused link expires."`
	Warnings  []string           `json:"warnings,omitempty" doc:"Probable mistakes in the request, such as a misspelled permission."`
}

// MakeAbsolute resolves a relative URL against the host that the request named. Only
// the caller learns the link, so its Host header can be trusted.
func (l *PortalLink) MakeAbsolute(host string, tls bool) {
	if !strings.HasPrefix(l.URL, "/") {
		return
	}
	origin := url.URL{Scheme: "http", Host: host}
	if tls {
		origin.Scheme = "https"
	}
	l.URL = origin.String() + l.URL
}

// CreatePortalLink creates a portal link.
func (s *Service) CreatePortalLink(ctx context.Context, c *access.Principal, in PortalLinkInput) (*PortalLink, error) {
	if err := s.gate.Begin(c, operation.CreatePortalLink, &in); err != nil {
		return nil, err
	}
	if !access.ValidName(in.TenantID) {
		return nil, surehook.Invalid("tenant_id", "must be at most 200 printable ASCII characters without spaces")
	}
	perms := []string{surehook.PermRead}
	if in.Permissions != nil {
		perms = slices.Compact(slices.Sorted(slices.Values(in.Permissions)))
	}
	if err := access.CheckPortalPermissions(c, in.Permissions); err != nil {
		return nil, err
	}
	if !slices.Contains(perms, surehook.PermRead) {
		return nil, surehook.Invalid("permissions", "must include read")
	}
	if err := cmp.Or(checkReturnURL(in.ReturnURL), checkPortalPage(in.Page), access.CheckFeatureNames(in.DisabledFeatures)); err != nil {
		return nil, err
	}
	tenant, err := c.TenantID(in.TenantID)
	if err != nil {
		return nil, err
	}
	now := s.now()
	token := access.NewToken()
	linkURL, err := s.portalLinkURL(token, in)
	if err != nil {
		return nil, err
	}
	link := &storage.Session{ID: s.e.NewID("ses"), Kind: storage.SessionLink, Hash: access.HashToken(token), KeyHash: c.Key.Hash, Tenant: tenant,
		Permissions: access.EncodePortalRights(perms, in.DisabledFeatures),
		CreatedAt:   now, UsedAt: now, ExpiresAt: now.Add(time.Duration(in.ExpiresIn) * time.Second)}
	a := c.Audit(s.now(), "portal_link.create", link.ID, "")
	a.Tenant = tenant
	if err := s.store.OpenSession(ctx, link, nil, a); err != nil {
		return nil, err
	}
	return &PortalLink{URL: linkURL, ExpiresAt: apitypes.Timestamp(link.ExpiresAt), Warnings: s.policy.PermissionWarnings(ctx, c, perms, access.PortalPermissions)}, nil
}

// maxReturnURL keeps a sealed return URL well within the limits of cookies and proxies.
const maxReturnURL = 1000

func checkReturnURL(text string) error {
	if text == "" {
		return nil
	}
	if len(text) > maxReturnURL {
		return surehook.Invalid("return_url", fmt.Sprintf("must be at most %d bytes", maxReturnURL))
	}
	invalid := surehook.Invalid("return_url", "must be an absolute http or https URL without credentials or spaces")
	u, err := url.Parse(text)
	if err != nil {
		return invalid
	}
	if u.Scheme != "http" && u.Scheme != "https" {
		return invalid
	}
	if u.Hostname() == "" || u.User != nil || strings.ContainsFunc(text, parse.IsBlank) {
		return invalid
	}
	return nil
}

// portalLinkURL returns the link for a token. The options travel in the link rather than
// in the store, because the portal needs them after the link and its session are gone.
func (s *Service) portalLinkURL(token string, in PortalLinkInput) (string, error) {
	options := url.Values{}
	if in.Theme != "" {
		options.Set("theme", in.Theme)
	}
	if in.Layout != "" {
		options.Set("layout", in.Layout)
	}
	if in.Page != "" {
		options.Set("next", in.Page)
	}
	if in.ReturnURL != "" {
		sealed, err := s.SealReturnURL(in.ReturnURL, token)
		if err != nil {
			return "", err
		}
		options.Set("return", sealed)
	}
	link := s.portal + "?token=" + token
	if len(options) == 0 {
		return link, nil
	}
	return link + "&" + options.Encode(), nil
}

// SealReturnURL encrypts a portal's return URL, so that a browser can hold it but not
// change it. It opens only for the same holder: a link's token, or a tenant's tag.
func (s *Service) SealReturnURL(returnURL, holder string) (string, error) {
	return s.SealForBrowser(returnURLName(holder), []byte(returnURL))
}

// OpenReturnURL reverses SealReturnURL. It returns "" for any other text.
func (s *Service) OpenReturnURL(sealed, holder string) string {
	return string(s.OpenFromBrowser(returnURLName(holder), sealed))
}

func returnURLName(holder string) string { return "portal-return:" + holder }

// TransformSchema implements huma.SchemaTransformer.
func (PortalLinkInput) TransformSchema(_ huma.Registry, s *huma.Schema) *huma.Schema {
	features := s.Properties["disabled_features"]
	features.Description = fmt.Sprintf("Features that the customer can neither set nor change: transforms (%s), authentication (%s), "+
		"destinations (AWS), formats (%s), limits (timeout, retries, rate and concurrency) "+
		"and operational_events (surehook:* types). Endpoints keep their existing settings.",
		strings.Join(endpointsettings.NamesIn(endpointsettings.Transforms), ", "),
		strings.Join(endpointsettings.NamesIn(endpointsettings.Authentication), ", "),
		strings.Join(endpointsettings.NamesIn(endpointsettings.Formats), ", "))
	return s
}
