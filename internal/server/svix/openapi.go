package svix

import (
	"encoding/json"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

type openAPIImportOut struct {
	Data struct {
		Modified []string           `json:"modified"`
		ToModify []eventTypeFromAPI `json:"to_modify,omitempty"` // only for a dry run
	} `json:"data"`
}

type eventTypeFromAPI struct {
	Name         string                     `json:"name"`
	Description  string                     `json:"description"`
	Schemas      map[string]json.RawMessage `json:"schemas"`
	Deprecated   bool                       `json:"deprecated"`
	GroupName    apitypes.NullString        `json:"groupName"`
	FeatureFlags []string                   `json:"featureFlags"`
}

func (s *server) importOpenAPI(r *request) (any, error) {
	var in struct {
		usecase.OpenAPIImport
		OldDryRun bool `json:"dry_run"` // as clients of version 1.45 spell it
	}
	// The document stays text here, so it needs no limit on its number of values.
	if err := json.Unmarshal(r.body, &in); err != nil {
		return nil, surehook.Invalid("body", "must be a JSON object with spec or specRaw, and optionally the booleans dryRun and replaceAll")
	}
	in.DryRun = in.DryRun || in.OldDryRun
	imported, err := s.uses.ImportOpenAPI(r.Context(), r.caller, in.OpenAPIImport)
	if err != nil {
		return nil, err
	}
	r.warnings = imported.Warnings
	var out openAPIImportOut
	for _, t := range imported.Types {
		out.Data.Modified = append(out.Data.Modified, t.Name)
		if !in.DryRun {
			continue
		}
		entry := eventTypeFromAPI{Name: t.Name, Description: t.Description, Deprecated: t.Deprecated, GroupName: apitypes.NullString(t.Group), FeatureFlags: t.FeatureFlags}
		if len(t.Schema) > 0 {
			entry.Schemas = map[string]json.RawMessage{"1": t.Schema}
		}
		out.Data.ToModify = append(out.Data.ToModify, entry)
	}
	return out, nil
}
