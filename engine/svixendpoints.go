package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/svixid"
	"github.com/surehook/surehook/profile"
)

// MaxApplicationEndpoints replaces a lower Options.MaxWebhooks for endpoints with the svix
// profile whose tenant was created through the Svix API.
const MaxApplicationEndpoints = 1000

func isSvix(ep *surehook.Endpoint) bool { return ep.Profile == profile.Svix.Name }

// typeLimit returns how many event types an endpoint may list. Svix's filters have no
// wildcards, so they can name a whole catalog.
func typeLimit(ep *surehook.Endpoint) int {
	if isSvix(ep) {
		return 2000
	}
	return 200
}

// endpointLimit returns how many endpoints the scope of a new one may have; 0 is unlimited.
func (e *Engine) endpointLimit(ep *surehook.Endpoint) int {
	if e.opt.MaxWebhooks > 0 && isSvix(ep) && svixid.Valid(svixid.App, ep.Tenant) {
		return max(e.opt.MaxWebhooks, MaxApplicationEndpoints)
	}
	return max(e.opt.MaxWebhooks, 0)
}

// SvixWebhook is an endpoint to create with the svix profile. Its tenant must be registered.
type SvixWebhook struct {
	Webhook
	ID, UID   string
	CreatedAt *time.Time // nil: now
}

// CreateSvixWebhook registers an endpoint. ReadSecret returns its secret.
func (e *Engine) CreateSvixWebhook(ctx context.Context, w SvixWebhook, by Actor) (*surehook.Endpoint, error) {
	ep, err := e.svixEndpoint(w)
	if err != nil {
		return nil, err
	}
	ep, _, err = e.register(ctx, ep, w.Webhook, by)
	return ep, err
}

// CheckSvixWebhook validates w as CreateSvixWebhook does, and stores nothing. It returns the
// canonical URL and the number of endpoints that the tenant may have, or 0 for any number.
func (e *Engine) CheckSvixWebhook(ctx context.Context, w SvixWebhook) (url string, limit int, err error) {
	ep, err := e.svixEndpoint(w)
	if err != nil {
		return "", 0, err
	}
	limit, err = e.checkNew(ctx, ep, w.Webhook)
	if err != nil {
		return "", 0, err
	}
	return ep.URL, limit, nil
}

func (e *Engine) svixEndpoint(w SvixWebhook) (*surehook.Endpoint, error) {
	if !svixid.Valid(svixid.Endpoint, w.ID) {
		return nil, surehook.Invalid("id", "must be ep_ followed by 27 letters and digits")
	}
	w.Profile = profile.Svix.Name
	ep := e.endpoint(w.ID, w.Webhook)
	ep.UID = w.UID
	set(&ep.CreatedAt, w.CreatedAt)
	return ep, nil
}

func svixType(ep *surehook.Endpoint, name string) bool {
	return isSvix(ep) && svixid.CheckName("", name) == nil
}

func checkSvixSettings(ep *surehook.Endpoint) error {
	names := slices.Sorted(maps.Keys(ep.Headers))
	if i := slices.IndexFunc(names, request.SvixOnlyHeader); i >= 0 && !isSvix(ep) {
		return surehook.Invalid("headers."+names[i], "is a reserved header; remove it")
	}
	if s := ep.Credentials.SecondarySignature; s != nil {
		names = append(names, s.Header)
	}
	for _, name := range names {
		if isSvix(ep) && strings.HasPrefix(strings.ToLower(name), "svix-") {
			return surehook.Invalid("headers", "names that start with svix- are reserved with the svix profile")
		}
	}
	if ep.UID == "" {
		return nil
	}
	return svixid.CheckUID("uid", svixid.Endpoint, ep.UID)
}

// checkSubscriptions keeps Svix's operational webhooks apart from all other events.
func checkSubscriptions(ep *surehook.Endpoint) error {
	if ep.Envelope != surehook.EnvelopeSvixOperational {
		return checkOperationalTypes(ep.EventTypes)
	}
	if ep.Scope() != surehook.ScopePlatform {
		return surehook.Invalid("envelope", "svix-operational requires a platform endpoint")
	}
	known := svixid.OperationalTypes()
	if i := slices.IndexFunc(ep.EventTypes, func(name string) bool { return !slices.Contains(known, name) }); i >= 0 {
		return surehook.Invalid(fmt.Sprintf("event_types[%d]", i),
			"must be one of Svix's operational events: "+strings.ReplaceAll(strings.Join(known, ", "), svixid.OperationalPrefix, ""))
	}
	return nil
}

func (p *Patch) mergeHeaders(ep *surehook.Endpoint) error {
	if p.MergeHeaders == nil {
		return nil
	}
	merged, replaced := map[string]string{}, map[string]bool{}
	for name, value := range *p.MergeHeaders {
		if replaced[strings.ToLower(name)] = true; value != nil {
			merged[name] = *value
		}
	}
	for name, value := range ep.Headers {
		if !replaced[strings.ToLower(name)] {
			merged[name] = value
		}
	}
	ep.Headers = merged
	return checkHeaders(merged)
}
