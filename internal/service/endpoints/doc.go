// Package endpoints creates, changes, lists and tests endpoints, and manages their secrets. The API
// and the types here call an endpoint a webhook.
package endpoints
