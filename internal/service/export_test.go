package service

// AdmittedOperation returns the ID of the operation that c was last admitted to.
func AdmittedOperation(c *Principal) string { return c.admitted.ID }

// DisabledPrefix marks a disabled feature in a stored link.
const DisabledPrefix = disabledPrefix

// ValidPermission reports whether a key can have a permission.
var ValidPermission = permission

// SearchBytes is how much event data one page of a search reads.
const SearchBytes = searchBytes

// The steps of a creation and an update that tests check alone.
var (
	RestrictPatch = (*Principal).restrictPatch
	EnginePatch   = (*WebhookPatch).domain
	ViewWebhook   = (*Service).viewWebhook
	NewWebhook    = (*Service).newWebhook
)
