package console

import (
	"net/http"

	"github.com/surehook/surehook/profile"
)

// SecretReadable reports that the endpoint's profile lets its secret be read back.
func (e endpoint) SecretReadable() bool { return e.Profile == profile.Svix.Name }

// RetriesGone reports that the endpoint's profile treats 410 as an ordinary failure.
func (e endpoint) RetriesGone() bool {
	p, _ := profile.ByName(e.Profile)
	return p.RetryGone
}

// revealSecret shows the current secret in its own response, like rotate.
func (v *visit) revealSecret() error {
	out, err := call(v, v.svc.RevealSecret, v.byWebhook())
	if refused, ok := invalidInput(err); ok {
		return v.showEndpoint(refused.Status, endpointPage{Problem: "The secret cannot be revealed: " + refused.Detail})
	}
	if err != nil {
		return err
	}
	return v.showEndpoint(http.StatusOK, endpointPage{Secret: out.Secret})
}
