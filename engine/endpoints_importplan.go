package engine

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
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
// giving them again. A file can hold the transforms and the secondary signature, so they count too.
func movedCredentials(was, is *surehook.Endpoint, p *Patch, secret string) (names []string) {
	if was.URL == is.URL || credential.SameOrigin(was.URL, is.URL) {
		return nil
	}
	moved := *was
	moved.Profile, moved.ProfileDefinition = is.Profile, is.ProfileDefinition
	if is.Credentials.BasicAuth == nil {
		moved.Credentials.BasicAuth = nil // it was part of the old URL
	}
	for _, c := range p.keptCredentials(&moved) {
		if c.setting != "secret" || secret == "" {
			names = append(names, c.setting)
		}
	}
	if is.Transform != "" && p.Transform == nil {
		names = append(names, "transform")
	}
	if is.RequestTransform != "" && p.RequestTransform == nil {
		names = append(names, "request_transform")
	}
	if is.Credentials.SecondarySignature != nil && (p.SecondarySignature == nil || p.SecondarySignature.Secret == "") {
		names = append(names, "secondary_signature")
	}
	return names
}
