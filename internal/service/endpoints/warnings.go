package endpoints

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// envelopeWarnings reports that an endpoint's profile replaces the envelope that a request chose.
func envelopeWarnings(chosen string, ep *surehook.Endpoint) []string {
	sent := string(engine.Envelope(ep))
	if chosen == "" || chosen == sent {
		return nil
	}
	return []string{"The profile " + ep.Profile + " replaces the " + chosen + " envelope, so this endpoint receives the " + sent +
		" envelope. To send " + chosen + ", choose another profile."}
}

// signatureWarnings reports that the usual packages cannot verify the signature that a request chose.
func signatureWarnings(chosen string) []string {
	if chosen != "v1a" {
		return nil
	}
	return []string{"The standardwebhooks and svix packages for Python and JavaScript cannot verify Ed25519 (v1a) signatures. " +
		"The receiver must verify them with an Ed25519 library."}
}
