// Package pull serves receivers that fetch their events instead of getting requests: the inboxes
// of pull endpoints and of sessions, by page, long poll or stream.
package pull
