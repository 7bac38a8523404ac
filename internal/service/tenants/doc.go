// Package tenants manages tenants and partners: their records, suspension and offboarding, their
// usage, and the erasure of their events.
package tenants
