// Package forward posts the events of a temporary inbox to a local URL, signed as the
// server would sign them.
//
// Events are posted one at a time, in order. An event leaves the inbox only after it was
// sent, and every event that may have been lost is reported.
package forward

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
)

const (
	// pullWait is the length of one long poll. It is below the idle timeout of common proxies.
	pullWait = 30 * time.Second
	// apiTimeout detects a connection that died silently, for example while the laptop slept.
	apiTimeout = pullWait + 15*time.Second
	// cleanupTimeout keeps Ctrl-C prompt if the server does not respond.
	cleanupTimeout = 10 * time.Second
	// retryDelay is short enough that a restarted application gets its events at once.
	retryDelay = time.Second
)

// Options configure Run.
type Options struct {
	API    *client.Client
	HTTP   *http.Client // posts to URL; it must not follow redirects
	URL    string
	Types  []string // nil selects all types
	Secret string

	// These choose the format of the requests. By default, it is that of a new endpoint.
	Profile string                      // a name
	Draft   *surehook.ProfileDefinition // normalized; it wins over Profile
	Like    string                      // the ID of an endpoint, which also selects the events

	Timeout time.Duration // of one request to URL; 0 selects the endpoint's or the profile's

	Ready     func(Inbox)    // called for each new inbox, once it receives events
	Responded func(Response) // called for each event that was sent
	Notify    func(string)   // called with a message about a change of state or a loss
}

// forwarder is the state of one Run.
type forwarder struct {
	Options
	like   *client.Webhook // nil without Options.Like
	inbox  *inbox          // nil until one is opened, and after it is lost
	sender *sender

	serverDown bool // the outage was reported
	localDown  bool // likewise
}

// Run forwards events until ctx ends, and then removes the inbox. It returns an error if
// the first inbox cannot be opened, or if the server later refuses the API key.
func Run(ctx context.Context, opt Options) error {
	f := &forwarder{Options: opt}
	defer f.stop(ctx)
	err := f.open(ctx)
	for err == nil {
		err = f.handleError(ctx, f.step(ctx))
	}
	if ctx.Err() != nil {
		return nil // the end of ctx is the normal way to stop
	}
	return err
}

// open creates an inbox, and a sender for its profile.
func (f *forwarder) open(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	version, err := f.API.Version(ctx)
	if err != nil {
		return err
	}
	if f.Like != "" && f.like == nil {
		if f.like, err = readModel(ctx, &f.Options); err != nil {
			return err
		}
	}
	in, endpoint, err := openInbox(ctx, &f.Options, f.like)
	if err != nil {
		return err
	}
	f.inbox = in
	local, err := localEndpoint(&f.Options, f.like, endpoint)
	if err != nil {
		return err
	}
	if f.sender, err = newSender(f.Options, local, version); err != nil {
		return err
	}
	if f.like != nil && f.Timeout == 0 {
		f.sender.timeout = time.Duration(f.like.Effective.TimeoutMS) * time.Millisecond
	}
	in.Profile = local.Profile
	f.Ready(in.Inbox)
	return nil
}

// step forwards at most one event.
func (f *forwarder) step(ctx context.Context) error {
	if f.inbox == nil {
		if err := f.open(ctx); err != nil {
			return err
		}
	}
	wait := pullWait
	if f.serverDown {
		wait = 0 // so that the reconnection is reported without delay
	}
	page, err := f.inbox.next(ctx, wait)
	if err != nil {
		return err
	}
	if f.serverDown {
		f.serverDown = false
		f.Notify("Reconnected to the server.")
	}
	f.inbox.backlog = len(page.Items) > 0
	if f.inbox.backlog {
		if sent, err := f.send(ctx, page.Items[0]); !sent {
			return err // the next pull returns the same event, and keeps the session alive
		}
	}
	f.inbox.cursor = page.Next
	f.inbox.backlog = page.More
	return nil
}

// send posts an event and reports the response. If no connection to the application
// can be made, it waits for retryDelay and returns false. Any other failure counts as
// sent, so that an event that crashes the application cannot block the later ones.
func (f *forwarder) send(ctx context.Context, event client.Pulled) (sent bool, err error) {
	response := f.sender.post(ctx, event)
	if response.Err != nil && ctx.Err() != nil {
		return false, ctx.Err()
	}
	if response.unsent {
		if !f.localDown {
			f.Notify(fmt.Sprintf("Cannot connect to your application (%s). %s and later events wait until it is up.", response.Err, event.ID))
		}
		f.localDown = true
		return false, pause(ctx)
	}
	f.localDown = false
	f.Responded(response)
	return true, nil
}

// handleError recovers from the error of a step, or returns it if it ends the run.
func (f *forwarder) handleError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil {
		return nil
	}
	if gap := problemWithCode(err, surehook.CursorExpired); gap != nil {
		f.inbox.cursor = gap.Details.NextCursor
		f.Notify(describeGap(gap.Details.Dropped))
		return nil //nolint:nilerr // the gap was reported, and the run continues after it
	}
	if errors.Is(err, errInboxLost) {
		f.Notify("The inbox expired or was removed, so events may have been missed. Opening a new one.")
		_ = f.inbox.close(ctx) // opening the next inbox removes an endpoint that is left
		f.inbox = nil
		return pause(ctx)
	}
	if !isTemporary(err) {
		return err
	}
	if !f.serverDown {
		f.Notify(fmt.Sprintf("Lost the connection (%s). Reconnecting.", err))
	}
	f.serverDown = true
	return pause(ctx)
}

func describeGap(dropped int64) string {
	if dropped == 0 {
		return "The server was restored from a backup, so events may have been missed or may repeat."
	}
	return fmt.Sprintf("Missed events: %d. The inbox limit, retention or an erasure removed them before they were forwarded.", dropped)
}

// isTemporary reports whether a failed API request may succeed later. A response without
// a code comes from a proxy, whose status for a missing server can be anything.
func isTemporary(err error) bool {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Code == "" || p.Status >= http.StatusInternalServerError || p.Status == http.StatusTooManyRequests
	}
	_, unreachable := errors.AsType[*client.ReachError](err)
	_, unreadable := errors.AsType[*client.AnswerError](err)
	return unreachable || unreadable
}

// stop removes the inbox, and reports anything that is left undone.
func (f *forwarder) stop(ctx context.Context) {
	if f.inbox == nil {
		return
	}
	if f.inbox.backlog {
		f.Notify("Stopped before all events were forwarded.")
	}
	if err := f.inbox.close(ctx); err != nil {
		f.Notify(fmt.Sprintf("Cannot remove the endpoint %s (%s). It is disabled when its session expires.", f.inbox.WebhookID, err))
	}
}

func pause(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(retryDelay):
		return nil
	}
}
