package endpointform

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/wire/destination"
	"github.com/surehook/surehook/internal/server/console/display"
	endpointpages "github.com/surehook/surehook/internal/server/console/endpoints"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// destinationFields are the endpoint form's settings for an AWS service. Type is empty for
// other endpoints. The keys are unexported so that no template can show them.
type destinationFields struct {
	Type                  surehook.DestinationType
	Region, Auth, RoleARN string
	EventBus, Source      string

	accessKeyID, secretAccessKey string
}

// readDestinationFields ignores the fields that the form hides for the chosen type and credentials.
func readDestinationFields(form url.Values) destinationFields {
	text := func(name string) string { return parse.Trim(form.Get(name)) }
	t := surehook.DestinationType(text("target"))
	if !destination.Known(t) {
		return destinationFields{}
	}
	f := destinationFields{Type: t, Region: text("region"), Auth: cmp.Or(text("auth"), string(surehook.AuthKeys))}
	if t == surehook.DestinationEventBridge {
		f.EventBus = text("event_bus")
		f.Source = text("source")
	}
	switch surehook.DestinationAuth(f.Auth) {
	case surehook.AuthKeys:
		f.accessKeyID = text("access_key_id")
		f.secretAccessKey = text("secret_access_key")
	case surehook.AuthRole:
		f.RoleARN = text("role_arn")
	default:
	}
	return f
}

// savedDestinationFields leaves out a region that the URL names, so that it follows a new URL.
func savedDestinationFields(e display.Endpoint) destinationFields {
	d := e.AWS()
	f := destinationFields{Type: d.Type, Region: d.Region, Auth: string(d.Auth), RoleARN: d.RoleARN, EventBus: d.EventBus, Source: d.Source}
	d.Region = ""
	if err := destination.Normalize(&d, e.URL); err == nil {
		f.Region = ""
	}
	return f
}

// Reenter reports that the submitted form had a key, which must be entered again.
func (f destinationFields) Reenter() bool { return f.accessKeyID != "" || f.secretAccessKey != "" }

// input returns nil if the form has no destination.
func (f destinationFields) input() *endpoints.DestinationInput {
	if f.Type == "" {
		return nil
	}
	return &endpoints.DestinationInput{
		Type:            string(f.Type),
		Region:          f.Region,
		Auth:            f.Auth,
		AccessKeyID:     f.accessKeyID,
		SecretAccessKey: f.secretAccessKey,
		RoleARN:         f.RoleARN,
		EventBus:        f.EventBus,
		Source:          f.Source,
	}
}

// applyDestination adds the destination to a patch if it or the URL changes. The form
// cannot add or remove a destination, or change its type.
func (f *endpointForm) applyDestination(e display.Endpoint, in *endpoints.WebhookPatch) {
	saved := savedDestinationFields(e)
	if f.Destination.Type != saved.Type {
		f.Destination = saved
	}
	if saved.Type == "" {
		return
	}
	if f.Destination != saved || f.URL != format.Inert(e.URL) {
		in.Destination = forms.Set(*f.Destination.input())
	}
}

// destinationPart is what the endpoint form offers for destinations.
type destinationPart struct {
	Choices     []*display.TargetKind // of a new endpoint
	Kind        *display.TargetKind
	OfferRole   bool
	OfferServer bool
	SavedKeys   bool
	Policies    endpointpages.Policies
}

// addDestination fills in the form's destination part. It asks for the server's AWS
// identity only after a destination has been chosen.
func addDestination(v *session.Visit, p *formPage) error {
	if p.ID == "" {
		offerDestinations(v, p)
	}
	f := p.Form.Destination
	p.Kind = display.KindOf(f.Type)
	if f.Type == "" || !v.Allows(access.FeatureDestinations) {
		return nil
	}
	var scope endpoints.DestinationSetupRequest
	p.OfferServer = v.Platform()
	if p.ID != "" {
		e, err := display.GetEndpoint(v, p.ID)
		if err != nil {
			return err
		}
		scope = e.SetupRequest()
		p.OfferServer = e.Scope == string(surehook.ScopePlatform)
		p.SavedKeys = e.AWS().Auth == surehook.AuthKeys
	}
	p.Policies = formPolicies(v, p.Form, scope)
	p.OfferRole = p.Policies.Trust != "" || f.Auth == string(surehook.AuthRole)
	if p.ID == "" && v.Key.Tenant == "" {
		// The owner can still change, and without JavaScript this page would keep the old ID.
		p.Policies = endpointpages.Policies{Permission: p.Policies.Permission, Deferred: true}
	}
	return nil
}

