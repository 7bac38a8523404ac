package endpoints

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// concurrentChecks keeps a few unresponsive hosts from delaying the others.
const concurrentChecks = 8

func hookCheckCmd(c *kit.CLI) *cobra.Command {
	var tenants []string
	cc := &cobra.Command{
		Use: "check [ID...]", Short: "Check DNS, connections and TLS of endpoints, without sending a request",
		Long: `Have the server resolve each endpoint's host, and connect and shake hands with each address.
Without IDs, this checks every enabled endpoint that has a URL, or those of --tenant.
It lists the failures, and exits with 1 unless every endpoint passes.

Checks share the server's --test-rate with test events, and the command waits for it.
With --json, it prints a line for each endpoint.`,
		RunE: c.Through(func(ctx context.Context, api *client.Client, ids []string) error {
			if len(ids) > 0 && len(tenants) > 0 {
				return &kit.ExitError{Code: kit.ExitUsage, Err: errors.New("give endpoint IDs or --tenant, not both")}
			}
			hooks, err := endpointsToCheck(ctx, api, ids, tenants)
			if err != nil {
				return err
			}
			return checkEndpoints(ctx, c, api, hooks)
		}),
	}
	cc.Flags().StringArrayVar(&tenants, "tenant", nil, "check only this tenant's endpoints; may be repeated")
	return cc
}

func endpointsToCheck(ctx context.Context, api *client.Client, ids, tenants []string) ([]client.Webhook, error) {
	if len(ids)+len(tenants) == 0 {
		return enabledReceivers(ctx, api, "")
	}
	var hooks []client.Webhook
	for _, id := range ids {
		hook, err := api.Webhook(ctx, id)
		if err != nil {
			return nil, fmt.Errorf("endpoint %q: %w", id, err)
		}
		hooks = append(hooks, hook)
	}
	for _, tenant := range slices.Compact(slices.Sorted(slices.Values(tenants))) {
		own, err := enabledReceivers(ctx, api, tenant)
		if err != nil {
			return nil, fmt.Errorf("tenant %q: %w", tenant, err)
		}
		hooks = append(hooks, own...)
	}
	return hooks, nil
}

// enabledReceivers fails if there are none, so that a misspelled tenant does not pass.
func enabledReceivers(ctx context.Context, api *client.Client, tenant string) ([]client.Webhook, error) {
	var hooks []client.Webhook
	for hook, err := range api.Webhooks(ctx, client.WebhookFilter{TenantID: tenant}) {
		if err != nil {
			return nil, err
		}
		awaitsTest := kit.Deref(hook.DisabledReason) == surehook.ReasonURLChanged // its new URL needs the check most
		if hook.URL != "" && (hook.Enabled || awaitsTest) {
			hooks = append(hooks, hook)
		}
	}
	if len(hooks) == 0 {
		return nil, errors.New("there is no enabled endpoint with a URL to check")
	}
	return hooks, nil
}

func checkEndpoints(ctx context.Context, c *kit.CLI, api *client.Client, hooks []client.Webhook) error {
	report := &checkReport{c: c, progress: c.Progress(), total: len(hooks), counts: map[string]int{}}
	report.showProgress()
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(concurrentChecks)
	for _, hook := range hooks {
		running.Go(func() error {
			check, err := checkWithinRate(ctx, api, hook.ID)
			if err != nil {
				return fmt.Errorf("checking %s: %w", hook.ID, err)
			}
			return report.add(hook, check)
		})
	}
	err := running.Wait()
	report.progress.End()
	if err != nil {
		return err
	}
	return report.finish()
}

// checkWithinRate repeats a check until the rate limit admits it. The client waits between its tries.
func checkWithinRate(ctx context.Context, api *client.Client, id string) (client.WebhookCheck, error) {
	for {
		check, err := api.CheckWebhook(ctx, id)
		problem, refused := errors.AsType[*client.Problem](err)
		switch {
		case !refused:
			return check, err
		case problem.Status == http.StatusNotFound: // an endpoint that was deleted meanwhile must not end a long run
			return client.WebhookCheck{WebhookID: id, Status: "failed", Addresses: []client.AddressCheck{{Error: problem.Code, Message: problem.Detail}}}, nil
		case problem.Code != "rate_limited":
			return check, err
		}
	}
}

// checkReport prints results as they arrive, so an interrupted run loses none.
type checkReport struct {
	c        *kit.CLI
	progress kit.Progress
	total    int

	mu     sync.Mutex
	done   int
	counts map[string]int // by status
}

func (r *checkReport) showProgress() {
	r.progress.Show("", fmt.Sprintf("checked %d of %d", r.done, r.total))
}

func (r *checkReport) add(hook client.Webhook, check client.WebhookCheck) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.showProgress()
	r.done++
	r.counts[check.Status]++
	if r.c.JSON {
		return r.c.Out.Value(struct {
			client.WebhookCheck
			TenantID *string `json:"tenant_id"`
			UID      string  `json:"uid,omitempty"`
			Origin   string  `json:"origin"`
		}{check, hook.TenantID, hook.UID, receiverOrigin(hook)})
	}
	if check.Status != "passed" || check.Unchecked > 0 {
		r.progress.End()
		r.printProblems(hook, check)
	}
	return nil
}

func (r *checkReport) printProblems(hook client.Webhook, check client.WebhookCheck) {
	owner := hook.Scope
	if id := kit.Deref(hook.TenantID) + kit.Deref(hook.PartnerID); id != "" {
		owner += " " + id
	}
	if hook.UID != "" {
		owner += ", uid " + hook.UID
	}
	r.c.Out.Line("%s  %s  %s  %s", check.Status, hook.ID, owner, receiverOrigin(hook))
	for _, a := range check.Addresses {
		switch {
		case a.Error == "":
			r.c.Out.Line("  %s  passed", a.Address)
		case a.Address == "":
			r.c.Out.Line("  %s: %s", a.Error, a.Message)
		default:
			r.c.Out.Line("  %s  %s: %s", a.Address, a.Error, a.Message)
		}
	}
	if check.Unchecked > 0 {
		r.c.Out.Line("  not checked: %d more", check.Unchecked)
	}
}

// receiverOrigin leaves out the path and query, which the check does not use and which can be secret.
func receiverOrigin(hook client.Webhook) string {
	u, err := url.Parse(hook.URL)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

func (r *checkReport) finish() error {
	if !r.c.JSON {
		r.c.Out.Line("%d passed, %d partial, %d failed", r.counts["passed"], r.counts["partial"], r.counts["failed"])
	}
	if r.counts["passed"] < r.total {
		return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
	}
	return nil
}
