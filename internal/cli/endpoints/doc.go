// Package endpoints has the endpoints command and its synonym webhooks, which create,
// change, test and inspect endpoints.
package endpoints
