package svix

import (
	"net/http"

	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

// importRoutes serves Surehook's own routes that validate an item without saving it.
// They are not a parameter of the usual routes, which an older server would ignore.
func (s *server) importRoutes() {
	check := func(collection string, item func(*usecase.ImportCheck) any) {
		s.routeDirect("POST", "/surehook-check"+collection, operation.CheckImport, http.StatusOK, func(r *request) (any, error) {
			in := usecase.ImportCheck{App: r.PathValue("app")}
			if err := r.decode(item(&in)); err != nil {
				return nil, err
			}
			return s.uses.CheckImport(r.Context(), r.caller, in)
		})
	}
	check("/event-type", func(in *usecase.ImportCheck) any { return &in.EventType })
	check("/app", func(in *usecase.ImportCheck) any { return &in.Application })
	check("/app/{app}/endpoint", func(in *usecase.ImportCheck) any { return &in.Endpoint })
}
