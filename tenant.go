package surehook

import "time"

// Tenant is a customer of the platform; it may belong to one partner.
type Tenant struct {
	Key        int64
	ID         string
	Name       string
	Partner    string
	EventsDays int // how long its events are kept; 0: as everybody's
	CreatedAt  time.Time

	// Metadata is a pointer so that Tenant stays comparable. Saving nil keeps the
	// stored metadata, and an empty map removes it.
	Metadata *map[string]string
	// ContactEmails holds up to five addresses that a server tells about failing endpoints.
	// Saving nil keeps the stored ones, and an empty list removes them.
	ContactEmails *[]string
	// TextBytes replaces the engine's MaxTextBytes for the tenant's events, up to 64 KiB.
	// Saving nil keeps the stored limit, and 0 removes it.
	TextBytes *int
	// Quota replaces the server's default quota. Saving nil keeps the stored quota, an
	// empty Quota removes it, and any other replaces all of its limits.
	Quota *Quota
	// Suspended holds the tenant's deliveries, and makes a server refuse its credentials.
	// Saving nil keeps the stored status. An active tenant is read with nil.
	Suspended *bool

	// Only the Svix API sets these fields. PutTenant keeps their stored values.
	UID          string // a unique, changeable alias of ID
	ThrottleRate int    // stored for clients, and not enforced
	UpdatedAt    time.Time
}

// IsSuspended reports whether Suspended is set and true.
func (t *Tenant) IsSuspended() bool { return t.Suspended != nil && *t.Suspended }
