package source

import "github.com/surehook/surehook/internal/core/yamlfile"

// Webhook is the URL /inbound/NAME, to which a provider sends signed requests.
type Webhook struct {
	Provider string   // standard, stripe, github, shopify, slack, twilio or hmac
	Secrets  []Secret // the current one, and the previous one during a rotation
}

// webhookFields are the fields of a webhook source besides name, type and tenant.
var webhookFields = []string{"provider", "secret_env", "secret_file", "previous_secret_env", "previous_secret_file"}

func (r *reader) webhook(v yamlfile.Value, get fields) *Webhook {
	w := &Webhook{
		Provider: requiredChoice(v, get("provider"), "standard", "stripe", "github", "shopify", "slack", "twilio", "hmac"),
		Secrets:  []Secret{r.secret(v, get, "secret", true)},
	}
	if previous := r.secret(v, get, "previous_secret", false); previous != "" {
		w.Secrets = append(w.Secrets, previous)
	}
	return w
}
