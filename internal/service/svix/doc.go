// Package svix holds the use cases of the Svix API: applications, their endpoints and messages,
// versioned event types and background tasks. Package access authenticates Svix's tokens, because
// the portal accepts them too.
package svix
