package applyfile

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/core/text/markdown"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/typepage"
)

// Documents reads API descriptions, and compares their bodies with those that a server sends.
// It contacts the server only after it has parsed a document. The zero value compares nothing.
type Documents struct {
	// Err is the failure of a request to the server. It takes precedence over the errors of Read.
	Err error

	serverDefault func() (*client.DefaultProfile, error)
	fileDefault   *client.DefaultProfile // the profile that the file makes the default
	schemas       func() (map[string]json.RawMessage, error)
}

// NewDocuments returns a Documents for the server of api.
func NewDocuments(ctx context.Context, api *client.Client) *Documents {
	d := &Documents{}
	d.serverDefault = sync.OnceValues(func() (*client.DefaultProfile, error) {
		plan, err := api.ImportEventTypes(ctx, client.EventTypeImport{EventTypes: []client.ImportedEventType{}, DryRun: true})
		d.Err = err
		return plan.DefaultProfile, err
	})
	d.schemas = sync.OnceValues(func() (map[string]json.RawMessage, error) {
		types, err := api.EventTypes(ctx)
		d.Err = err
		schemas := map[string]json.RawMessage{}
		for _, t := range types {
			schemas[t.Name] = t.Schema
		}
		return schemas, err
	})
	return d
}

// expect takes the default profile from those that are about to be stored, if they have one.
func (d *Documents) expect(stored []client.NamedProfile) {
	for _, p := range stored {
		if p.Default != nil && *p.Default {
			d.fileDefault = &client.DefaultProfile{Name: p.Name, Envelope: string(cmp.Or(p.Envelope, surehook.EnvelopeStandard)), BodyTimestamp: p.BodyTimestamp}
		}
	}
}

// Read is apidoc.ReadPath, with a warning if receivers would not get the documented bodies.
func (d *Documents) Read(path string, options apidoc.Options) (*apidoc.Result, error) {
	var profile *client.DefaultProfile
	var server *apidoc.Server
	options.FromHTML = markdown.FromHTML
	options.Server = func() (_ *apidoc.Server, err error) {
		if d.serverDefault != nil {
			profile, err = d.serverDefault()
		}
		if profile == nil { // version 1.0 does not say
			return nil, err
		}
		profile = cmp.Or(d.fileDefault, profile)
		server = d.describe(profile)
		return server, nil
	}
	document, err := apidoc.ReadPath(path, options)
	if err != nil {
		return nil, err
	}
	if document.Disagreement == nil {
		return document, nil
	}
	describesData := options.DataPath != nil && document.Disagreement.DataPath == ""
	if !describesData {
		document.Warnings = append(document.Warnings, advice(path, document.Disagreement, profile.Name, &server.Sent))
	}
	return document, nil
}

func (d *Documents) describe(profile *client.DefaultProfile) *apidoc.Server {
	server := &apidoc.Server{Sent: envelope(surehook.Envelope(profile.Envelope), profile.BodyTimestamp), Schemas: d.schemas}
	for _, kind := range profiles.Envelopes {
		server.Envelopes = append(server.Envelopes, envelope(kind, nil))
	}
	return server
}

func envelope(kind surehook.Envelope, stamp *surehook.BodyTimestamp) apidoc.Envelope {
	body := typepage.BodyOf(kind, stamp)
	if body.Stamp != nil {
		body.Members = append(body.Members, *body.Stamp)
	}
	return apidoc.Envelope{Name: string(kind), Data: body.Data, Members: body.Members, EditsData: body.OmitsData || len(body.Added) > 0}
}
