package events

import (
	"cmp"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// listedTrouble is how many undelivered endpoints the outcome names. The timeline has them all.
const listedTrouble = 3

// State is the delivery's status, or retrying if it is pending, its last attempt failed, and nothing else holds it back.
func (d delivery) State() string {
	if d.Status != "pending" || d.LastError == "" {
		return d.Status
	}
	if d.Lane.Held || d.Endpoint != nil && !d.Endpoint.Active() {
		return d.Status
	}
	return "retrying"
}

// Run is the status of the latest run of attempts, which may be the replay of a delivered event.
func (d delivery) Run() string { return cmp.Or(d.ReplayStatus, d.Status) }

// Success returns the attempt that first delivered the event, or nil if the page does not have it.
func (d delivery) Success() *display.Attempt {
	i := slices.IndexFunc(d.Tries, func(a display.Attempt) bool { return a.Status == "succeeded" })
	if i < 0 {
		return nil
	}
	return &d.Tries[i]
}

// Next is the time of the next attempt. It is zero if that is due now, or unknown.
func (d delivery) Next() format.Time {
	if d.Overdue { // an open circuit breaker may admit another delivery first
		return format.Time{}
	}
	if d.Lane.Until.Time().After(d.NextAttemptAt.Time()) { // no request starts while the circuit breaker is open
		return d.Lane.Until
	}
	return d.NextAttemptAt
}

// sortDeliveries puts failed deliveries first, and successful ones last.
func (p *page) sortDeliveries() {
	order := []string{"dead", "retrying", "pending", "canceled", "succeeded"}
	slices.SortStableFunc(p.Deliveries, func(a, b delivery) int {
		return cmp.Compare(slices.Index(order, a.State()), slices.Index(order, b.State()))
	})
}

// undelivered returns the deliveries that have not succeeded.
func (p page) undelivered() []delivery {
	return slices.DeleteFunc(slices.Clone(p.Deliveries), func(d delivery) bool { return d.Status == "succeeded" })
}

// Trouble returns the deliveries that the outcome explains.
func (p page) Trouble() []delivery {
	trouble := p.undelivered()
	return trouble[:min(len(trouble), listedTrouble)]
}

// MoreTrouble counts the other deliveries that have not succeeded.
func (p page) MoreTrouble() int { return len(p.undelivered()) - len(p.Trouble()) }

// Schedule is the event's own status, or "" if all of its deliveries have ended before its time.
func (p page) Schedule() string {
	pending := p.More || slices.ContainsFunc(p.Deliveries, func(d delivery) bool { return d.Status == "pending" })
	if p.Event.Status == "scheduled" && len(p.Deliveries) > 0 && !pending {
		return ""
	}
	return p.Event.Status
}

// Delivered counts the deliveries that have succeeded.
func (p page) Delivered() int { return len(p.Deliveries) - len(p.undelivered()) }

// Skipped counts the subscribed endpoints that got no delivery because they were disabled.
func (p page) Skipped() int {
	n := 0
	for _, x := range p.Exclusions {
		if x.Reason == "disabled" {
			n++
		}
	}
	return n
}

// Recipients counts the endpoints that the event was meant for.
func (p page) Recipients() int { return len(p.Deliveries) + p.Skipped() }

// Tone is the class of the outcome's card.
func (p page) Tone() string {
	switch {
	case p.Schedule() != "":
		return ""
	case len(p.Attempts) > 0 && p.Attempts[0].Status == "succeeded":
		return "good"
	case len(p.Attempts) > 0:
		return "bad"
	case len(p.Deliveries) == 0:
		return "warn"
	case p.Deliveries[0].Status == "dead":
		return "bad"
	case p.Deliveries[0].Status == "canceled" && p.Skipped() == 0:
		return ""
	case p.Delivered() < p.Recipients():
		return "warn"
	case p.More: // the others may have failed
		return ""
	}
	return "good"
}

// LacksTenant reports that the publisher named no tenant, so the event could reach no tenant's endpoint.
func (p page) LacksTenant() bool {
	return p.Event.TenantID == "" && !p.Event.IsTest() && !surehook.IsOperational(p.Event.Type)
}

// findBlocker sets Blocker if the first delivery waits, without an attempt of its own, for a failing receiver.
func (p *page) findBlocker(v *session.Visit) {
	if len(p.Deliveries) == 0 {
		return
	}
	d := &p.Deliveries[0]
	if d.State() != "pending" || d.Endpoint == nil || !d.Endpoint.HasErrors() {
		return
	}
	in := history.ListWebhookAttemptsRequest{ByWebhook: apitypes.ByWebhook{ID: d.WebhookID}, Listing: paging.Listing{Limit: 1}}
	latest, _ := display.ListAttempts(v, in) // the outcome then omits the error
	if len(latest.Items) > 0 && latest.Items[0].Status != "succeeded" {
		d.Blocker = &latest.Items[0]
	}
}