// offerDestinations lists the types that the new endpoint's owner may use. A platform
// session keeps a type that is not allowed, because it can choose another owner.
func offerDestinations(v *session.Visit, p *formPage) {
	f := &p.Form
	scope := surehook.Endpoint{Tenant: cmp.Or(v.Key.Tenant, f.Tenant), Partner: cmp.Or(v.Key.Partner, f.Partner)}
	var allowed []surehook.DestinationType
	if v.Allows(access.FeatureDestinations) && p.OffersBuiltInSettings() {
		allowed = v.Service.Endpoints.DestinationTypes(scope.Scope())
	}
	if !v.Platform() && !slices.Contains(allowed, f.Destination.Type) {
		f.Destination = destinationFields{}
	}
	for _, t := range surehook.DestinationTypes() {
		if t == f.Destination.Type || slices.Contains(allowed, t) {
			p.Choices = append(p.Choices, display.KindOf(t))
		}
	}
}

// switchTarget shows the form of a new endpoint again, with the fields of the chosen destination.
func switchTarget(v *session.Visit) error { return render(v, "", readEndpointForm(v.R.PostForm), nil) }

func (f endpointForm) permissionPolicy() string {
	d := f.Destination
	return destination.PermissionPolicy(surehook.Destination{Type: d.Type, Region: d.Region, RoleARN: d.RoleARN, EventBus: d.EventBus}, f.URL)
}

// formPolicies returns the policies for a form that has a destination.
func formPolicies(v *session.Visit, f endpointForm, scope endpoints.DestinationSetupRequest) endpointpages.Policies {
	p := endpointpages.Policies{Permission: f.permissionPolicy()}
	setup, err := session.Call(v, v.Service.Endpoints.DestinationSetup, scope)
	if err != nil {
		p.Problem = "The external ID is not available. " + err.Error()
		return p
	}
	if setup.Principal != "" {
		p.ExternalID = setup.ExternalID
		p.Trust = setup.TrustPolicy
		p.Scope = endpointpages.ScopeName(v, scope)
	}
	return p
}

// showPolicies responds with the policies for the endpoint form's current values: as a part
// of the form, or without JavaScript as a page.
func showPolicies(v *session.Visit) error {
	if !v.Allows(access.FeatureDestinations) {
		return session.ErrNoPage
	}
	f := readEndpointForm(v.R.PostForm)
	if f.Destination.Type == "" {
		v.W.WriteHeader(http.StatusNoContent) // the choice changed while an update was waiting
		return nil
	}
	p, err := submittedPolicies(v, f)
	if err != nil {
		return err
	}
	if v.R.Header.Get("HX-Request") != "" {
		return v.Part("endpoint-policies.html", "policies", p)
	}
	return v.Show("endpoint-policies.html", p)
}

func submittedPolicies(v *session.Visit, f endpointForm) (endpointpages.Policies, error) {
	if id := v.Query("endpoint"); id != "" {
		e, err := display.GetEndpoint(v, id)
		if err != nil {
			return endpointpages.Policies{}, err
		}
		return formPolicies(v, f, e.SetupRequest()), nil
	}
	problems := map[string]string{}
	checkScope(v, f, problems)
	if len(problems) > 0 {
		return endpointpages.Policies{Permission: f.permissionPolicy(), Problem: "A role’s external ID and trust policy depend on the scope. Choose one tenant, one partner or All tenants."}, nil
	}
	return formPolicies(v, f, endpoints.DestinationSetupRequest{TenantID: f.Tenant, PartnerID: f.Partner}), nil
}
