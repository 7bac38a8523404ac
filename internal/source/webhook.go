package source

// Webhook is the URL /inbound/NAME, to which a provider sends signed requests.
type Webhook struct {
	Provider string   // standard, stripe, github, shopify, slack, twilio or hmac
	Secrets  []Secret // the current one, and the previous one during a rotation
}
