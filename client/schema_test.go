package client_test

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http/httptest"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
)

// schemasOf names the OpenAPI schemas of each request and response type. A type that is
// sent and received has several. The types of fields are compared through their parents.
var schemasOf = map[reflect.Type]string{
	reflect.TypeFor[client.Attempt]():            "AttemptView",
	reflect.TypeFor[client.AttemptDetail]():      "AttemptDetail",
	reflect.TypeFor[client.AuditEntry]():         "AuditView",
	reflect.TypeFor[client.BatchResult]():        "BatchResult",
	reflect.TypeFor[client.Cancellation]():       "CancelDeliveriesInput",
	reflect.TypeFor[client.CanceledDeliveries](): "CanceledDeliveries",
	reflect.TypeFor[client.Unsubscribed]():       "Unsubscribed",
	reflect.TypeFor[client.BulkReplay]():         "BulkReplayResult",
	reflect.TypeFor[client.CheckedURL]():         "CheckURLOutBody",
	reflect.TypeFor[client.ComparedEndpoint]():   "ComparedEndpoint",
	reflect.TypeFor[client.Comparison]():         "Comparison",
	reflect.TypeFor[client.ComparisonInput]():    "ComparisonInput",
	reflect.TypeFor[client.DeadLetter]():         "DeadLetterView",
	reflect.TypeFor[client.Delivery]():           "DeliveryView",
	reflect.TypeFor[client.DestinationSetup]():   "DestinationSetup",
	reflect.TypeFor[client.Erased]():             "EraseOutput",
	reflect.TypeFor[client.Erasure]():            "EraseInput",
	reflect.TypeFor[client.CanceledEvent]():      "CanceledEvent",
	reflect.TypeFor[client.Event]():              "EventInput EventView",
	reflect.TypeFor[client.EventType]():          "EventTypeView",
	reflect.TypeFor[client.EventTypeImport]():    "ImportEventTypesInput",
	reflect.TypeFor[client.EventTypePlan]():      "EventTypePlan",
	reflect.TypeFor[client.PlannedWebhook]():     "PlannedWebhook",
	reflect.TypeFor[client.WebhookExport]():      "WebhookExport",
	reflect.TypeFor[client.WebhookList]():        "ApplyWebhooksInput",
	reflect.TypeFor[client.HistoryEntry]():       "HistoryView",
	reflect.TypeFor[client.InboxState]():         "InboxView",
	reflect.TypeFor[client.Key]():                "KeyCreated",
	reflect.TypeFor[client.KeyInput]():           "KeyInput",
	reflect.TypeFor[client.Lane]():               "LaneView LaneOutBody",
	reflect.TypeFor[client.Source]():             "SourceView",
	reflect.TypeFor[client.SourcePreviewInput](): "SourcePreviewInput",
	reflect.TypeFor[client.SampleMessage]():      "SampleMessage",
	reflect.TypeFor[client.SourcePreview]():      "SourcePreview",
	reflect.TypeFor[client.PreviewedEvent]():     "PreviewedEvent",
	reflect.TypeFor[client.ReprocessResult]():    "ReprocessResult",
	reflect.TypeFor[client.RemainingRefusal]():   "RemainingRefusal",
	reflect.TypeFor[client.SourceRefusal]():      "SourceRefusalView",
	reflect.TypeFor[client.ServerProblem]():      "ServerProblem",
	reflect.TypeFor[client.Pause]():              "PauseView",
	reflect.TypeFor[client.Status]():             "Status",
	reflect.TypeFor[client.DeliverySummary]():    "DeliverySummary",
	reflect.TypeFor[client.Node]():               "NodeView",
	reflect.TypeFor[client.OffboardedTenant]():   "OffboardedTenant",
	reflect.TypeFor[client.Overview]():           "OverviewOutBody",
	reflect.TypeFor[client.Partner]():            "PartnerView",
	reflect.TypeFor[client.Pending]():            "PendingOutBody",
	reflect.TypeFor[client.PortalLink]():         "PortalLinkOutBody",
	reflect.TypeFor[client.PortalLinkInput]():    "PortalLinkInput",
	reflect.TypeFor[client.Preview]():            "PreviewResult",
	reflect.TypeFor[client.PreviewInput]():       "PreviewInput",
	reflect.TypeFor[client.Profile]():            "ProfileView",
	reflect.TypeFor[client.ProfileInput]():       "ProfileInput",
	reflect.TypeFor[client.WebhookPlan]():        "WebhookPlan",
	reflect.TypeFor[client.Problem]():            "Problem",
	reflect.TypeFor[client.PullPage]():           "PullView",
	reflect.TypeFor[client.RetryWait]():          "RetryWait",
	reflect.TypeFor[client.EventEndpoint]():      "EventEndpoint",
	reflect.TypeFor[client.Queued]():             "Queued",
	reflect.TypeFor[client.Receipt]():            "Receipt",
	reflect.TypeFor[client.ReplayInput]():        "ReplayInput",
	reflect.TypeFor[client.MCPCall]():            "MCPCall",
	reflect.TypeFor[client.ForwardedMCPCall]():   "ForwardedMCPCall",
	reflect.TypeFor[client.MCPResponse]():        "MCPResponse",
	reflect.TypeFor[client.Rotated]():            "SecretOutBody",
	reflect.TypeFor[client.Sentinel]():           "View",
	reflect.TypeFor[client.SentinelInput]():      "SentinelInput",
	reflect.TypeFor[client.SentinelPolled]():     "PolledOutBody",
	reflect.TypeFor[client.SentinelProvider]():   "SentinelProviderView",
	reflect.TypeFor[client.SentinelSpec]():       "SentinelInput",
	reflect.TypeFor[client.Session]():            "PullSessionView",
	reflect.TypeFor[client.Skipped]():            "SkippedView",
	reflect.TypeFor[client.StatsBucket]():        "StatsBucket",
	reflect.TypeFor[client.AttemptFeed]():        "AttemptFeed",
	reflect.TypeFor[client.DeliveryReport]():     "DeliveryReport",
	reflect.TypeFor[client.Usage]():              "UsageView",
	reflect.TypeFor[client.System]():             "SystemOutBody",
	reflect.TypeFor[client.Tenant]():             "TenantView",
	reflect.TypeFor[client.TenantInput]():        "TenantInput",
	reflect.TypeFor[client.TestEvent]():          "TestInput",
	reflect.TypeFor[client.WebhookCheck]():       "WebhookCheck",
	reflect.TypeFor[client.AddressCheck]():       "AddressCheck",
	reflect.TypeFor[client.TestResult]():         "TestResult",
	reflect.TypeFor[client.Webhook]():            "WebhookCreated",
	reflect.TypeFor[client.WebhookInput]():       "WebhookInput",
	reflect.TypeFor[client.WebhookPatch]():       "WebhookPatch",

	reflect.TypeFor[client.DiscardRefusalsInput]():  "DiscardRefusalsInput",
	reflect.TypeFor[client.DiscardRefusalsResult](): "DiscardRefusalsResult",

	reflect.TypeFor[client.WebhookImport]():       "ImportWebhooksInput",
	reflect.TypeFor[client.WebhookImportResult](): "WebhookImportResult",
}

