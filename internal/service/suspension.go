package service

// The statuses of a tenant.
const (
	statusActive    = "active"
	statusSuspended = "suspended"
)

// patchSuspended returns the value to save for a status, or nil if none is given.
func patchSuspended(status string) *bool {
	if status == "" {
		return nil
	}
	return new(status == statusSuspended)
}
