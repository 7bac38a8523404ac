package service

import "github.com/surehook/surehook"

// TenantQuota limits what is accepted for a tenant in one UTC day.
type TenantQuota struct {
	EventsPerDay     *int64 `json:"events_per_day,omitempty" nullable:"true" minimum:"0" maximum:"1000000000000000" doc:"The most events in a UTC day. 0 means no limit. If omitted, the server's default applies."`
	BytesPerDay      *int64 `json:"bytes_per_day,omitempty" nullable:"true" minimum:"0" maximum:"1000000000000000" doc:"The most bytes of event data in a UTC day. 0 means no limit. If omitted, the server's default applies."`
	DeliveriesPerDay *int64 `json:"deliveries_per_day,omitempty" nullable:"true" minimum:"0" maximum:"1000000000000000" doc:"The most deliveries in a UTC day. 0 means no limit. If omitted, the server's default applies."`
}

// patchQuota returns the quota to save: nil if it is absent, and an empty one for null.
func patchQuota(given Optional[TenantQuota]) *surehook.Quota {
	return (*surehook.Quota)(given.patch(TenantQuota{}))
}
