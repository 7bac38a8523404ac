package engine

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// describe names the settings that a validated update changes, keeps and sends to another host.
func (im *importer) describe(stored *surehook.Endpoint, u *storage.EndpointUpdate, p *Patch, row engineparts.ImportedRow) *engineparts.ImportPlan {
	plan := &engineparts.ImportPlan{
		Update:  u,
		Changed: endpoint.Changed(stored, u.Result),
		Kept:    im.kept(u.Result, row.Empty),
		Moved:   movedCredentials(stored, u.Result, p, row.Secret),
	}
	if im.isNewSecret(stored, row.Secret) {
		plan.NewSecret = row.Secret
	} else { // a new profile encrypts the same secret again
		plan.Changed = slices.DeleteFunc(plan.Changed, func(name string) bool { return name == "secret" })
	}
	if im.startsSigning(stored, u.Result, row.Previous.Secret) {
		plan.NewPrevious = row.Previous.Secret
		plan.Changed = slices.Compact(append(plan.Changed, endpoint.PreviousSecret))
	}
	if stored.Enabled == u.Result.Enabled && stored.DisabledReason != u.Result.DisabledReason { // a hold ends
		plan.Changed = append(plan.Changed, "enabled")
	}
	return plan
}

// startsSigning reports whether a previous secret signs after an update, but not before it.
func (im *importer) startsSigning(was, is *surehook.Endpoint, previous string) bool {
	if !im.isNewSecret(was, previous) {
		return false
	}
	_, before := im.editor.secrets.OverlapOf(was, previous)
	_, after := im.editor.secrets.OverlapOf(is, previous)
	return after && !before
}

// kept returns the empty settings of a row in which an endpoint differs from a new one.
func (im *importer) kept(ep *surehook.Endpoint, empty []string) []string {
	if len(empty) == 0 {
		return nil
	}
	names := endpointsettings.Changed(im.editor.build(ep.ID, Webhook{Profile: ep.Profile}), ep)
	if im.editor.secrets.HasOverlap(ep) {
		names = append(names, endpoint.PreviousSecret)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(empty, name) })
}

// movedCredentials names the stored credentials that a patch takes to another origin without
// giving them again. Headers and transforms count, because they often hold a token.
func movedCredentials(was, is *surehook.Endpoint, p *Patch, secret string) (names []string) {
	if was.URL == is.URL || credential.SameOrigin(was.URL, is.URL) {
		return nil
	}
	stored := was.Credentials
	for _, c := range []struct {
		name         string
		used, reused bool
	}{
		{"headers", len(is.Headers) > 0, p.Headers == nil},
		{"secret", new(profiles.Of(is)).SendsSecret(), secret == ""},
		{"transform", is.Transform != "", p.Transform == nil},
		{"request_transform", is.RequestTransform != "", p.RequestTransform == nil},
		{"oauth2", is.Credentials.OAuth2 != nil, keepsClientSecret(stored.OAuth2, p.OAuth2)},
		{"basic_auth", is.Credentials.BasicAuth != nil, keepsPassword(stored.BasicAuth, p.BasicAuth)},
		{"tls", is.Credentials.TLS != nil, keepsPrivateKey(stored.TLS, p.TLS)},
		{"secondary_signature", is.Credentials.SecondarySignature != nil, p.SecondarySignature == nil || p.SecondarySignature.Secret == ""},
		{"destination", is.Credentials.Destination != nil, p.keepsAccessKey(stored.Destination)},
	} {
		if c.used && c.reused {
			names = append(names, c.name)
		}
	}
	return names
}
