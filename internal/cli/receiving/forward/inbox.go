package forward

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
)

const (
	sessionPrefix = "forward-"
	description   = "Temporary endpoint of surehook forward"
)

var errInboxLost = errors.New("the inbox no longer receives events")

// Inbox describes the pull endpoint that collects a run's events.
type Inbox struct {
	WebhookID string
	Profile   string // of the requests
}

// inbox is a pull session with one endpoint. The session has a random ID, so runs that
// share an API key are independent, and the server ends it if the process is killed.
type inbox struct {
	Inbox
	api     *client.Client
	session string
	tenant  string // of the session; empty for the API key's scope
	cursor  string // after the last event that was sent
	backlog bool   // an event is known to wait
}

// openInbox also returns the inbox's endpoint. like may be nil.
func openInbox(ctx context.Context, opt *Options, like *client.Webhook) (*inbox, *client.Webhook, error) {
	in := &inbox{api: opt.API, session: sessionPrefix + strings.ToLower(rand.Text())}
	if like != nil {
		in.tenant = text(like.TenantID)
	}
	// The first pull opens the session. With its cursor, the server reports even a loss
	// that precedes the first event.
	page, err := in.api.Pull(ctx, in.path(), client.PullInput{})
	if err != nil {
		return nil, nil, err
	}
	in.cursor = page.Next
	removeAbandoned(ctx, in.api)
	endpoint, err := in.createEndpoint(ctx, opt, like)
	if err != nil {
		_ = in.close(ctx) // otherwise the session expires
		return nil, nil, err
	}
	in.WebhookID = endpoint.ID
	return in, &endpoint, nil
}

func (in *inbox) createEndpoint(ctx context.Context, opt *Options, like *client.Webhook) (endpoint client.Webhook, err error) {
	session := client.Session{ID: in.session}
	if in.tenant == "" {
		if session, err = in.api.Session(ctx, in.session); err != nil { // it has the key's scope
			return endpoint, err
		}
	}
	input, err := inboxInput(opt, like, session)
	if err != nil {
		return endpoint, err
	}
	return in.api.CreateWebhook(ctx, input)
}

// removeAbandoned deletes the endpoints of runs that were killed and whose sessions have
// ended, because they count toward the endpoint limit. It ignores errors: listing requires
// the read permission, which forwarding does not.
func removeAbandoned(ctx context.Context, api *client.Client) {
	for endpoint, err := range api.Webhooks(ctx, client.WebhookFilter{Enabled: "false", Search: description}) {
		if err != nil {
			return
		}
		if isAbandoned(endpoint) {
			_ = api.DeleteWebhook(ctx, endpoint.ID)
		}
	}
}

func isAbandoned(endpoint client.Webhook) bool {
	if endpoint.SessionID == nil || endpoint.DisabledReason == nil {
		return false
	}
	return strings.HasPrefix(*endpoint.SessionID, sessionPrefix) && *endpoint.DisabledReason == surehook.ReasonSession
}

func (in *inbox) path() client.Inbox { return client.SessionInbox(in.session, in.tenant) }

// next acknowledges the events up to the cursor, and returns a page of at most one event.
// Reading no further ahead keeps the position exact and the session alive.
func (in *inbox) next(ctx context.Context, wait time.Duration) (client.PullPage, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	page, err := in.api.Pull(ctx, in.path(), client.PullInput{Cursor: in.cursor, Limit: 1, Wait: wait})
	if isSessionGone(err) {
		return page, errInboxLost
	}
	if err != nil {
		return page, err
	}
	if len(page.Items) == 0 && in.isEndpointGone(ctx) {
		return page, errInboxLost
	}
	return page, nil
}

// isSessionGone reports whether a pull failed because its session ended. A server that
// has forgotten the session opens another under the same ID, and refuses the cursor.
func isSessionGone(err error) bool {
	if p := problemWithCode(err, surehook.InvalidRequest); p != nil {
		return slices.ContainsFunc(p.Errors, func(field client.FieldError) bool { return strings.HasSuffix(field.Path, "cursor") })
	}
	return problemWithCode(err, surehook.NotAlive) != nil
}

// isEndpointGone reports whether the endpoint is known to be deleted or disabled, which a
// pull cannot tell from an idle inbox.
func (in *inbox) isEndpointGone(ctx context.Context) bool {
	endpoint, err := in.api.Webhook(ctx, in.WebhookID)
	if err != nil {
		return problemWithCode(err, surehook.NotFound) != nil
	}
	return !endpoint.Enabled
}

// close deletes the endpoint and ends the session, even if ctx has ended. A session with
// a backlog is left to expire: the server discards a deleted endpoint's events in the
// background, and ending the session first would turn them into dead letters.
func (in *inbox) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	var err error
	if in.WebhookID != "" {
		_, _ = in.api.Ack(ctx, in.path(), in.cursor) // only completes the delivery log
		err = in.api.DeleteWebhook(ctx, in.WebhookID)
	}
	if !in.backlog {
		_ = in.api.CloseSession(ctx, in.session) // otherwise it expires
	}
	if problemWithCode(err, surehook.NotFound) != nil {
		return nil
	}
	return err
}

// problemWithCode returns the server's error if it has the given code, or else nil.
func problemWithCode(err error, code surehook.ErrorCode) *client.Problem {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok || p.Code != string(code) {
		return nil
	}
	return p
}
