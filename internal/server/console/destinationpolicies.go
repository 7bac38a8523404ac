package console

import (
	"net/http"
	"regexp"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/destination"
	"github.com/surehook/surehook/internal/service"
)

// policies are what the owner of a destination sets up in AWS.
type policies struct {
	Permission string

	// These are empty if the server cannot assume roles.
	ExternalID, Trust string
	Owner             string // of the external ID

	Deferred bool   // the external ID is loaded separately, for the scope that is selected then
	Problem  string // why there is no external ID
}

var placeholder = regexp.MustCompile(`[:/](REGION|ACCOUNT|QUEUE|BUCKET|BUS)[:/"]`)

// HasPlaceholders reports that a part of the permission policy's resource is unknown.
func (p policies) HasPlaceholders() bool { return placeholder.MatchString(p.Permission) }

func (e endpoint) owner() service.DestinationSetupRequest {
	return service.DestinationSetupRequest{TenantID: string(e.TenantID), PartnerID: string(e.PartnerID)}
}

// ownerName returns "" in a tenant's session, which has only one external ID.
func (v *visit) ownerName(owner service.DestinationSetupRequest) string {
	switch {
	case v.key.Tenant != "":
		return ""
	case owner.TenantID != "":
		return "tenant " + owner.TenantID
	case owner.PartnerID != "":
		return "partner " + owner.PartnerID
	case v.key.Partner != "":
		return "partner " + v.key.Partner
	}
	return "platform endpoints"
}

func (f endpointForm) permissionPolicy() string {
	d := f.Destination
	return destination.PermissionPolicy(surehook.Destination{Type: d.Type, Region: d.Region, RoleARN: d.RoleARN, EventBus: d.EventBus}, f.URL)
}

// formPolicies returns the policies for a form that has a destination.
func (v *visit) formPolicies(f endpointForm, owner service.DestinationSetupRequest) policies {
	p := policies{Permission: f.permissionPolicy()}
	setup, err := call(v, v.svc.DestinationSetup, owner)
	if err != nil {
		p.Problem = "The external ID is not available. " + err.Error()
		return p
	}
	if setup.Principal != "" {
		p.ExternalID = setup.ExternalID
		p.Trust = setup.TrustPolicy
		p.Owner = v.ownerName(owner)
	}
	return p
}

// savedPolicies returns nil if the endpoint has no destination, or if the session cannot see
// its whole URL. It returns no error, which would hide the page with a new signing secret.
func (v *visit) savedPolicies(e endpoint) *policies {
	d := e.destination()
	if !destination.Known(d.Type) || !v.may(surehook.PermWebhooksManage) {
		return nil
	}
	p := &policies{Permission: destination.PermissionPolicy(d, e.URL)}
	if d.Auth != surehook.AuthRole {
		return p
	}
	p.ExternalID = d.ExternalID
	p.Owner = v.ownerName(e.owner())
	setup, err := call(v, v.svc.DestinationSetup, e.owner())
	switch {
	case err != nil:
		p.Problem = "The trust policy is not available. " + err.Error()
	case setup.Principal == "":
		p.Problem = "The trust policy is not available, because the server has no usable AWS identity."
	default:
		p.Trust = destination.TrustPolicy(setup.Principal, d.ExternalID)
	}
	return p
}

// showPolicies responds with the policies for the endpoint form's current values: as a part
// of the form, or without JavaScript as a page.
func (v *visit) showPolicies() error {
	f := readEndpointForm(v.r.PostForm)
	if f.Destination.Type == "" {
		v.w.WriteHeader(http.StatusNoContent) // the choice changed while an update was waiting
		return nil
	}
	p, err := v.submittedPolicies(f)
	if err != nil {
		return err
	}
	if v.r.Header.Get("HX-Request") != "" {
		return v.part("endpoint-policies.html", "policies", p)
	}
	return v.show("endpoint-policies.html", p)
}

func (v *visit) submittedPolicies(f endpointForm) (policies, error) {
	if id := v.query("endpoint"); id != "" {
		e, err := v.getEndpoint(id)
		if err != nil {
			return policies{}, err
		}
		return v.formPolicies(f, e.owner()), nil
	}
	problems := map[string]string{}
	v.checkScope(f, problems)
	if len(problems) > 0 {
		return policies{Permission: f.permissionPolicy(), Problem: "A role’s external ID and trust policy depend on the scope. Choose one tenant, one partner or All tenants."}, nil
	}
	return v.formPolicies(f, service.DestinationSetupRequest{TenantID: f.Tenant, PartnerID: f.Partner}), nil
}
