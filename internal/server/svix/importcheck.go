package svix

import (
	"net/http"

	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/operation"
)

// importRoutes serves Surehook's own routes that validate an item without saving it.
// They are not a parameter of the usual routes, which an older server would ignore.
func (s *server) importRoutes() {
	check := func(collection string, item func(*service.ImportCheck) any) {
		s.routeDirect("POST", "/surehook-check"+collection, operation.CheckImport, http.StatusOK, func(r *request) (any, error) {
			in := service.ImportCheck{App: r.PathValue("app")}
			if err := r.decode(item(&in)); err != nil {
				return nil, err
			}
			return s.svc.CheckImport(r.Context(), r.caller, in)
		})
	}
	check("/event-type", func(in *service.ImportCheck) any { return &in.EventType })
	check("/app", func(in *service.ImportCheck) any { return &in.Application })
	check("/app/{app}/endpoint", func(in *service.ImportCheck) any { return &in.Endpoint })
}
