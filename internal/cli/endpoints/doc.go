// Package endpoints has the endpoints command, whose subcommands create,
// change, test and inspect endpoints.
package endpoints
