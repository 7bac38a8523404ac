package console

import (
	"net/http"
	"strings"

	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/operation"
)

// maxLoginForm limits the forms that anyone may send, which hold only a token and a path.
const maxLoginForm = 16 << 10

// formLimit returns the size limit of a request's body.
func (c *Console) formLimit(r *http.Request) int64 {
	switch strings.TrimPrefix(r.URL.Path, c.opt.Prefix) {
	case "/console/login", "/console/logout", "/portal/open", "/portal/logout":
		return maxLoginForm
	}
	return maxForm
}

// admitForm applies the permission and the rate limits before a form is read.
func (v *visit) admitForm() error {
	op := formOperation(strings.TrimPrefix(v.r.Pattern, v.r.Method+" "+v.base))
	if op == nil {
		return nil
	}
	return v.run(func(caller *service.Principal) error { return v.svc.Admit(caller, op) })
}

// formOperation returns an operation with the access rule that a form's route needs,
// or nil if every session may send the form at any rate.
func formOperation(route string) *operation.Spec {
	if route == "/endpoints/{id}/expressions" {
		return operation.Preview // saving is checked when it calls the service
	}
	if route == "/tenants/{id}/portal" {
		return operation.CreatePortalLink
	}
	section, _, _ := strings.Cut(strings.TrimPrefix(route, "/"), "/")
	switch section {
	case "logout":
		return nil
	case "event-types":
		return operation.PutEventType
	case "tenants", "partners", "keys":
		return operation.PutTenant
	case "sessions":
		return operation.CloseSession
	}
	return operation.UpdateWebhook
}
