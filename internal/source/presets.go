package source

import (
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/signing"
)

// preset is a provider that consists of settings of the provider hmac and a handshake.
type preset struct {
	hmac      HMAC
	labels    Labels
	handshake Handshake
}

var presets = map[string]preset{
	"zoom": {
		hmac: HMAC{
			Signature: surehook.ProfileSignature{Header: "X-Zm-Signature", Content: "v0:{timestamp}:{body}", Value: "v0={signature}"},
			Headers:   map[string]string{"X-Zm-Request-Timestamp": "{timestamp}"},
			Tolerance: signing.Tolerance,
		},
		labels: Labels{TypeField: "event", UniqueBody: true}, // it has event_ts
		handshake: Handshake{
			Method:    http.MethodPost,
			Signed:    true,
			When:      map[Location]string{{InBody, "event"}: "endpoint.url_validation"},
			Challenge: Location{InBody, "payload.plainToken"},
			EchoField: "plainToken",
			HMACField: "encryptedToken",
		},
	},
	"meta": {
		hmac:   HMAC{Signature: surehook.ProfileSignature{Header: "X-Hub-Signature-256", Value: "sha256={signature}"}},
		labels: Labels{TypeField: "object", UniqueBody: true}, // its entries have times or message IDs
		handshake: Handshake{
			Method:    http.MethodGet,
			When:      map[Location]string{{InQuery, "hub.mode"}: "subscribe"},
			Challenge: Location{InQuery, "hub.challenge"},
			TokenIn:   Location{InQuery, "hub.verify_token"},
		},
	},
	// Dropbox's body only lists the accounts that changed, so equal bodies are distinct events.
	"dropbox": {
		hmac:      HMAC{Signature: surehook.ProfileSignature{Header: "X-Dropbox-Signature"}},
		handshake: Handshake{Method: http.MethodGet, Challenge: Location{InQuery, "challenge"}},
	},
}
