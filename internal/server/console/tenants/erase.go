package tenants

import (
	"net/http"
	"net/url"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/tenants"
)

// eraseTenant erases the events of the tenant in the path if the form confirms it. One request
// erases for some seconds, after which the page offers to continue.
func eraseTenant(v *session.Visit) error {
	in := tenants.EraseInput{TenantID: parse.TenantSegment(v.R.PathValue("id")), Next: v.R.PostForm.Get("next")}
	if !v.Confirmed() {
		return showPathTenant(v, http.StatusBadRequest, forms.State{Unsure: true, Form: url.Values{"next": {in.Next}}})
	}
	erased, err := session.Call(v, v.Service.Tenants.Erase, in)
	if err != nil {
		return err
	}
	if erased.Next != "" {
		return showPathTenant(v, http.StatusOK, forms.State{Form: url.Values{"next": {erased.Next}}})
	}
	return v.Redirect(layout.TenantPath(in.TenantID) + "?done=erased")
}
