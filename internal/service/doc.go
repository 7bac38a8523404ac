// Package service connects the use cases that all of Surehook's interfaces share. Each subject
// has a package below this one, and [Parts] lists them.
//
// A use case is a method of a subject's Service that takes a context, an access.Principal and a
// typed input. It enforces permissions, tenant scope, validation and rate limits through package
// access, masks secrets and writes the audit log, so an interface only decodes and encodes. The
// struct tags of an input state its limits and defaults, for OpenAPI and for direct callers.
//
// Code that one subject shares with another is never a method that an interface can reach. It
// is a function that takes the engine, the store or the access.Policy, which interfaces may not use.
//
// Besides *surehook.Error, use cases return *access.PermissionError, *access.RateLimitError,
// *publish.UnknownOutcomeError and *engine.CursorError.
package service
