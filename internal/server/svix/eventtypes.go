package svix

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

func (s *server) eventTypeRoutes() {
	s.route("GET", "/event-type", operation.ListVersionedEventTypes, http.StatusOK, s.listEventTypes)
	s.route("POST", "/event-type", operation.ChangeEventType, http.StatusCreated, s.saveEventType)
	s.route("POST", "/event-type/import/openapi", operation.ImportOpenAPI, http.StatusOK, s.importOpenAPI)
	s.route("GET", "/event-type/{name}", operation.ListVersionedEventTypes, http.StatusOK, s.getEventType)
	s.route("PUT", "/event-type/{name}", operation.ChangeEventType, http.StatusOK, s.saveEventType)
	s.route("PATCH", "/event-type/{name}", operation.ChangeEventType, http.StatusOK, s.saveEventType)
	s.route("DELETE", "/event-type/{name}", operation.DeleteEventType, http.StatusNoContent, s.deleteEventType)
}

type eventTypeOut struct {
	Name         string                     `json:"name"`
	Description  string                     `json:"description"`
	Archived     bool                       `json:"archived"`
	Deprecated   bool                       `json:"deprecated"`
	Schemas      map[string]json.RawMessage `json:"schemas"`
	GroupName    apitypes.NullString        `json:"groupName"`
	FeatureFlag  apitypes.NullString        `json:"featureFlag"`
	FeatureFlags []string                   `json:"featureFlags"`
	CreatedAt    apitypes.Timestamp         `json:"createdAt"`
	UpdatedAt    apitypes.Timestamp         `json:"updatedAt"`
}

func viewEventType(t usecase.VersionedEventType) eventTypeOut {
	return eventTypeOut{t.Name, t.Description, t.Archived, t.Deprecated, t.Schemas, apitypes.NullString(t.Group),
		apitypes.NullString(cmp.Or(t.FeatureFlags...)), t.FeatureFlags, t.CreatedAt, t.UpdatedAt}
}

func (s *server) listEventTypes(r *request) (any, error) {
	all, err := s.uses.ListVersionedEventTypes(r.Context(), r.caller, apitypes.NoInput{})
	page, pageErr := r.paging()
	active, archived, archivedErr := r.archiveStatus()
	content, contentErr := r.flag("with_content", false)
	if err := cmp.Or(err, pageErr, archivedErr, contentErr); err != nil {
		return nil, err
	}
	if err := r.checkIterator(func(name string) bool {
		return slices.ContainsFunc(all, func(t usecase.VersionedEventType) bool { return t.Name == name })
	}); err != nil {
		return nil, err
	}
	direction := 1
	if (r.query.Get("order") == "descending") != page.backward {
		slices.Reverse(all)
		direction = -1
	}
	all = slices.DeleteFunc(all, func(t usecase.VersionedEventType) bool {
		return t.Archived && !archived || !t.Archived && !active || page.iterator != "" && strings.Compare(t.Name, page.iterator) != direction
	})
	items := make([]eventTypeOut, min(len(all), page.limit))
	for i := range items {
		if items[i] = viewEventType(all[i]); !content {
			items[i].Schemas = nil
		}
	}
	if page.backward {
		slices.Reverse(items)
	}
	return newList(items, len(items) == len(all), func(t eventTypeOut) string { return t.Name }), nil
}

// archiveStatus returns the event types to list. archive_status replaces include_archived.
func (r *request) archiveStatus() (active, archived bool, err error) {
	if !r.query.Has("archive_status") {
		archived, err = r.flag("include_archived", false)
		return true, archived, err
	}
	status := r.query.Get("archive_status")
	if status != "active" && status != "archived" && status != "all" {
		return false, false, surehook.Invalid("query.archive_status", "must be active, archived or all")
	}
	return status != "archived", status != "active", nil
}

func (s *server) getEventType(r *request) (any, error) {
	all, err := s.uses.ListVersionedEventTypes(r.Context(), r.caller, apitypes.NoInput{})
	if err != nil {
		return nil, err
	}
	for _, t := range all {
		if t.Name == r.PathValue("name") {
			return viewEventType(t), nil
		}
	}
	return nil, surehook.Errorf(surehook.NotFound, "no such event type")
}

func (s *server) saveEventType(r *request) (any, error) {
	var in struct {
		usecase.EventTypeChange
		FeatureFlag apitypes.Optional[string] `json:"featureFlag"` // older clients
	}
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	if flag := in.FeatureFlag; flag.Set && len(in.FeatureFlags.Value) == 0 {
		in.FeatureFlags.Set, in.FeatureFlags.Null = true, flag.Null
		if !flag.Null {
			in.FeatureFlags.Value = []string{flag.Value}
		}
	}
	in.Name, in.Replace, in.Create = cmp.Or(r.PathValue("name"), in.Name), r.Method != http.MethodPatch, r.Method == http.MethodPost
	t, err := s.uses.ChangeEventType(r.Context(), r.caller, in.EventTypeChange)
	switch {
	case surehook.CodeOf(err) == surehook.Conflict:
		return nil, &apiError{http.StatusConflict, "event_type_exists", describe(err).Detail}
	case err != nil:
		return nil, err
	case t.Created:
		r.status = http.StatusCreated
	}
	r.warnings = t.Warnings
	return viewEventType(t.VersionedEventType), nil
}

func (s *server) deleteEventType(r *request) (any, error) {
	name := r.PathValue("name")
	expunge, err := r.flag("expunge", false)
	if err != nil {
		return nil, err
	}
	if expunge {
		deleted, err := s.opt.EventTypes.DeleteEventType(r.Context(), r.caller, apitypes.ByName{Name: name})
		if err == nil {
			r.warnings = deleted.Warnings
		}
		return nil, err
	}
	archived, err := s.uses.ChangeEventType(r.Context(), r.caller, usecase.EventTypeChange{Name: name, Archived: apitypes.Optional[bool]{Set: true, Value: true}})
	if err == nil {
		r.warnings = archived.Warnings
	}
	return nil, err
}
