package engine

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

// The fixed values of an example request.
const (
	exampleSecret    = "whsec_ExampleOnlyNotARealSecret0000000" //nolint:gosec // published in documentation
	exampleRawSecret = "example-only-not-a-real-secret"         //nolint:gosec // published in documentation
	exampleTenant    = "example"
	exampleULID      = "01kf0fz8e0examp1e000000000"
)

var exampleTime = time.Date(2026, time.January, 15, 9, 30, 0, 0, time.UTC)

// ExampleRequest returns the first attempt to deliver an event to a tenant's endpoint with
// the named profile, for documentation. The request has fixed IDs and times, and is signed
// with the fake secret that is also returned. data must be JSON. The store is not used.
func (e *Engine) ExampleRequest(profileName, eventType string, data []byte) (sent *surehook.SentRequest, secret string, err error) {
	p, ok := profile.ByName(profileName)
	if !ok {
		return nil, "", surehook.Invalid("profile", "is unknown")
	}
	signer, secret, err := exampleSigner(p)
	if err != nil {
		return nil, "", err
	}
	ep := &surehook.Endpoint{ID: "whk_" + exampleULID, Tenant: exampleTenant, Profile: p.Name, Envelope: surehook.EnvelopeStandard}
	ev := &surehook.Event{ID: "evt_" + exampleULID, Tenant: exampleTenant, Type: eventType, Data: data, OccurredAt: exampleTime, APIVersion: e.opt.APIVersion}
	attempt := surehook.Attempt{ID: "dlv_" + exampleULID, Number: 1, CreatedAt: exampleTime}
	sent = e.disp.PreviewRequest(ep, ev, attempt, nil)
	sent.Body = request.Body(ep, ev, &attempt)
	signature := signer.Sign(ev.ID, exampleTime.Unix(), sent.Body)
	for i, h := range sent.Headers {
		if h.Value == credential.Hidden { // this endpoint has nothing else to hide
			sent.Headers[i].Value = signature
		}
	}
	return sent, secret, nil
}

func exampleSigner(p profile.Profile) (signer *signing.Signer, secret string, err error) {
	if p.Scheme == profile.PurpleWolfHMAC {
		key, err := signing.RawSecret([]byte(exampleRawSecret))
		if err != nil {
			return nil, "", err
		}
		signer, err = signing.NewPurpleWolf(key)
		return signer, exampleRawSecret, err
	}
	key, err := signing.ParseSecret(exampleSecret)
	if err != nil {
		return nil, "", err
	}
	signer, err = signing.NewSigner(key)
	return signer, exampleSecret, err
}
