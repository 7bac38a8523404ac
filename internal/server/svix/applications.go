package svix

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

type applicationOut struct {
	ID           string              `json:"id"`
	UID          apitypes.NullString `json:"uid"`
	Name         string              `json:"name"`
	ThrottleRate apitypes.NullInt    `json:"throttleRate"`
	RateLimit    apitypes.NullInt    `json:"rateLimit"`
	Metadata     map[string]string   `json:"metadata"`
	CreatedAt    apitypes.Timestamp  `json:"createdAt"`
	UpdatedAt    apitypes.Timestamp  `json:"updatedAt"`
}

func viewApplication(t *surehook.Tenant) applicationOut {
	rate := apitypes.NullInt(t.ThrottleRate)
	out := applicationOut{t.ID, apitypes.NullString(t.UID), cmp.Or(t.Name, t.ID), rate, rate, map[string]string{},
		apitypes.Timestamp(t.CreatedAt), apitypes.Timestamp(cmp.Or(t.UpdatedAt, t.CreatedAt))}
	if t.Metadata != nil && *t.Metadata != nil {
		out.Metadata = *t.Metadata
	}
	return out
}

func (s *server) applicationRoutes() {
	s.route("GET", "/app", operation.ListApplications, http.StatusOK, s.listApplications)
	s.route("POST", "/app", operation.CreateApplication, http.StatusOK, s.saveApplication)
	s.route("PUT", "/app/{app}", operation.UpdateApplication, http.StatusOK, s.saveApplication)
	s.route("PATCH", "/app/{app}", operation.UpdateApplication, http.StatusOK, s.saveApplication)
	s.route("GET", "/app/{app}", operation.GetApplication, http.StatusOK, func(r *request) (any, error) {
		app, err := s.uses.GetApplication(r.Context(), r.caller, apitypes.ByID{ID: r.PathValue("app")})
		if err != nil {
			return nil, err
		}
		return viewApplication(app), nil
	})
	s.route("DELETE", "/app/{app}", operation.DeleteApplication, http.StatusNoContent, func(r *request) (any, error) {
		return nil, s.uses.DeleteApplication(r.Context(), r.caller, apitypes.ByID{ID: r.PathValue("app")})
	})
}

func (s *server) saveApplication(r *request) (any, error) {
	getIfExists, err := r.flag("get_if_exists", false)
	in := usecase.SaveApplicationRequest{App: r.PathValue("app"), Replace: r.Method == http.MethodPut, GetIfExists: getIfExists}
	if err := cmp.Or(err, r.decode(&in.Body)); err != nil {
		return nil, err
	}
	save := s.uses.UpdateApplication
	if r.Method == http.MethodPost {
		save = s.uses.CreateApplication
	}
	app, created, err := save(r.Context(), r.caller, in)
	if err != nil {
		return nil, err
	}
	if created {
		r.status = http.StatusCreated
	}
	return viewApplication(app), nil
}

func (s *server) listApplications(r *request) (any, error) {
	if err := r.checkIterator(func(id string) bool {
		_, err := s.uses.GetApplication(r.Context(), r.caller, apitypes.ByID{ID: id})
		return surehook.CodeOf(err) != surehook.NotFound
	}); err != nil {
		return nil, err
	}
	return listByID(r, "ascending", func(a applicationOut) string { return a.ID }, func(ids usecase.IDRange) (out []applicationOut, _ error) {
		apps, err := s.uses.ListApplications(r.Context(), r.caller, ids)
		for _, app := range apps {
			out = append(out, viewApplication(app))
		}
		return out, err
	})
}

// listByID serves a page of a list that is sorted by ID in either order.
func listByID[T any](r *request, defaultOrder string, id func(T) string, read func(usecase.IDRange) ([]T, error)) (any, error) {
	p, err := r.paging()
	if err != nil {
		return nil, err
	}
	order := cmp.Or(r.query.Get("order"), defaultOrder)
	if order != "ascending" && order != "descending" {
		return nil, surehook.Invalid("query.order", "must be ascending or descending")
	}
	items, err := read(usecase.IDRange{After: p.iterator, Descending: (order == "descending") != p.backward, Limit: p.limit + 1})
	page := items[:min(len(items), p.limit)]
	if p.backward {
		slices.Reverse(page)
	}
	return newList(page, len(items) <= p.limit, id), err
}
