// Package apikeys creates, lists and revokes API keys. Package access authenticates with them.
package apikeys