type schema struct {
	Ref        string `json:"$ref"`
	Type       any    // a name or a list of names
	Items      *schema
	OneOf      []*schema
	Properties map[string]*schema
}

func (s *schema) allows(jsonType string) bool {
	if list, ok := s.Type.([]any); ok {
		return slices.Contains(list, any(jsonType))
	}
	return s.Type == nil || s.Type == jsonType
}

// comparison checks Go types against the schemas of one document. A Go type can stand for a
// request and a response schema, and two Go types can be forms of one schema. So a field
// needs a match in one of its counterparts, not in all of them.
type comparison struct {
	t        *testing.T
	schemas  map[string]*schema
	reached  map[string]bool    // Go types
	inSchema map[string]bool    // by Go type and field
	inClient map[*schema]bool   // by property
	names    map[*schema]string // of properties, for errors
}

// fields returns a struct's fields with those of its embedded structs.
func (c *comparison) fields(goType reflect.Type) (all []reflect.StructField) {
	c.reached[goType.Name()] = true
	for field := range goType.Fields() {
		if field.Anonymous {
			all = append(all, c.fields(field.Type)...)
		} else {
			all = append(all, field)
		}
	}
	return all
}

func (c *comparison) object(goType reflect.Type, s *schema) {
	for name, property := range s.Properties {
		c.names[property] = goType.Name() + "." + name
	}
	for _, field := range c.fields(goType) {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if key == "" || key == "-" {
			continue
		}
		name := goType.Name() + "." + key
		property, found := s.Properties[key]
		c.inSchema[name] = c.inSchema[name] || found
		if found {
			c.inClient[property] = true
			c.value(name, field.Type, property)
		}
	}
}

