package svix

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/core/text/markdown"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

// OpenAPIImport is the input of ImportOpenAPI.
type OpenAPIImport struct {
	Spec       json.RawMessage `json:"spec"`
	SpecRaw    *string         `json:"specRaw"` // JSON or YAML
	DryRun     bool            `json:"dryRun"`
	ReplaceAll bool            `json:"replaceAll"` // archive the types that the document lacks
}

// document returns the text of the document, and the field that holds it.
func (in *OpenAPIImport) document() (text []byte, field string, err error) {
	hasSpec := len(in.Spec) > 0 && string(in.Spec) != "null"
	if hasSpec == (in.SpecRaw != nil) {
		return nil, "", surehook.Invalid("spec", "give either spec or specRaw")
	}
	if hasSpec {
		return in.Spec, "spec", nil
	}
	return []byte(*in.SpecRaw), "specRaw", nil
}

// ImportedOpenAPI is the result of ImportOpenAPI.
type ImportedOpenAPI struct {
	Types    []apidoc.EventType
	Warnings []string
}

// ImportOpenAPI creates, updates and unarchives the event types of a document, and returns
// them. Svix's clients cannot confirm a breaking change, so it only causes a warning.
func (s *Service) ImportOpenAPI(ctx context.Context, c *access.Principal, in OpenAPIImport) (*ImportedOpenAPI, error) {
	if err := s.gate.Begin(c, operation.ImportOpenAPI, &apitypes.NoInput{}); err != nil {
		return nil, err
	}
	text, field, err := in.document()
	if err != nil {
		return nil, err
	}
	if err := s.reading.Acquire(ctx, 1); err != nil { // a large document takes hundreds of megabytes
		return nil, err
	}
	defer s.reading.Release(1)
	document, err := apidoc.Read(text, apidoc.Options{NameFrom: "key", FromHTML: markdown.FromHTML})
	if err != nil {
		return nil, surehook.Invalid(field, err.Error())
	}
	request := eventtypes.ImportEventTypesInput{DryRun: in.DryRun, AllowBreaking: true}
	for i := range document.Types {
		request.EventTypes = append(request.EventTypes, importedType(&document.Types[i]))
	}
	if in.ReplaceAll {
		if err := s.archiveOthers(ctx, &request); err != nil {
			return nil, err
		}
	}
	if err := validation.Check(operation.ImportEventTypes, &request, ""); err != nil {
		return nil, locateInDocument(err, field, document.Types)
	}
	plan, err := s.types.Import(ctx, &request, c.MayReadData, c.Auditor(s.now))
	if err != nil {
		return nil, locateInDocument(err, field, document.Types)
	}
	imported := &ImportedOpenAPI{Types: document.Types}
	for _, t := range plan.Items {
		if t.Subscribers != nil { // the change may affect receivers
			imported.Warnings = append(imported.Warnings, t.AllWarnings()...)
		}
	}
	return imported, nil
}

// importedType replaces the fields that Svix's import replaces.
func importedType(t *apidoc.EventType) catalog.ImportedEventType {
	out := catalog.ImportedEventType{Name: t.Name, Description: &t.Description, Schema: t.Schema, Example: t.Example, Validate: t.Validate}
	out.EventTypeLabels = eventtypes.EventTypeLabels{Group: &t.Group, Tags: t.Tags, Deprecated: &t.Deprecated, Archived: &t.Archived, FeatureFlags: t.FeatureFlags, Examples: t.Examples,
		SchemaVersions: t.SchemaVersions, ExampleHeaders: t.ExampleHeaders}
	if t.Requires != nil && *t.Requires != "" { // an outdated document must not lift a restriction
		out.Requires = t.Requires
	}
	return out
}

func (s *Service) archiveOthers(ctx context.Context, request *eventtypes.ImportEventTypesInput) error {
	stored, err := s.types.All(ctx)
	if err != nil {
		return err
	}
	listed := slices.Clone(request.EventTypes)
	for _, t := range stored {
		if !slices.ContainsFunc(listed, func(entry catalog.ImportedEventType) bool { return entry.Name == t.Name }) {
			request.EventTypes = append(request.EventTypes, catalog.ImportedEventType{Name: t.Name, EventTypeLabels: eventtypes.EventTypeLabels{Archived: new(true)}})
		}
	}
	return nil
}

// locateInDocument replaces the position of the first invalid type with its place in the document.
func locateInDocument(err error, field string, types []apidoc.EventType) error {
	refused, ok := errors.AsType[*surehook.Error](err)
	if !ok || len(refused.Fields) == 0 {
		return err
	}
	var index int
	var name string
	if n, _ := fmt.Sscanf(refused.Fields[0].Path, "event_types[%d].%s", &index, &name); n == 0 || index >= len(types) {
		return err
	}
	return surehook.Invalid(field, fmt.Sprintf("%s: %s %s", types[index].Source, name, refused.Fields[0].Message))
}
