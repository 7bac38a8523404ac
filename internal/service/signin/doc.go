// Package signin opens the browser sessions of the console and the portal: with an API key, an
// identity provider or a portal link. Package access decides what a session may do.
package signin