func (c *comparison) value(name string, goType reflect.Type, s *schema) {
	if s.Ref != "" {
		s = c.schemas[filepath.Base(s.Ref)]
	}
	for goType.Kind() == reflect.Pointer {
		goType = goType.Elem()
	}
	jsonType := jsonTypeOf(goType)
	for _, alternative := range s.OneOf {
		if alternative.allows(jsonType) {
			s = alternative
		}
	}
	switch {
	case jsonType == "":
	case !s.allows(jsonType):
		c.t.Errorf("%s is a JSON %s only in the client", name, jsonType)
	case jsonType == "array":
		c.value(name, goType.Elem(), s.Items)
	case jsonType == "object" && goType.Kind() == reflect.Struct:
		c.object(goType, s)
	}
}

// jsonTypeOf returns "" for a type that holds any JSON value.
func jsonTypeOf(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[json.RawMessage](), reflect.TypeFor[any]():
		return ""
	case reflect.TypeFor[time.Time](), reflect.TypeFor[[]byte]():
		return "string"
	}
	return map[reflect.Kind]string{
		reflect.String: "string", reflect.Bool: "boolean", reflect.Int: "integer", reflect.Int64: "integer",
		reflect.Float64: "number", reflect.Slice: "array", reflect.Map: "object", reflect.Struct: "object",
	}[t.Kind()]
}

// encodedTypes returns the package's exported structs that have JSON tags.
func encodedTypes(t *testing.T) (names []string) {
	for _, path := range must[[]string](t)(filepath.Glob("*.go")) {
		file := must[*ast.File](t)(parser.ParseFile(token.NewFileSet(), path, nil, 0))
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok || !spec.Name.IsExported() {
				continue
			}
			fields, ok := spec.Type.(*ast.StructType)
			if ok && slices.ContainsFunc(fields.Fields.List, func(f *ast.Field) bool { return f.Tag != nil }) {
				names = append(names, spec.Name.Name)
			}
		}
	}
	return names
}

func TestTypesMatchTheOpenAPIDocument(t *testing.T) {
	s, _ := start(t)
	w := httptest.NewRecorder()
	s.api.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/openapi.json", nil))
	var doc struct {
		Components struct{ Schemas map[string]*schema }
	}
	if err := json.Unmarshal(w.Body.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	c := comparison{t: t, schemas: doc.Components.Schemas, reached: map[string]bool{},
		inSchema: map[string]bool{}, inClient: map[*schema]bool{}, names: map[*schema]string{}}
	for goType, names := range schemasOf {
		for name := range strings.FieldsSeq(names) {
			if c.schemas[name] == nil {
				t.Fatalf("the document has no schema %s", name)
			}
			c.object(goType, c.schemas[name])
		}
	}
	for _, name := range encodedTypes(t) {
		if !c.reached[name] && name != "Line" { // Line is the output of PublishLines, not of the API
			t.Errorf("add %s to schemasOf", name)
		}
	}
	for name, found := range c.inSchema {
		if !found {
			t.Errorf("%s is not in the OpenAPI document", name)
		}
	}
	for property, name := range c.names {
		if !c.inClient[property] {
			t.Errorf("%s is missing in the client", name)
		}
	}
}
