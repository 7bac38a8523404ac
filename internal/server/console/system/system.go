package system

import (
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/server/console/kit/verdict"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/status"
)

// page is what runs here.
type page struct {
	Verdict verdict.Card
	Status  *status.SystemStatus // nil if the page has only the verdict
	Busy    []busyQueue
	Email   status.EmailFailures
}

// busyQueue is one of this node's busiest endpoint queues.
type busyQueue struct {
	status.LaneView
	Endpoint *display.Endpoint // nil if it was deleted
}

func show(v *session.Visit) error {
	current, err := session.Call(v, v.Service.Status.GetStatus, status.GetStatusRequest{VerdictOnly: true})
	if err != nil {
		return err
	}
	system, err := session.Call(v, v.Service.Status.GetSystemStatus, apitypes.NoInput{})
	if err != nil && len(current.Problems) > 0 { // they explain the error
		return v.Show("system.html", page{Verdict: verdict.Card{Status: current}})
	}
	if err != nil {
		return err
	}
	lanes, err := session.Call(v, v.Service.Status.ListQueues, apitypes.NoInput{})
	if err != nil {
		return err
	}
	ids := make([]string, len(lanes.Items))
	for i, l := range lanes.Items {
		ids[i] = string(l.WebhookID)
	}
	names := display.EndpointsByID(v, ids...)
	email, err := session.Call(v, v.Service.Status.ListEmailFailures, status.EmailFailuresRequest{})
	if err != nil {
		return err
	}
	p := page{Verdict: verdict.Card{Status: current, Partial: true}, Status: &system, Email: email}
	for _, l := range lanes.Items {
		p.Busy = append(p.Busy, busyQueue{l, names[string(l.WebhookID)]})
	}
	return v.Show("system.html", p)
}

// TenantIDs lists the tenants that the page names.
func (p page) TenantIDs() []string {
	return tables.TenantIDs(p.Email.Items, func(f status.EmailFailure) string { return f.TenantID })
}
