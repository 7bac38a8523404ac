package svix

import (
	"net/http"
)

func (s *server) routes() {
	s.authRoutes()
	s.eventTypeRoutes()
	s.applicationRoutes()
	s.endpointRoutes("/app/{app}/endpoint")
	s.endpointRoutes(operationalPath)
	s.healthRoutes()
	s.messageRoutes()
	s.attemptRoutes()
	s.taskRoutes()
	s.importRoutes()

	s.mux.HandleFunc(basePath+"/", func(w http.ResponseWriter, r *http.Request) {
		if _, err := s.opt.Auth.AuthenticateSvix(r.Context(), bearer(r), requestID(w)); err != nil {
			s.fail(w, err)
			return
		}
		s.fail(w, &apiError{http.StatusNotImplemented, "not_implemented", "Surehook does not support this method and path"})
	})
}

func (s *server) healthRoutes() {
	s.mux.HandleFunc("GET "+basePath+"/health/ping", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	s.mux.HandleFunc("GET "+basePath+"/health", func(w http.ResponseWriter, r *http.Request) {
		if err := s.opt.Ready(r.Context()); err != nil {
			s.fail(w, err)
			return
		}
		// The database is also the queue and the cache.
		(&response{http.StatusOK, []byte(`{"database":{"status":"ok"},"queue":{"status":"ok"},"cache":{"status":"ok"}}`)}).write(w)
	})
}
