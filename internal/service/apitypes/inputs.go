package apitypes

// NoInput is the input of a use case that needs none.
type NoInput struct{}

// ByID names a resource by its ID.
type ByID struct {
	ID string `path:"id" doc:"The object's ID."`
}

// ByName names a resource by its name.
type ByName struct {
	Name string `path:"name" maxLength:"256" doc:"The event type's name. Encode a slash as %2F."`
}

// ByWebhook names an endpoint.
type ByWebhook struct {
	ID string `path:"id" doc:"The endpoint's ID."`
}

// ByEvent names an event.
type ByEvent struct {
	ID       string `path:"id" doc:"The event's ID."`
	TenantID string `query:"tenant_id" doc:"The event's tenant. Needed only if several tenants use the same event ID."`
}

// Idempotency is embedded in the input of a use case that is not otherwise safe to retry.
type Idempotency struct {
	IdempotencyKey string `header:"Idempotency-Key" maxLength:"255" doc:"Makes the request safe to retry. For 24 hours, a repeat returns the first response, including any secret, with the header Idempotency-Replayed."`
}
