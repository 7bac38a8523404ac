// Package integrate tests what an application uses: the built packages of sdk, Go's client,
// clients generated from /openapi.json, and docs/integrate.md with its example applications.
package integrate
