package engine

import (
	"cmp"
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// importer validates and stores one batch of endpoints that come from another sender. Like
// Declare, it trusts their URLs: it resolves no names, and a new URL needs no test. Only the
// server uses it, through package engineparts.
type importer struct {
	editor editor
	store  storage.EndpointBatches
}

// importers returns a function that starts a batch. An importer is not safe for concurrent use.
func importers(ed *editor, store storage.EndpointBatches) func() *importer {
	return func() *importer {
		im := &importer{editor: *ed, store: store}
		im.editor.skipDNS = true
		im.editor.profiles.Store = &profileMemo{store: ed.profiles.Store, read: map[string]profileRead{}}
		return im
	}
}

// profileMemo reads each profile once. The store refuses the batch if one changes meanwhile.
type profileMemo struct {
	store profiles.Store
	read  map[string]profileRead // by name; the default has the empty name
}

type profileRead struct {
	profile *surehook.CustomProfile
	err     error
}

func (m *profileMemo) DefaultProfile(ctx context.Context) (*surehook.CustomProfile, error) {
	return m.Profile(ctx, "")
}

func (m *profileMemo) Profile(ctx context.Context, name string) (*surehook.CustomProfile, error) {
	r, known := m.read[name]
	switch {
	case known:
	case name == "":
		r.profile, r.err = m.store.DefaultProfile(ctx)
	default:
		r.profile, r.err = m.store.Profile(ctx, name)
	}
	m.read[name] = r
	return r.profile, r.err
}

// PlanCreation validates a new endpoint, except for its scope's limit, and gives it its secrets.
func (im *importer) PlanCreation(ctx context.Context, w Webhook, previous engineparts.PreviousSecret, by Actor) (*storage.NewEndpoint, error) {
	ed := &im.editor
	ep, err := ed.draft(ctx, ed.newID("whk"), w)
	if err != nil {
		return nil, err
	}
	if err := ed.prepare(ctx, ep, w); err != nil {
		return nil, err
	}
	if _, err := ed.setFirstSecret(ep, w.Secret); err != nil {
		return nil, err
	}
	if err := ed.secrets.SetPrevious(ep, previous.Secret, previous.Until); err != nil {
		return nil, err
	}
	return &storage.NewEndpoint{Endpoint: ep, Limit: ed.endpointLimit(ep), Audit: ed.audit(by, "webhook.create", ep.ID, ep.Tenant, "")}, nil
}

// PlanUpdate validates a patch and the rest of its row.
func (im *importer) PlanUpdate(ctx context.Context, stored *surehook.Endpoint, p Patch, row engineparts.ImportedRow, by Actor) (*engineparts.ImportPlan, error) {
	if row.Sync {
		if err := im.resetEmpty(stored, &p, row.Empty); err != nil {
			return nil, err
		}
	}
	checked, err := im.editor.checkPatch(ctx, stored, p)
	if err != nil {
		return nil, err
	}
	change := func(ep *surehook.Endpoint) error {
		if ep.Version != stored.Version { // the plan may have missed a rotation or a new credential
			return surehook.Errorf(surehook.Conflict, "the endpoint was changed meanwhile; try again")
		}
		return im.change(ep, *checked, row)
	}
	u := &storage.EndpointUpdate{
		Key:      stored.Key,
		Change:   change,
		Reorders: p.Ordered != nil,
		Limit:    im.editor.endpointLimit,
		Audit:    im.editor.audit(by, "webhook.update", stored.ID, stored.Tenant, ""),
		Result:   new(*stored),
	}
	if err := u.Change(u.Result); err != nil {
		return nil, err
	}
	return im.describe(stored, u, &checked.Patch, row), nil
}

// resetEmpty adds the defaults of the empty settings to a patch. The URL, the event types, the
// profile, the secret and the state have no safe default, and stay.
func (im *importer) resetEmpty(ep *surehook.Endpoint, p *Patch, empty []string) error {
	defaults, err := im.editor.PatchTo(ep, Webhook{Pull: ep.Pulled(), Signature: ep.Signature, Urgency: ep.Urgency})
	if err != nil {
		return err
	}
	defaults.EventTypes = nil
	endpointsettings.Fill(p, &defaults, empty)
	if slices.Contains(empty, "limits") {
		p.Limits = cmp.Or(p.Limits, defaults.Limits)
	}
	return nil
}

// endsOverlap reports whether a row says that its secret is the only one.
func endsOverlap(row engineparts.ImportedRow) bool {
	onlySecret := row.Secret != "" && row.Previous.Secret == ""
	return row.Sync && onlySecret && slices.Contains(row.Empty, endpoint.PreviousSecret)
}

// change applies a patch and a row's secrets. The endpoint keeps its state and its
// count of failures, unless the patch enables or disables it.
func (im *importer) change(ep *surehook.Endpoint, p checkedPatch, row engineparts.ImportedRow) error {
	was := *ep
	if endsOverlap(row) && im.editor.secrets.HasOverlap(ep) {
		endpoint.EndOverlap(ep)
	}
	wasUntested := endpointstate.Of(ep).Has(endpointstate.Untested)
	p.KeepHold = true
	p.MayFollow = endpointsettings.Names() // the plan names them, and the caller decides
	if ep.Enabled && p.Enabled != nil && *p.Enabled {
		p.Enabled = nil
	}
	if p.URL != nil && !requiresTest(ep) {
		if err := p.guardCredentials(ep); err != nil {
			return err
		}
		ep.URL = *p.URL
		p.URL = nil
	}
	if p.Profile != nil && im.isNewSecret(ep, row.Secret) { // the old secret need not suit the new profile
		ep.Profile = *p.Profile
		ep.ProfileDefinition = p.definition
	}
	if err := im.editor.applyPatch(ep, &p); err != nil {
		return err
	}
	if !wasUntested && endpointstate.Of(ep).Has(endpointstate.Untested) {
		return surehook.Errorf(surehook.Conflict, "this change would disable the endpoint until a test passes; make it with endpoints update")
	}
	if err := im.replaceSecret(ep, &was, row); err != nil {
		return err
	}
	return im.editor.secrets.SetPrevious(ep, row.Previous.Secret, row.Previous.Until)
}

// requiresTest reports whether even a trusted URL must pass a test before it gets events.
func requiresTest(ep *surehook.Endpoint) bool {
	moved := endpointstate.Decide(endpointstate.Facts{DisabledReason: surehook.ReasonURLChanged, Profile: ep.Profile})
	return moved.NeedsTest || ep.Credentials.Destination != nil
}

func (im *importer) isNewSecret(ep *surehook.Endpoint, secret string) bool {
	if secret == "" {
		return false
	}
	raw, _, err := im.editor.secrets.Parse(new(*ep), secret)
	return err != nil || !im.editor.secrets.IsCurrent(ep, raw)
}

// replaceSecret leaves a rotation's overlap alone if the secret is already the current one. A new
// secret overlaps with the old one, unless the row copies all secrets of another sender.
func (im *importer) replaceSecret(ep, was *surehook.Endpoint, row engineparts.ImportedRow) error {
	if row.Secret == "" {
		return nil
	}
	if ep.Pulled() {
		return surehook.Invalid("secret", "must be omitted: pulled events are not signed")
	}
	secrets := im.editor.secrets
	raw, _, err := secrets.Parse(ep, row.Secret)
	switch {
	case err != nil || secrets.IsCurrent(ep, raw):
		return err
	case row.Sync || row.Previous.Secret != "":
		return secrets.Set(ep, raw)
	}
	return secrets.Replace(ep, was, row.Secret)
}

// Save stores planned changes, and sets Err in those that the store refuses.
func (im *importer) Save(ctx context.Context, creates []*storage.NewEndpoint, updates []*storage.EndpointUpdate) error {
	return im.editor.writer.SaveBatch(ctx, im.store, creates, updates)
}
