// Package service holds the use cases that all of Surehook's APIs share.
//
// A use case is a method of Service that takes a context, a Principal and a typed
// input. It enforces permissions, tenant scope, validation and rate limits, masks
// secrets and writes the audit log, so a transport only decodes and encodes. The struct
// tags of an input state its limits and defaults, for OpenAPI and for direct callers.
//
// Besides *surehook.Error, use cases return *PermissionError, *RateLimitError,
// *UnknownOutcomeError and *engine.CursorError.
package service
