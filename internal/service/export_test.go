package service

// The steps of a creation and an update that tests check alone.
var (
	RestrictPatch = restrictPatch
	EnginePatch   = (*WebhookPatch).domain
	ViewWebhook   = (*Service).viewWebhook
	NewWebhook    = (*Service).newWebhook
)
