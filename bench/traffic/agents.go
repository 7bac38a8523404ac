package traffic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/client"
)

const (
	renewEvery  = 10 * time.Minute
	agentSecret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3"
)

// agents are MCP clients with one subscription each. They share the published events' tenant
// and type, which is the worst case for routing, and select other subjects or identities.
type agents struct {
	rig      *rig
	api      *client.Client
	callback string
	count    int
	renewals int
}

// startAgents creates the subscriptions, and delivers an event to those that renew in the first
// minute, so that a measured renewal has a delivery to report.
// Their callback then closes, so a renewal that needs a challenge fails the run.
func (r *rig) startAgents(ctx context.Context, count int) *agents {
	requests := make(chan struct{}, count+renewedPerMinute(count)) // challenges and deliveries
	callback := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		_, _ = io.Copy(w, req.Body) // a failure fails the challenge
		select {
		case requests <- struct{}{}:
		default:
		}
	}))
	defer callback.Close()
	a := &agents{rig: r, callback: callback.URL, count: count}
	if err := a.subscribeAll(ctx); err != nil {
		r.fail(fmt.Errorf("create the subscriptions: %w", err))
		return a
	}
	for range cap(requests) {
		select {
		case <-requests:
		case <-time.After(time.Minute):
			r.fail(errors.New("a subscription did not get its event"))
			return a
		}
	}
	return a
}

func renewedPerMinute(count int) int { return count / int(renewEvery/time.Minute) }

func (a *agents) subscribeAll(ctx context.Context) (err error) {
	if a.api, err = client.New("http://"+a.rig.nodes[0].addr, a.rig.adminKey); err != nil {
		return err
	}
	if _, err := a.api.PutEventType(ctx, client.EventType{Name: eventType}); err != nil {
		return err
	}
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(8)
	for i := range a.count {
		calls.Go(func() error {
			if err := a.subscribe(ctx, i); err != nil {
				return err
			}
			if i >= renewedPerMinute(a.count) {
				return nil
			}
			selected := fmt.Sprint("other-", i)
			_, err := a.api.Publish(ctx, client.Event{Type: eventType, TenantID: deploymentTenant, Subjects: []string{selected}, IdentityID: selected, Data: json.RawMessage(`{}`)})
			return err
		})
	}
	return calls.Wait()
}

func (a *agents) subscribe(ctx context.Context, i int) error {
	argument := []string{"subject", "identity"}[i%2]
	params := fmt.Appendf(nil, `{"name":%q,"arguments":{%q:"other-%d"},"delivery":{"mode":"webhook","url":%q,"secret":%q}}`,
		eventType, argument, i, a.callback, agentSecret)
	return forwardMCP(ctx, a.api, client.ForwardedMCPCall{TenantID: deploymentTenant, User: fmt.Sprint("user-", i),
		MCPCall: client.MCPCall{Method: "events/subscribe", Params: params}})
}

// forwardMCP also returns the error of the JSON-RPC response.
func forwardMCP(ctx context.Context, api *client.Client, call client.ForwardedMCPCall) error {
	response, err := api.ForwardMCP(ctx, call)
	if response.Error != nil {
		return errors.New(response.Error.Message)
	}
	return err
}

// keepRenewing renews the subscriptions in turn until stop is called. A slow renewal does not delay the next.
func (a *agents) keepRenewing(ctx context.Context) (stop func()) {
	stopped := make(chan struct{})
	var calls sync.WaitGroup
	calls.Go(func() {
		for tick := time.Tick(renewEvery / time.Duration(a.count)); ; a.renewals++ {
			select {
			case <-stopped:
				return
			case <-tick:
			}
			i := a.renewals % a.count
			calls.Go(func() {
				if err := a.subscribe(ctx, i); err != nil {
					a.rig.fail(fmt.Errorf("renew a subscription: %w", err))
				}
			})
		}
	})
	return func() {
		close(stopped)
		calls.Wait()
	}
}
