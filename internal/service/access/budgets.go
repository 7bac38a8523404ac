package access

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"time"

	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/service/operation"
)

const (
	// DefaultExpensiveRequests lets one account run two, and leaves two for the others.
	DefaultExpensiveRequests = 4

	// ExpensiveWait is long enough for several searches to finish.
	ExpensiveWait = 3 * time.Second
	// LookupWait equals a store's time limit for one read, so a lookup is refused no sooner than it would fail.
	LookupWait = 5 * time.Second

	// The working memory that a call reserves. A search holds a batch of data and its
	// case-folded copy; an export holds its page's data, and the encoded response.
	lookupMemory    = 1 << 20
	expensiveMemory = 8 << 20
	exportMemory    = 3 * MaxPageData

	// MaxPageData is the size of event data at which a page ends early.
	MaxPageData = 16 << 20

	// lookupsPerCore keeps the cores busy while some of an account's lookups wait for the
	// database. The node runs the lookups of busyAccounts such accounts at once.
	lookupsPerCore = 2
	busyAccounts   = 4
	lookupBudget   = 64 << 20

	// expensiveBudget, for each DefaultExpensiveRequests, holds two exports and two searches,
	// with room for responses that are being sent.
	expensiveBudget = 128 << 20
)

// budgets holds the queues in which calls wait for their turn.
type budgets struct{ lookups, expensive *budget.Queue }

func newBudgets(l RequestLimits) budgets {
	lookups := lookupsPerCore * max(runtime.GOMAXPROCS(0), 2)
	expensive := cmp.Or(l.ExpensiveRequests, DefaultExpensiveRequests)
	memory := expensiveBudget * int64(max(expensive, DefaultExpensiveRequests)) / DefaultExpensiveRequests
	return budgets{
		lookups: budget.NewQueue(budget.Limits{
			Turns: busyAccounts * lookups, AccountTurns: lookups,
			Bytes: lookupBudget, AccountBytes: lookupBudget / 2,
		}),
		expensive: budget.NewQueue(budget.Limits{
			Turns: expensive, AccountTurns: max(expensive/2, 1),
			Bytes: memory, AccountBytes: memory - exportMemory, // another account's export always fits
		}),
	}
}

func (b budgets) need(cost operation.Cost) budget.Need {
	switch cost {
	case operation.Lookup:
		return budget.Need{Class: budget.Cheap, Queue: b.lookups, Bytes: lookupMemory, Timeout: LookupWait}
	case operation.Expensive:
		return budget.Need{Class: budget.Expensive, Queue: b.expensive, Bytes: expensiveMemory, Timeout: ExpensiveWait}
	case operation.Export:
		return budget.Need{Class: budget.Expensive, Queue: b.expensive, Bytes: exportMemory, Timeout: ExpensiveWait}
	default:
		return budget.Need{Class: budget.Cheap}
	}
}

// BudgetStats returns the use of each budget, by the name of its limit.
func (g *Gate) BudgetStats() map[string]budget.Stats {
	return map[string]budget.Stats{limitReads: g.budgets.lookups.Stats(), limitExpensive: g.budgets.expensive.Stats()}
}

// spending is the state that the calls of one request share.
type spending struct {
	request *budget.Request
	changed bool // a call has changed something, so the request is no longer safe to refuse
}

// Attach makes the caller's use cases wait for the budgets, on behalf of the request that
// budget.Serve put in ctx. Every transport calls it after authentication.
func (c *Principal) Attach(ctx context.Context) {
	if request := budget.From(ctx); request != nil {
		c.spending = &spending{request: request}
	}
}

// TakeTurn waits until the caller may run a call of the given cost. The turn lasts until
// the transport writes the response.
func (g *Gate) TakeTurn(c *Principal, cost operation.Cost) error {
	return g.TakeTurnAs(c, c.Account(), cost)
}

// TakeTurnAs is TakeTurn for a call that the caller makes for another account.
func (g *Gate) TakeTurnAs(c *Principal, account Account, cost operation.Cost) error {
	if c.spending == nil {
		return nil
	}
	need := g.budgets.need(cost)
	if c.spending.changed {
		need.Timeout = budget.NoTimeout
	}
	if cost == operation.Change {
		c.spending.changed = true
	}
	err := c.spending.request.Enter(budget.Account(account), need)
	if !errors.Is(err, budget.ErrBusy) {
		return err
	}
	if cost == operation.Lookup {
		return NewRateLimitError(limitReads, time.Second, "too many reads are in progress, or their responses are being read too slowly")
	}
	return NewRateLimitError(limitExpensive, time.Second, "too many expensive requests are in progress, such as searches, statistics and replays")
}
