package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// tags lists the groups of operations in reading order. Generated clients name their
// modules after the tags, so a name never changes; x-displayName overrides it in /docs.
var tags = []*huma.Tag{
	{Name: "Events", Description: "Publish events and look up their deliveries."},
	{Name: "Webhooks", Description: "Manage the endpoints that receive events.", Extensions: map[string]any{"x-displayName": "Endpoints"}},
	{Name: "Deliveries", Description: "A delivery is one event sent to one endpoint, with all of its attempts."},
	{Name: "Replays", Description: "Send past events again."},
	{Name: "Dead letters", Description: "A dead letter is a delivery that failed permanently."},
	{Name: "Event types", Description: "Describe and validate events with the optional catalog."},
	{Name: "Tenants", Description: "A tenant is one of your customers."},
	{Name: "Portal", Description: "Let tenants manage and debug their own endpoints."},
	{Name: "Profiles", Description: "A custom profile reproduces the requests of another sender."},
	{Name: "Partners", Description: "A partner manages a group of tenants."},
	{Name: "API keys", Description: "Control access to this API."},
	{Name: "Pull", Description: "Fetch events from an inbox instead of receiving HTTP requests."},
	{Name: "Sentinels", Description: "A sentinel is a temporary subscription to a subject."},
	{Name: "Sources", Description: "A source is a broker subscription or an inbound webhook that the server takes events from."},
	{Name: "Overview", Description: "Monitor deliveries, queues and nodes.", Extensions: map[string]any{"x-displayName": "Monitoring"}},
	{Name: "Audit log", Description: "See who changed what."},
	{Name: "Pages", Description: "Health checks, metrics and documentation.", Extensions: map[string]any{"x-displayName": "Server"}},
}

const (
	exampleAttempt = `{"id":"dlv_01KG9YQ5G0V43BEGDXPA5717X2","event_id":"order-1042-paid","event_type":"order.paid",
		"webhook_id":"whk_01KG9YP8KP3WVBA45FJFZW1JH7","attempt":1,"status":"succeeded","http_status":200,"error":null,"message":null,
		"response":"ok","duration_ms":84,"phases":{"resolve_ms":2,"connect_ms":11,"tls_ms":24,"write_ms":1,"wait_ms":45,"read_ms":1},
		"next_attempt_at":null,"created_at":"2026-01-31T12:00:00.000Z"}`
	exampleDelivery = `{"event_id":"order-1042-paid","event_type":"order.paid","webhook_id":"whk_01KG9YP8KP3WVBA45FJFZW1JH7",
		"status":"pending","attempts":1,"next_attempt_at":"2026-01-31T12:00:30.000Z","last_error":"status_5xx","last_http_status":503,
		"last_attempt_at":"2026-01-31T12:00:00.000Z","waiting_reason":"scheduled"}`
	exampleProblem = `{"type":"/docs#unauthorized","title":"Unauthorized","status":401,"code":"unauthorized",
		"detail":"the API key is missing, unknown or revoked; send Authorization: Bearer KEY","request_id":"req_01KG9YQ5G08TEHZD8MNE6R5S39"}`
)

// describeOperation adds the examples to an operation.
func describeOperation(_ *huma.OpenAPI, o *huma.Operation) {
	setExample := func(media *huma.MediaType, example string) {
		if media != nil && example != "" {
			media.Example = json.RawMessage(example)
		}
	}
	route := routeOf(o)
	if o.RequestBody != nil {
		setExample(o.RequestBody.Content["application/json"], route.example)
	}
	for _, response := range o.Responses {
		setExample(response.Content["application/json"], route.exampleResponse)
		setExample(response.Content["application/problem+json"], exampleProblem)
	}
}

// schemaNames maps Go types to their published names, which generated clients use.
var schemaNames = map[string]string{
	"AckResult":            "AckedOutBody",
	"CheckURLInput":        "CheckURLInBody",
	"DeletedSentinel":      "SentinelGoneBody",
	"DiscardResult":        "DiscardOutBody",
	"EventTypeList":        "TypesOutBody",
	"ListSessionView":      "ListPullSessionView",
	"Overview":             "OverviewOutBody",
	"PendingCount":         "PendingOutBody",
	"PollResult":           "PolledOutBody",
	"PortalLink":           "PortalLinkOutBody",
	"RotatedSecret":        "SecretOutBody",
	"SentinelList":         "SentinelsOutBody",
	"SentinelProviderList": "ProvidersOutBody",
	"SessionView":          "PullSessionView",
	"Stats":                "StatsOutBody",
	"SystemStatus":         "SystemOutBody",
	"URLCheck":             "CheckURLOutBody",
	"WebhookQueue":         "LaneOutBody",
}

func schemaName(t reflect.Type, hint string) string {
	name := huma.DefaultSchemaNamer(t, hint)
	return cmp.Or(schemaNames[name], name)
}

// problemResponse documents the errors of an operation that huma does not run.
func (s *server) problemResponse() *huma.Response {
	problem := s.api.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[Problem](), true, "Problem")
	return &huma.Response{Description: "Error", Content: map[string]*huma.MediaType{"application/problem+json": {Schema: problem}}}
}

// jsonFirst is the content of a request body that has application/json. Many tools, such
// as @hey-api/openapi-ts and Swagger UI, use the first media type, and a map would be
// encoded with the CloudEvents types first.
type jsonFirst map[string]*huma.MediaType

// MarshalJSON implements json.Marshaler.
func (content jsonFirst) MarshalJSON() ([]byte, error) {
	const first = "application/json"
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(content)), func(media string) bool { return media == first })
	var members []string
	for _, media := range slices.Concat([]string{first}, others) {
		body, err := json.Marshal(content[media])
		if err != nil {
			return nil, fmt.Errorf("encoding the %s body: %w", media, err)
		}
		members = append(members, fmt.Sprintf("%q:%s", media, body))
	}
	return []byte("{" + strings.Join(members, ",") + "}"), nil
}

// describeDefaults moves the default of every field into its description, because
// openapi-typescript makes a field with a default required. huma still applies the
// defaults, which it reads from the struct tags.
func describeDefaults(schemas huma.Registry) {
	for _, schema := range schemas.Map() {
		describeDefault(schema)
	}
}

func describeDefault(s *huma.Schema) {
	if s == nil {
		return
	}
	if s.Default != nil {
		s.Description += fmt.Sprintf(" The default is %v.", s.Default)
		s.Default = nil
	}
	describeDefault(s.Items)
	for _, property := range s.Properties {
		describeDefault(property)
	}
}

var releaseNumber = regexp.MustCompile(`^v?(\d+\.\d+\.\d+)`)

// packageVersion returns the X.Y.Z of a server version, or 0.0.0 if it has none. Generators
// use the document's version for their package, and pip refuses one such as "dev".
func packageVersion(version string) string {
	if match := releaseNumber.FindStringSubmatch(version); match != nil {
		return match[1]
	}
	return "0.0.0"
}
