package endpoints

import "github.com/surehook/surehook/internal/service/access"

// The steps of a creation and an update that tests check alone.
var (
	RestrictPatch = restrictPatch
	EnginePatch   = (*WebhookPatch).domain
	ViewWebhook   = (*Service).viewWebhook
)

// PolicyOf returns the rules that NewWebhook asks.
func PolicyOf(s *Service) *access.Policy { return s.policy }
