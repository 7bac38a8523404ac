package access

// AdmittedOperation returns the ID of the operation that c was last admitted to.
func AdmittedOperation(c *Principal) string { return c.admitted.ID }

// DisabledPrefix marks a disabled feature in a stored link.
const DisabledPrefix = disabledPrefix

// ValidPermission reports whether a key can have a permission.
var ValidPermission = validPermission
