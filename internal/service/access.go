package service

import (
	"context"
	"reflect"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// Scope is the narrowest kind of key that may call a use case.
type Scope int

// The scopes, from the least to the most restrictive.
const (
	AnyScope Scope = iota
	PartnerScope
	PlatformScope
)

// Access is who may call a use case.
type Access struct {
	AnyOf []string // permissions, of which one is enough
	Scope Scope
}

// accessRules lists every use case once, by its operation ID.
var accessRules = []struct {
	Access
	operations []string
}{
	{Access{[]string{surehook.PermEventsWrite}, AnyScope}, []string{"publishEvent", "publishEvents", "createMessage", "precheckMessage", "sendExample"}},
	{Access{[]string{surehook.PermRead}, AnyScope}, []string{
		"getMessage", "listMessages", "listDestinations", "listMessageAttempts", "getMessageAttempt", "countAttempts", "getTask",
	}},
	{Access{[]string{surehook.PermRead}, AnyScope}, []string{
		"listEvents", "getEvent", "listEventDeliveries", "listEventAttempts", "getAttempt", "listWebhooks", "getWebhook",
		"webhookSkipped", "listAttempts", "webhookHistory", "webhookStats", "listReplays", "getReplay", "listDeliveries",
		"getDelivery", "listDeadLetters", "getDeadLetter", "listEventTypes", "listVersionedEventTypes", "getEventType", "listSentinels", "getSentinel",
		"listSentinelProviders", "getSentinelProvider", "getInbox", "overview", "stats", "webhookLane", "webhookPending",
		"preview", "logout",
	}},
	{Access{[]string{surehook.PermWebhooksManage}, AnyScope}, []string{
		"createWebhook", "updateWebhook", "deleteWebhook", "rotateSecret", "revokePreviousSecret", "testWebhook", "checkURL",
		"replay", "cancelReplay", "replayDelivery", "replayDeadLetters", "discardDeadLetters", "createSentinel",
		"updateSentinel", "deleteSentinel", "pollSentinel", "resendMessage", "startReplayTask", "bulkReplayDeadLetters",
	}},
	{Access{[]string{surehook.PermEventsPull}, AnyScope}, []string{
		"pullEvents", "ackEvents", "openSession", "closeSession", "pullSession", "ackSession",
	}},
	{Access{[]string{surehook.PermEventsPull, surehook.PermRead}, AnyScope}, []string{"listSessions", "getSession"}},
	{Access{[]string{surehook.PermRead}, AnyScope}, []string{"getApplication", "listAppEndpoints", "getAppEndpoint", "getAppHeaders"}},
	{Access{[]string{surehook.PermWebhooksManage}, AnyScope}, []string{
		"createAppEndpoint", "updateAppEndpoint", "deleteAppEndpoint", "setAppHeaders", "getAppSecret", "rotateAppSecret",
	}},
	{Access{[]string{surehook.PermAdmin}, PlatformScope}, []string{"createApplication", "updateApplication", "deleteApplication", "checkImport"}},
	{Access{[]string{surehook.PermRead}, PartnerScope}, []string{"listApplications", "listTenants", "getTenant"}},
	{Access{[]string{surehook.PermRead}, PlatformScope}, []string{
		"listPartners", "getPartner", "system", "nodes", "lanes", "listTasks",
	}},
	{Access{[]string{surehook.PermAdmin}, PlatformScope}, []string{
		"expungeMessage", "expungeResponse", "expungeAllMessages",
		"putEventType", "changeEventType", "deleteEventType", "putTenant", "updateTenant", "deleteTenant", "createKey", "listKeys", "revokeKey",
		"listAudit", "putPartner", "deletePartner", "erase", "createPortalLink", "createAppToken", "expireAppTokens",
	}},
}

// AccessFor returns the access rule of an operation. It panics if there is none.
func AccessFor(operation string) Access {
	for _, rule := range accessRules {
		if slices.Contains(rule.operations, operation) {
			return rule.Access
		}
	}
	panic("service: no access rule for " + operation)
}

// Admit applies an operation's access rule and the request rate limits. Every use case
// calls it. A transport may call it first, to refuse a request without reading its body.
func (s *Service) Admit(c *Principal, operation string) error {
	if c.admitted != "" && c.admitted == operation {
		return nil
	}
	switch access := AccessFor(operation); {
	case !slices.ContainsFunc(access.AnyOf, c.may):
		return &PermissionError{Required: access.AnyOf[0]}
	case access.Scope == PlatformScope && !c.IsPlatform(), access.Scope == PartnerScope && c.tenant() != "":
		return &PermissionError{Scope: "platform"}
	case c.admitted == "":
		if err := s.limitRate(c); err != nil {
			return err
		}
	}
	c.admitted = operation
	return nil
}

// AuthorizeMetrics refuses callers who may not read the node's metrics.
func (s *Service) AuthorizeMetrics(c *Principal) error {
	switch {
	case !c.IsPlatform():
		return &PermissionError{Scope: "platform"}
	case !c.may(surehook.PermRead):
		return &PermissionError{Required: surehook.PermRead}
	}
	return nil
}

// begin starts a use case: it admits the caller, validates the input that in points
// to, fills in its defaults and applies the outbound limits.
func (s *Service) begin(c *Principal, operation string, in any) error {
	prepaid := c.prepaid == operation
	c.prepaid, c.Replayed = "", false
	if err := s.Admit(c, operation); err != nil {
		return err
	}
	check := inputCheck{operation: operation}
	if err := check.value(reflect.ValueOf(in), reflect.StructField{}, "", false); err != nil || prepaid {
		return err
	}
	return s.limitOutbound(c, operation, func(path string) bool { return slices.Contains(check.given, path) })
}

// pager is an input that embeds Listing.
type pager interface {
	page(kind string) (surehook.Page, error)
}

// beginList is begin for a list. It returns the rows to read.
func (s *Service) beginList(c *Principal, operation string, in pager, kind string) (surehook.Page, error) {
	if err := s.begin(c, operation, in); err != nil {
		return surehook.Page{}, err
	}
	return in.page(kind)
}

// beginWebhook is begin for a use case about one endpoint, which the caller must see.
func (s *Service) beginWebhook(ctx context.Context, c *Principal, operation string, in any, id string) (*surehook.Endpoint, error) {
	if err := s.begin(c, operation, in); err != nil {
		return nil, err
	}
	return s.endpoint(ctx, c, id)
}

// beginSession is begin for a use case about one pull session. It returns the session's scope.
func (s *Service) beginSession(c *Principal, operation string, in any, session BySession) (engine.SessionScope, error) {
	if err := s.begin(c, operation, in); err != nil {
		return engine.SessionScope{}, err
	}
	return sessionScope(c, session)
}
