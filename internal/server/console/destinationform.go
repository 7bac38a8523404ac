package console

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/destination"
	"github.com/surehook/surehook/internal/core/parse"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/profile"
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
func savedDestinationFields(e endpoint) destinationFields {
	d := e.destination()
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
func (f destinationFields) input() *service.DestinationInput {
	if f.Type == "" {
		return nil
	}
	return &service.DestinationInput{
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
func (f *endpointForm) applyDestination(e endpoint, in *service.WebhookPatch) {
	saved := savedDestinationFields(e)
	if f.Destination.Type != saved.Type {
		f.Destination = saved
	}
	if saved.Type == "" {
		return
	}
	if f.Destination != saved || f.URL != inert(e.URL) {
		in.Destination = set(*f.Destination.input())
	}
}

// destinationPart is what the endpoint form offers for destinations.
type destinationPart struct {
	Choices     []*targetKind // of a new endpoint
	Kind        *targetKind
	OfferRole   bool
	OfferServer bool
	SavedKeys   bool
	Policies    policies
}

// RefusesDestinations reports whether a profile cannot be combined with a destination.
func (formPage) RefusesDestinations(name string) bool {
	p, _ := profile.ByName(name)
	return p.SingleJSONPost
}

// addDestination fills in the form's destination part. It asks for the server's AWS
// identity only after a destination has been chosen.
func (v *visit) addDestination(p *formPage) error {
	if p.ID == "" {
		v.offerDestinations(p)
	}
	f := p.Form.Destination
	p.Kind = kindOf(f.Type)
	if f.Type == "" {
		return nil
	}
	var owner service.DestinationSetupRequest
	p.OfferServer = v.platform()
	if p.ID != "" {
		e, err := v.getEndpoint(p.ID)
		if err != nil {
			return err
		}
		owner = e.owner()
		p.OfferServer = e.Scope == string(surehook.ScopePlatform)
		p.SavedKeys = e.destination().Auth == surehook.AuthKeys
	}
	p.Policies = v.formPolicies(p.Form, owner)
	p.OfferRole = p.Policies.Trust != "" || f.Auth == string(surehook.AuthRole)
	if p.ID == "" && v.key.Tenant == "" {
		// The owner can still change, and without JavaScript this page would keep the old ID.
		p.Policies = policies{Permission: p.Policies.Permission, Deferred: true}
	}
	return nil
}

// offerDestinations lists the types that the new endpoint's owner may use. A platform
// session keeps a type that is not allowed, because it can choose another owner.
func (v *visit) offerDestinations(p *formPage) {
	f := &p.Form
	owner := surehook.Endpoint{Tenant: cmp.Or(v.key.Tenant, f.Tenant), Partner: cmp.Or(v.key.Partner, f.Partner)}
	allowed := v.svc.DestinationTypes(owner.Scope())
	if !v.platform() && !slices.Contains(allowed, f.Destination.Type) {
		f.Destination = destinationFields{}
	}
	for _, t := range surehook.DestinationTypes() {
		if t == f.Destination.Type || slices.Contains(allowed, t) {
			p.Choices = append(p.Choices, kindOf(t))
		}
	}
}

// switchTarget shows the form of a new endpoint again, with the fields of the chosen destination.
func (v *visit) switchTarget() error { return v.form("", readEndpointForm(v.r.PostForm), nil) }
