package keys

import (
	"net/http"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/apitypes"
)

type page struct{ tables.Page[apikeys.KeyView] }

func render(v *session.Visit, status int, form forms.State) error {
	p, err := tables.Load(v, v.Service.Keys.ListKeys, form)
	if err != nil {
		return err
	}
	return v.ShowAs(status, "keys.html", page{p})
}

func list(v *session.Visit) error {
	var form forms.State
	form.Gone = v.ReadSecret(&form.Secret)
	return render(v, http.StatusOK, form)
}

// create makes a key, and leads to the list, which shows it.
func create(v *session.Visit) error {
	f := v.R.PostForm
	perms := append(append([]string{}, f["permissions"]...), forms.Split(f.Get("others"))...)
	if len(perms) == 0 {
		return tables.ShowRefused(v, render, forms.Refused(map[string]string{"none": "Select at least one permission."}))
	}
	for _, scope := range []string{"tenant_id", "partner_id"} {
		if f.Get(scope) != "" && strings.TrimSpace(f.Get(scope)) == "" {
			return tables.ShowRefused(v, render, forms.InvalidField(scope, "must not be empty"))
		}
	}
	in := apikeys.KeyInput{Permissions: perms, Name: strings.TrimSpace(f.Get("name")),
		TenantID: strings.TrimSpace(f.Get("tenant_id")), PartnerID: strings.TrimSpace(f.Get("partner_id"))}
	in.Platform = f.Get("scope") == "platform"
	if in.TenantID == "" && in.PartnerID == "" && !in.Platform {
		return tables.ShowRefused(v, render, forms.InvalidField("tenant_id", "is required, unless you enter a partner or select All tenants"))
	}
	made, err := session.Call(v, v.Service.Keys.CreateKey, apikeys.CreateKeyRequest{Idempotency: v.Once(), Body: in})
	if err != nil {
		return tables.ShowRefused(v, render, err)
	}
	return v.RedirectWithSecret("/keys", nil, made.Key)
}

// TenantIDs lists the tenants that the page names.
func (p page) TenantIDs() []string {
	return tables.TenantIDs(p.Items, func(k apikeys.KeyView) apitypes.NullString { return k.TenantID })
}
