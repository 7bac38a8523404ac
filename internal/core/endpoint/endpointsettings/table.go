// Package endpointsettings lists an endpoint's settings once. The audit log, declared
// endpoints, the access rules, and the copies between the engine's and the API's structs
// are derived from that table.
package endpointsettings

import "github.com/surehook/surehook"

// Data formats. A cluster uses a feature only after every node can read its format.
// Such a gate lasts for one release: the next one raises OldestFormat, and deletes it.
const (
	// OldestFormat is the format of the previous release. No older node may run beside this one.
	OldestFormat = 11

	FormatOperatorControls = 12 // the installation's pause, and canceled deliveries

	// NewestFormat is the newest format that this release reads.
	NewestFormat = FormatOperatorControls
)

// The portal features that settings belong to.
const (
	Transforms     = "transforms"
	Authentication = "authentication"
	Destinations   = "destinations"
	Formats        = "formats"
)

type endpoint = surehook.Endpoint

// Setting is a row of the table.
type Setting struct {
	name  string // in the API and the audit log; empty if a change is not reported
	label string // for people, if it differs from name
	// field returns a pointer to the setting's value.
	field func(*endpoint) any
	// goName is the name of that field. withGoNames sets it.
	goName string
	// undeclared is set if a declaration neither compares nor copies the setting.
	undeclared bool

	// feature is the portal feature that a caller needs to set or change the setting.
	feature string
	// redirects is set if a change can send more events, more of their data, or send them
	// elsewhere. The caller then needs the permissions of the endpoint's event types.
	redirects bool
	// concealed is set for a text that only callers who manage endpoints may read.
	concealed bool
	// nativeOnly is set if an import through the Svix API must report that it loses the setting.
	nativeOnly bool

	// shapesRequest is set if a non-zero value changes the form of requests, which pull
	// endpoints and some profiles do not allow.
	shapesRequest bool
	// excludes lists the settings that a non-zero value cannot be combined with.
	excludes []exclusion
}

type exclusion struct{ name, because string }

const signedByAWS = "requests are signed with AWS credentials"

// table is in the order in which the audit log reports changes.
var table = withGoNames([]Setting{
	{name: "url", label: "URL", field: func(e *endpoint) any { return &e.URL }, redirects: true},
	{name: "description", field: func(e *endpoint) any { return &e.Description }},
	{name: "event_types", label: "event types", field: func(e *endpoint) any { return &e.EventTypes }, redirects: true},
	{name: "subjects", field: func(e *endpoint) any { return &e.Subjects }, redirects: true},
	{name: "identity_ids", label: "identities", field: func(e *endpoint) any { return &e.Identities }, redirects: true},
	{name: "profile", field: func(e *endpoint) any { return &e.Profile }, redirects: true},
	{name: "envelope", field: func(e *endpoint) any { return &e.Envelope }, feature: Formats, redirects: true},
	{name: "signature", field: func(e *endpoint) any { return &e.Signature }, feature: Formats},
	{name: "headers", field: func(e *endpoint) any { return &e.Headers }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Waits }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Attempts }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Timeout }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Rate }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Concurrency }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.MaxWait }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.InitialConcurrency }},
	{name: "ordering", field: func(e *endpoint) any { return &e.Ordered }},
	{name: "secret", field: func(e *endpoint) any { return &e.Secrets.Current }, undeclared: true},
	{name: "enabled", field: func(e *endpoint) any { return &e.Enabled }},
	{field: func(e *endpoint) any { return &e.DisabledReason }},
	{name: "paused", field: func(e *endpoint) any { return &e.Limits.Paused }},
	{name: "uid", field: func(e *endpoint) any { return &e.UID }, undeclared: true},
	{
		name: "filter", field: func(e *endpoint) any { return &e.Filter },
		feature: Transforms, redirects: true, nativeOnly: true,
	},
	{
		name: "transform", field: func(e *endpoint) any { return &e.Transform },
		feature: Transforms, redirects: true, concealed: true, nativeOnly: true,
	},
	{
		name: "request_transform", label: "request transform", field: func(e *endpoint) any { return &e.RequestTransform },
		feature: Transforms, redirects: true, concealed: true, nativeOnly: true, shapesRequest: true,
		excludes: []exclusion{{"batch", "the events of a batch share one request"}, {"destination", "the service determines the request"}},
	},
	{
		name: "success_statuses", label: "success statuses", field: func(e *endpoint) any { return &e.SuccessStatuses },
		nativeOnly: true, excludes: []exclusion{{"destination", "the service determines what is a success"}},
	},
	{
		name: "method", field: func(e *endpoint) any { return &e.Method }, nativeOnly: true, shapesRequest: true,
		excludes: []exclusion{{"destination", "the service determines the method"}},
		feature:  Formats,
	},
	{
		name: "batch", field: func(e *endpoint) any { return &e.Batch }, nativeOnly: true, shapesRequest: true,
		excludes: []exclusion{{"destination", "each event becomes a message or an object of its own"}},
		feature:  Formats,
	},
	{name: "metadata", field: func(e *endpoint) any { return &e.Metadata }},
	{
		name: "oauth2", label: "OAuth 2.0", field: func(e *endpoint) any { return &e.Credentials.OAuth2 },
		feature: Authentication, excludes: []exclusion{{"destination", signedByAWS}},
	},
	{
		name: "basic_auth", label: "basic authentication", field: func(e *endpoint) any { return &e.Credentials.BasicAuth },
		feature: Authentication, excludes: []exclusion{{"destination", signedByAWS}},
	},
	{
		name: "tls", label: "TLS", field: func(e *endpoint) any { return &e.Credentials.TLS },
		feature: Authentication,
	},
	{
		name: "secondary_signature", label: "secondary signature", field: func(e *endpoint) any { return &e.Credentials.SecondarySignature },
		feature: Authentication, excludes: []exclusion{{"destination", "messages carry only the standard signature"}},
	},
	{
		name: "destination", field: func(e *endpoint) any { return &e.Credentials.Destination },
		feature: Destinations, redirects: true, shapesRequest: true,
	},
})
