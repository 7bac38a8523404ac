package endpointform

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/server/console/display"
	endpointpages "github.com/surehook/surehook/internal/server/console/endpoints"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// settingsOnOtherPages can conflict with the endpoint form, which has no field for their errors.
var settingsOnOtherPages = endpointsettings.NamesIn(endpointsettings.Transforms, endpointsettings.Authentication)

// render shows the form, new or again.
func render(v *session.Visit, id string, f endpointForm, err error) error {
	if f.Once == "" {
		f.Once = access.NewToken()
	}
	p := formPage{ID: id, Form: f, Problems: map[string]string{}}
	if err := addProfile(v, &p); err != nil {
		return err
	}
	status := http.StatusOK
	if err != nil {
		refused, ok := errors.AsType[*forms.Problem](err)
		if !ok || refused.Status >= 500 {
			return err
		}
		status, p.Problems, p.Problem = refused.Status, forms.FieldProblems(refused), refused.Summary()
		for path := range p.Problems {
			if name, _, _ := strings.Cut(path, "."); slices.Contains(settingsOnOtherPages, name) {
				p.Problem = refused.Detail
			}
		}
	}
	p.Verdict = explainURL(v, f.URL, p.Problems["url"])
	if err := addDestination(v, &p); err != nil {
		return err
	}
	types, err := display.EventTypes(v)
	if err != nil {
		return err
	}
	p.offerTypes(v, types)
	p.proposeGroups()
	if id != "" {
		// Types that are not in the catalog go in the text field.
		if others := slices.DeleteFunc(slices.Clone(p.Form.Types), p.offers); len(others) > 0 {
			p.Form.Others = strings.Join(append(others, forms.Split(f.Others)...), ", ")
		}
	}
	return v.ShowAs(status, "endpoint-form.html", p)
}

// checkEmptySelection asks for event types if the session may not subscribe to all of them,
// which is what an empty selection means.
func checkEmptySelection(v *session.Visit, f endpointForm, problems map[string]string) error {
	if len(f.Types) > 0 || f.Others != "" {
		return nil
	}
	catalog, err := display.EventTypes(v)
	if slices.ContainsFunc(catalog, func(t display.EventType) bool { return !t.UsableBy(v) }) {
		problems["event_types"] = "Select at least one event type."
	}
	return err
}

func create(v *session.Visit) error {
	f := readEndpointForm(v.R.PostForm)
	chosen, err := loadProfiles(v, &f)
	if err != nil {
		return err
	}
	if f.Destination.Type == "" { // a destination does not get a custom profile by default
		f.dropHidden(chosen.Profile)
	}
	in, problems := f.input()
	checkScope(v, f, problems)
	if err := checkEmptySelection(v, f, problems); err != nil {
		return err
	}
	if len(problems) > 0 {
		return render(v, "", f, forms.Refused(problems))
	}
	f.Profile = cmp.Or(f.Profile, applicationProfile(v, f))
	if err := f.applySettings(nil, false, &in); err != nil {
		return render(v, "", f, err)
	}
	made, err := session.Call(v, v.Service.Endpoints.CreateWebhook, endpoints.CreateWebhookRequest{Idempotency: v.Once(), Body: f.creation(in)})
	if err != nil {
		return render(v, "", f, err)
	}
	return endpointpages.ShowCreated(v, display.Endpoint(made.WebhookView), made.Secret, v.R.PostForm.Has("test"))
}

func edit(v *session.Visit) error {
	e, err := display.EndpointInPath(v)
	if err != nil {
		return err
	}
	f := readEditForm(url.Values{"target": {string(e.AWS().Type)}}, e, shownTypes(v, e))
	f.Pull = e.Pulled()
	f.Headers = savedHeaderRows(e.Headers)
	return render(v, e.ID, f, nil)
}

func save(v *session.Visit) error {
	id := v.R.PathValue("id")
	e, err := display.EndpointInPath(v)
	if err != nil {
		return err
	}
	f := readEditForm(v.R.PostForm, e, shownTypes(v, e))
	if err := f.checkConflicts(); err != nil {
		return render(v, id, f, err)
	}
	f.dropHidden(e.ResolvedProfile())
	in, problems := f.input()
	if len(problems) > 0 {
		return render(v, id, f, forms.Refused(problems))
	}
	if !v.Allows(access.FeatureDestinations) {
		f.Destination = savedDestinationFields(e) // the form has no credentials
	}
	f.applyDestination(e, &in)
	moves := f.URL != format.Inert(e.URL) && !credential.SameOrigin(e.URL, f.URL)
	if err := f.applySettings(e.Headers, moves, &in); err != nil {
		return render(v, id, f, err)
	}
	if err := f.applyTypes(shownTypes(v, e), &in); err != nil {
		return render(v, id, f, err)
	}
	dropUnchanged(f.Edit, &in)
	if f.URL == format.Inert(e.URL) {
		in.URL = nil // the form may show it partly masked, and an unchanged URL needs no test
	}
	if in.Limits.Set && v.Allows(access.FeatureLimits) {
		in.Limits.Value.WaitsMS = e.Limits.WaitsMS // the form has no field for them
	}
	saved, err := session.Call(v, v.Service.Endpoints.UpdateWebhook, endpoints.UpdateWebhookRequest{ByWebhook: v.ByWebhook(), Body: in})
	if err != nil {
		return render(v, id, f, err)
	}
	if !v.R.PostForm.Has("test") {
		return v.Redirect(display.SavedPath(saved))
	}
	p := endpointpages.Page{Saved: true, Unsubscribed: saved.Unsubscribed}
	endpointpages.TestSaved(v, &p)
	return endpointpages.Render(v, http.StatusOK, p)
}

func showNew(v *session.Visit) error {
	q := v.R.URL.Query()
	return render(v, "", endpointForm{URL: q.Get("url"), Tenant: q.Get("tenant_id"), Partner: q.Get("partner_id"), Destination: readDestinationFields(forms.Only(q, "target"))}, nil)
}

// checkScope adds the problems of a new endpoint's scope. An empty tenant never means
// all tenants, because that would send their events to one customer's URL.
func checkScope(v *session.Visit, f endpointForm, problems map[string]string) {
	blank := map[string]string{}
	for field, trimmed := range map[string]string{"tenant_id": f.Tenant, "partner_id": f.Partner} {
		if trimmed == "" && v.R.PostForm.Get(field) != "" {
			blank[field] = "contains only white space: enter an ID, or leave it empty"
		}
	}
	owned := f.Tenant != "" || f.Partner != ""
	switch {
	case len(blank) > 0:
		maps.Copy(problems, blank)
	case !v.Platform():
	case owned && f.AllTenants:
		problems["scope"] = "cannot be combined with a tenant or a partner"
	case !owned && !f.AllTenants:
		problems["tenant_id"] = "is required, unless you enter a partner or select All tenants"
	}
}
