package access

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

// Admission is the part of the Gate that interfaces call.
type Admission interface {
	Admit(c *Principal, op *operation.Spec) error
	ReserveOutbound(c *Principal, op *operation.Spec, given func(path string) bool) error
	BudgetStats() map[string]budget.Stats
}

// Gate admits callers to use cases. It holds the rate limits and budgets of a node.
type Gate struct {
	policy  *Policy
	opt     RequestLimits
	now     func() time.Time
	limits  *limiters
	budgets budgets
}

// NewGate returns a Gate.
func NewGate(policy *Policy, limits RequestLimits, now func() time.Time) *Gate {
	return &Gate{policy: policy, opt: limits, now: now, limits: newLimiters(limits), budgets: newBudgets(limits)}
}

// Admit applies an operation's access rule and the request rate limits. Every use case
// calls it. A transport may call it first, to refuse a request without reading its body.
func (g *Gate) Admit(c *Principal, op *operation.Spec) error {
	if c.admitted == op {
		return nil
	}
	if err := c.Authorize(op.Access); err != nil {
		return err
	}
	if c.admitted == nil {
		if err := g.limitRate(c); err != nil {
			return err
		}
	}
	c.admitted = op
	return nil
}

// Begin starts a use case: it admits the caller, validates the input that in points
// to, fills in its defaults, applies the outbound limits and waits for its turn.
func (g *Gate) Begin(c *Principal, op *operation.Spec, in any) error {
	prepaid := c.prepaid == op
	c.prepaid = nil
	c.Replayed = false
	if err := g.Admit(c, op); err != nil {
		return err
	}
	given, err := validation.CheckInput(op, in, c.AllFieldErrors)
	if err != nil {
		return err
	}
	if !prepaid {
		if err := g.limitOutbound(c, op, func(path string) bool { return slices.Contains(given, path) }); err != nil {
			return err
		}
	}
	return g.TakeTurn(c, op.CostOf(given))
}

// pager is an input that embeds Listing.
type pager interface {
	Page(kind string) (surehook.Page, error)
}

// BeginList is Begin for a list. It returns the rows to read.
func (g *Gate) BeginList(c *Principal, op *operation.Spec, in pager, kind string) (surehook.Page, error) {
	if err := g.Begin(c, op, in); err != nil {
		return surehook.Page{}, err
	}
	return in.Page(kind)
}

// BeginWebhook is Begin for a use case about one endpoint, which the caller must see.
func (g *Gate) BeginWebhook(ctx context.Context, c *Principal, op *operation.Spec, in any, id string) (*surehook.Endpoint, error) {
	if err := g.Begin(c, op, in); err != nil {
		return nil, err
	}
	return g.policy.Endpoint(ctx, c, id)
}

// BeginTenant is Begin for a use case about the tenant in its path, which the caller must see. It returns
// the tenant's ID. The tenant need not be registered.
func (g *Gate) BeginTenant(c *Principal, op *operation.Spec, in any, idOrUID string) (string, error) {
	if err := g.Begin(c, op, in); err != nil {
		return "", err
	}
	idOrUID = parse.TenantSegment(idOrUID)
	if idOrUID == "" || !accept.Printable(idOrUID) {
		return "", surehook.Invalid("id", "must be at most 200 printable ASCII characters without spaces")
	}
	id, err := c.TenantID(idOrUID)
	if err != nil {
		return "", err
	}
	if !c.Sees(id) {
		return "", surehook.Errorf(surehook.NotFound, "no such tenant")
	}
	return id, nil
}

// Changed follows a change that can take access away: of a key, an event type or a tenant's
// partner. An empty tenant means that the change can affect all.
type Changed func(ctx context.Context, tenant string)
