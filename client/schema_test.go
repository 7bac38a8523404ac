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
	reflect.TypeFor[client.BulkReplay]():         "BulkReplayResult",
	reflect.TypeFor[client.CheckedURL]():         "CheckURLOutBody",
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
	reflect.TypeFor[client.Node]():               "NodeView",
	reflect.TypeFor[client.OffboardedTenant]():   "OffboardedTenant",
	reflect.TypeFor[client.Overview]():           "OverviewOutBody",
	reflect.TypeFor[client.Partner]():            "PartnerView",
	reflect.TypeFor[client.Pending]():            "PendingOutBody",
	reflect.TypeFor[client.PortalLink]():         "PortalLinkOutBody",
	reflect.TypeFor[client.PortalLinkInput]():    "PortalLinkInput",
	reflect.TypeFor[client.Preview]():            "PreviewResult",
	reflect.TypeFor[client.PreviewInput]():       "PreviewInput",
	reflect.TypeFor[client.Problem]():            "Problem",
	reflect.TypeFor[client.PullPage]():           "PullView",
	reflect.TypeFor[client.Queued]():             "Queued",
	reflect.TypeFor[client.Receipt]():            "Receipt",
	reflect.TypeFor[client.ReplayInput]():        "ReplayInput",
	reflect.TypeFor[client.Rotated]():            "SecretOutBody",
	reflect.TypeFor[client.Sentinel]():           "View",
	reflect.TypeFor[client.SentinelInput]():      "SentinelInput",
	reflect.TypeFor[client.SentinelPolled]():     "PolledOutBody",
	reflect.TypeFor[client.SentinelProvider]():   "SentinelProviderView",
	reflect.TypeFor[client.SentinelSpec]():       "SentinelInput",
	reflect.TypeFor[client.Session]():            "PullSessionView",
	reflect.TypeFor[client.Skipped]():            "SkippedView",
	reflect.TypeFor[client.StatsBucket]():        "StatsBucket",
	reflect.TypeFor[client.Usage]():              "UsageView",
	reflect.TypeFor[client.System]():             "SystemOutBody",
	reflect.TypeFor[client.Tenant]():             "TenantView",
	reflect.TypeFor[client.TenantInput]():        "TenantInput",
	reflect.TypeFor[client.TestEvent]():          "TestInput",
	reflect.TypeFor[client.TestResult]():         "TestResult",
	reflect.TypeFor[client.Webhook]():            "WebhookCreated",
	reflect.TypeFor[client.WebhookInput]():       "WebhookInput",
	reflect.TypeFor[client.WebhookPatch]():       "WebhookPatch",
}

// differences gives the reason for each field that only one side has.
// A field is named by the Go type that declares it, or lacks it.
var differences = map[string]string{
	"Attempt.phases":          notRead,
	"AttemptDetail.phases":    notRead,
	"TestResult.phases":       notRead,
	"Details.reason":          notRead,
	"Event.alias":             notRead,
	"Event.cloudevent":        notRead,
	"Event.tags":              notRead,
	"Event.uid":               notRead,
	"Webhook.last_success_at": notRead,
	"Event.data_unavailable":  "only portal sessions get it",
	"BulkReplay.next_cursor":  "the client follows the cursor",
	"Problem.title":           "follows from the status",
	"Problem.type":            "follows from the code",
	"Skipped.replay":          "describes a call of Replay",

	"Destination.access_key_id":     onlySent,
	"Destination.secret_access_key": onlySent,
	"OAuth2.client_secret":          onlySent,
	"SecondarySignature.secret":     onlySent,
	"SentinelTarget.secret":         onlySent,
	"SentinelTarget.hasSecret":      "only received",
	"SentinelTarget.secretRedacted": "only received",
	"SentinelTarget.routineId":      "the server refuses routine targets",
	"SentinelInput.match":           fullForm,
	"SentinelInput.target":          fullForm,
	"SentinelSpec.prUrl":            shortForm,
	"SentinelSpec.sessionId":        shortForm,
	"SentinelSpec.subject":          shortForm,
	"SentinelSpec.types":            shortForm,
	"SentinelSpec.urgency":          shortForm,
	"SentinelInput.tenant_id":       ownTenant,
	"SentinelSpec.tenant_id":        ownTenant,
}

const (
	notRead   = "the client does not expose it"
	onlySent  = "only sent"
	fullForm  = "SentinelSpec has it"
	shortForm = "SentinelInput has it"
	ownTenant = "the client creates sentinels in its key's scope"
)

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

// comparison checks Go types against the schemas of one document.
type comparison struct {
	t       *testing.T
	schemas map[string]*schema
	reached map[string]bool // Go types
	excused map[string]bool // keys of differences
}

func (c *comparison) differ(field, problem string) {
	c.excused[field] = true
	if differences[field] == "" {
		c.t.Errorf("%s %s", field, problem)
	}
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

func (c *comparison) object(goType reflect.Type, schemas ...*schema) {
	name := goType.Name()
	properties := map[string]*schema{}
	for _, s := range schemas {
		for property, value := range s.Properties {
			properties[property] = value
		}
	}
	for _, field := range c.fields(goType) {
		property, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if property == "" || property == "-" {
			continue
		}
		if properties[property] == nil {
			c.differ(name+"."+property, "is not in the OpenAPI document")
			continue
		}
		c.value(name+"."+property, field.Type, properties[property])
		delete(properties, property)
	}
	for property := range properties {
		c.differ(name+"."+property, "is missing in the client")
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
		c.differ(name, "is a JSON "+jsonType+" only in the client")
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
	c := comparison{t: t, schemas: doc.Components.Schemas, reached: map[string]bool{}, excused: map[string]bool{}}
	for goType, names := range schemasOf {
		var schemas []*schema
		for name := range strings.FieldsSeq(names) {
			if c.schemas[name] == nil {
				t.Fatalf("the document has no schema %s", name)
			}
			schemas = append(schemas, c.schemas[name])
		}
		c.object(goType, schemas...)
	}
	for _, name := range encodedTypes(t) {
		if !c.reached[name] && name != "Line" { // Line is the output of PublishLines, not of the API
			t.Errorf("add %s to schemasOf", name)
		}
	}
	for field := range differences {
		if !c.excused[field] {
			t.Errorf("%s no longer differs", field)
		}
	}
}
