// Package endpointsettings lists an endpoint's settings once. The audit log, declared
// endpoints, the access rules, the copies between the engine's and the API's structs, and
// the guard against nodes that would ignore a setting are derived from that table.
package endpointsettings

import (
	"net/http"
	"slices"

	"github.com/surehook/surehook"
)

// Data formats. A cluster stores a setting only after every node can read its format.
const (
	FormatReceiverSettings = 1
	FormatProviderOptions  = 2
	FormatDeliveryOptions  = 3 // batches, methods, body formats and scheduled events
	FormatDestinations     = 4
	FormatTenantSuspension = 5
	FormatRequestTransform = 6  // and the method DELETE
	FormatCustomProfiles   = 7  // needed to store a profile, and so before any endpoint has one; also limits.initial_concurrency
	FormatCompressedEvents = 8  // adopted as soon as no older node is left
	FormatNodeRegistry     = 9  // never adopted; it shows that a node registers its settings
	FormatSubscriptions    = 10 // of MCP Events
	FormatAddressing       = 11 // events with webhook_ids; profiles with key, {path} or {delivery_id}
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
	// format is the data format that a non-zero value needs, if any.
	format int
	// values lists particular values that need a format.
	values []guardedValue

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

type guardedValue struct {
	name   string // completes "… cannot be used"
	format int
	used   func(*endpoint) bool
}

// table is in the order in which the audit log reports changes.
var table = withGoNames([]Setting{
	{name: "url", label: "URL", field: func(e *endpoint) any { return &e.URL }, redirects: true},
	{name: "description", field: func(e *endpoint) any { return &e.Description }},
	{
		name: "event_types", label: "event types", field: func(e *endpoint) any { return &e.EventTypes }, redirects: true,
		values: []guardedValue{{"operational events", FormatReceiverSettings, hasOperationalTypes}},
	},
	{name: "subjects", field: func(e *endpoint) any { return &e.Subjects }, redirects: true},
	{name: "identity_ids", label: "identities", field: func(e *endpoint) any { return &e.Identities }, redirects: true},
	{
		name: "profile", field: func(e *endpoint) any { return &e.Profile }, redirects: true,
		values: []guardedValue{{"the svix profile", FormatReceiverSettings, hasSvixProfile}},
	},
	{name: "envelope", field: func(e *endpoint) any { return &e.Envelope }, feature: Formats, redirects: true},
	{name: "signature", field: func(e *endpoint) any { return &e.Signature }, feature: Formats},
	{name: "headers", field: func(e *endpoint) any { return &e.Headers }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Waits }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Attempts }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Timeout }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Rate }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.Concurrency }},
	{name: "limits", field: func(e *endpoint) any { return &e.Limits.MaxWait }},
	{
		name: "limits", field: func(e *endpoint) any { return &e.Limits.InitialConcurrency },
		// An older node's edit would drop it.
		values: []guardedValue{{"limits.initial_concurrency", FormatCustomProfiles, hasInitialConcurrency}},
	},
	{name: "ordering", field: func(e *endpoint) any { return &e.Ordered }},
	{name: "secret", field: func(e *endpoint) any { return &e.Secrets.Current }, undeclared: true},
	{name: "enabled", field: func(e *endpoint) any { return &e.Enabled }},
	{field: func(e *endpoint) any { return &e.DisabledReason }},
	{name: "paused", field: func(e *endpoint) any { return &e.Limits.Paused }},
	{name: "uid", field: func(e *endpoint) any { return &e.UID }, undeclared: true},
	{
		name: "filter", field: func(e *endpoint) any { return &e.Filter }, format: FormatReceiverSettings,
		feature: Transforms, redirects: true, nativeOnly: true,
	},
	{
		name: "transform", field: func(e *endpoint) any { return &e.Transform }, format: FormatReceiverSettings,
		feature: Transforms, redirects: true, concealed: true, nativeOnly: true,
	},
	{
		name: "request_transform", label: "request transform", field: func(e *endpoint) any { return &e.RequestTransform }, format: FormatRequestTransform,
		feature: Transforms, redirects: true, concealed: true, nativeOnly: true, shapesRequest: true,
		excludes: []exclusion{{"batch", "the events of a batch share one request"}, {"destination", "the service determines the request"}},
	},
	{
		name: "success_statuses", label: "success statuses", field: func(e *endpoint) any { return &e.SuccessStatuses }, format: FormatReceiverSettings,
		nativeOnly: true, excludes: []exclusion{{"destination", "the service determines what is a success"}},
	},
	{
		name: "method", field: func(e *endpoint) any { return &e.Method }, format: FormatDeliveryOptions, nativeOnly: true, shapesRequest: true,
		values:   []guardedValue{{"the method DELETE", FormatRequestTransform, sendsDelete}},
		excludes: []exclusion{{"destination", "the service determines the method"}},
		feature:  Formats,
	},
	{
		name: "batch", field: func(e *endpoint) any { return &e.Batch }, format: FormatDeliveryOptions, nativeOnly: true, shapesRequest: true,
		excludes: []exclusion{{"destination", "each event becomes a message or an object of its own"}},
		feature:  Formats,
	},
	{name: "metadata", field: func(e *endpoint) any { return &e.Metadata }},
	{
		name: "oauth2", label: "OAuth 2.0", field: func(e *endpoint) any { return &e.Credentials.OAuth2 }, format: FormatReceiverSettings,
		values:  []guardedValue{{"oauth2.resource", FormatProviderOptions, hasOAuthResource}},
		feature: Authentication, excludes: []exclusion{{"destination", signedByAWS}},
	},
	{
		name: "basic_auth", label: "basic authentication", field: func(e *endpoint) any { return &e.Credentials.BasicAuth }, format: FormatReceiverSettings,
		feature: Authentication, excludes: []exclusion{{"destination", signedByAWS}},
	},
	{
		name: "tls", label: "TLS", field: func(e *endpoint) any { return &e.Credentials.TLS }, format: FormatReceiverSettings,
		values:  []guardedValue{{"tls.max_version", FormatProviderOptions, limitsTLSVersion}},
		feature: Authentication,
	},
	{
		name: "secondary_signature", label: "secondary signature", field: func(e *endpoint) any { return &e.Credentials.SecondarySignature }, format: FormatReceiverSettings,
		values:  []guardedValue{{"secondary_signature.content or timestamp_header", FormatDeliveryOptions, hasSignatureContent}},
		feature: Authentication, excludes: []exclusion{{"destination", "messages carry only the standard signature"}},
	},
	{
		name: "destination", field: func(e *endpoint) any { return &e.Credentials.Destination }, format: FormatDestinations,
		// A new type needs a new format, because older nodes would hold its deliveries.
		values: []guardedValue{
			destinationType(surehook.DestinationSQS, FormatDestinations),
			destinationType(surehook.DestinationS3, FormatDestinations),
			destinationType(surehook.DestinationEventBridge, FormatDestinations),
		},
		feature: Destinations, redirects: true, shapesRequest: true,
	},
})

func destinationType(t surehook.DestinationType, format int) guardedValue {
	used := func(e *endpoint) bool { return e.Credentials.Destination != nil && e.Credentials.Destination.Type == t }
	return guardedValue{"the destination type " + string(t), format, used}
}

func hasOperationalTypes(e *endpoint) bool {
	return slices.ContainsFunc(e.EventTypes, surehook.IsOperational)
}

func hasSvixProfile(e *endpoint) bool { return e.Profile == "svix" }

func hasInitialConcurrency(e *endpoint) bool { return e.Limits.InitialConcurrency != 0 }

func sendsDelete(e *endpoint) bool { return e.Method == http.MethodDelete }

func hasOAuthResource(e *endpoint) bool {
	return e.Credentials.OAuth2 != nil && e.Credentials.OAuth2.Resource != ""
}

func limitsTLSVersion(e *endpoint) bool {
	return e.Credentials.TLS != nil && e.Credentials.TLS.MaxVersion == "1.2"
}

func hasSignatureContent(e *endpoint) bool {
	s := e.Credentials.SecondarySignature
	return s != nil && (s.Content != "" || s.TimestampHeader != "")
}
