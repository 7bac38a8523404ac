package receiving

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/customprofiles"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving/forward"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/signing"
)

// maxForwardTimeout is half of a session's default idle time, because nothing keeps the
// session alive during a request.
const maxForwardTimeout = 30 * time.Minute

type forwardFlags struct {
	types       []string
	profile     string
	like        string
	secret      secretFlags
	printSecret bool
	timeout     time.Duration
}

// ForwardCmd returns the forward command.
func ForwardCmd(c *kit.CLI) *cobra.Command {
	var f forwardFlags
	cc := &cobra.Command{
		Use:   "forward URL",
		Short: "Post new events to a local URL, signed as in production",
		Long: `Open a temporary inbox, post each new event to URL, and print the response. Requests have
the body and headers of the profile that a new endpoint would get, or of --profile. With
--like, they are those of an existing endpoint, but signed with the local secret. Ctrl-C
removes the inbox.

The API key needs the events:pull and webhooks:manage permissions. The signing secret is
derived from the key, so it stays the same between runs, unless you set your own.

While no connection to URL can be made, events wait. Otherwise each event is sent once, and
redirects are not followed.`,
		Example: "  surehook forward http://localhost:3000/hook --type 'order.*'\n  export WEBHOOK_SECRET=$(surehook forward --print-secret)",
		Args: func(cc *cobra.Command, args []string) error {
			if f.printSecret {
				return kit.UpTo(1)(cc, args)
			}
			return kit.Exactly("URL")(cc, args)
		},
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			secret, derived, err := forwardSecret(c, f.secret)
			if err != nil {
				return err
			}
			if f.printSecret {
				return printForwardSecret(c, secret)
			}
			target, err := f.check(args[0])
			if err != nil {
				return err
			}
			ctx, stop := untilHangup(ctx)
			defer stop()
			view := &forwardView{c: c, url: target.Redacted()}
			if derived {
				view.secret = secret
			}
			local := *forwarder
			local.Timeout = 0 // Run sets one for each request
			opt := forward.Options{API: api, HTTP: &local, URL: target.String(), Types: f.types, Secret: secret, Profile: f.profile, Like: f.like, Timeout: f.timeout,
				Ready: view.ready, Responded: view.responded, Notify: func(message string) { c.Say("%s", kit.OneLine(message)) }}
			if customprofiles.IsProfileFile(f.profile) {
				if opt.Draft, err = customprofiles.ReadDefinition(ctx, c, f.profile); err != nil {
					return err
				}
			}
			return explainForward(forward.Run(ctx, opt))
		}),
	}
	fl := cc.Flags()
	fl.StringSliceVar(&f.types, "type", nil, "event types to forward, such as order.paid or order.* (default: all)")
	fl.StringVar(&f.profile, "profile", "", "send with this profile: a name, or a file with a custom one")
	fl.StringVar(&f.like, "like", "", "ID of an endpoint whose events and format to use; needs the read permission")
	cc.MarkFlagsMutuallyExclusive("profile", "like")
	fl.BoolVar(&f.printSecret, "print-secret", false, "print only the signing secret and exit")
	fl.StringVar(&f.secret.text, "secret", "", "your own signing secret; visible in the process list, so prefer [SUREHOOK_SECRET]")
	fl.StringVar(&f.secret.file, "secret-file", "", "file with your own signing secret; - for standard input")
	fl.DurationVar(&f.timeout, "timeout", 0, "how long to wait for each response, up to 30m (default: the profile's timeout)")
	return cc
}

// untilHangup ends ctx when the terminal closes, so that the inbox is removed then too.
func untilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) { // as under nohup
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}

// check validates the flags and parses the URL.
func (f *forwardFlags) check(rawURL string) (*url.URL, error) {
	if f.timeout < 0 || f.timeout > maxForwardTimeout {
		return nil, kit.Usage("--timeout must be between 0 and 30m")
	}
	invalid := kit.Usage("URL must begin with http:// or https:// and name a host, such as http://localhost:3000/hook")
	target, err := url.Parse(rawURL)
	if err != nil {
		return nil, invalid
	}
	if target.Hostname() == "" || target.Scheme != "http" && target.Scheme != "https" {
		return nil, invalid
	}
	if port := target.Port(); port != "" {
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return nil, kit.Usage("the URL's port must be at most 65535")
		}
	}
	return target, nil
}

// forwardSecret returns the user's own secret, or else the one derived from the API key.
func forwardSecret(c *kit.CLI, own secretFlags) (secret string, derived bool, err error) {
	if own == (secretFlags{}) && c.Env.Getenv("SUREHOOK_SECRET") == "" {
		return forward.Secret(c.Env.Getenv("SUREHOOK_KEY")), true, nil
	}
	own.wholeText = true
	list, err := own.read(c)
	if err != nil {
		return "", false, err
	}
	if len(list) > 1 {
		return "", false, kit.Usage("forward takes one signing secret, but %d are set", len(list))
	}
	return list[0], false, nil
}

func printForwardSecret(c *kit.CLI, secret string) error {
	if c.JSON {
		return c.Out.Value(map[string]string{"secret": secret})
	}
	c.Out.Line("%s", secret)
	return nil
}

// explainForward adds the hints that are specific to this command.
func explainForward(err error) error {
	if _, ok := errors.AsType[*signing.KeyError](err); ok {
		return badSecret(err)
	}
	if _, ok := errors.AsType[*hmacsig.KeyError](err); ok {
		return kit.Fail(kit.ExitUsage, "set SUREHOOK_SECRET to such a secret, for example the output of: openssl rand -hex 32", "%w", err)
	}
	if _, ok := errors.AsType[*forward.UnsupportedError](err); ok {
		return kit.Fail(kit.ExitUsage, "use --profile instead", "%w", err)
	}
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case !ok:
		return err
	case p.Details.Required == surehook.PermEventsPull, p.Details.Required == surehook.PermWebhooksManage:
		return kit.Fail(kit.ExitRefused, "forward needs the events:pull and webhooks:manage permissions; an admin can create such a key with "+
			"surehook keys create --tenant TENANT --permission events:pull --permission webhooks:manage --permission read", "%w", err)
	case p.Details.Required == surehook.PermRead:
		return kit.Fail(kit.ExitRefused, "--like needs the read permission", "%w", err)
	case p.Details.Required != "":
		return kit.Fail(kit.ExitRefused, "use --type to select only event types that this key may receive", "%w", err)
	case p.Code == string(surehook.LimitReached):
		return kit.Fail(kit.ExitFailed, "forward needs one endpoint while it runs; find an unused one with surehook endpoints list, and delete it", "%w", err)
	}
	return err
}

// forwardView prints the progress of forward.
type forwardView struct {
	c      *kit.CLI
	url    string
	secret string // empty if it is the user's own, which is not printed
	hinted bool   // the command that resends an event was shown for this inbox
}

// forwardReady and forwardResponse are the lines of --json.
type forwardReady struct {
	Kind      string `json:"kind"`
	URL       string `json:"url"`
	WebhookID string `json:"webhook_id"`
	Profile   string `json:"profile"`
	Secret    string `json:"secret,omitempty"`
}

type forwardResponse struct {
	Kind       string `json:"kind"`
	Time       string `json:"time"`
	ID         string `json:"id"`
	Type       string `json:"type"`
	Status     int    `json:"status,omitempty"`
	DurationMS int64  `json:"duration_ms"`
	Location   string `json:"location,omitempty"`
	Body       string `json:"body,omitempty"`
	Error      string `json:"error,omitempty"`
}

func (v *forwardView) ready(in forward.Inbox) {
	v.hinted = false
	out := v.c.Out
	if v.c.JSON {
		_ = out.Value(forwardReady{Kind: "ready", URL: v.url, WebhookID: in.WebhookID, Profile: in.Profile, Secret: v.secret}) // as in Output.Line
		return
	}
	out.Line("Forwarding to %s with the %s profile. Press Ctrl-C to stop.", v.url, in.Profile)
	if v.secret == "" {
		out.Line("Signing with your own secret.")
		return
	}
	out.Line("Signing secret: %s", out.Paint(kit.Bold, v.secret))
}

func (v *forwardView) responded(r forward.Response) {
	out := v.c.Out
	line := forwardResponse{Kind: "response", Time: kit.Clock(r.Time), ID: r.Event.ID, Type: r.Event.Type, Status: r.Status,
		DurationMS: r.Duration.Milliseconds(), Location: r.Location, Body: strings.ToValidUTF8(string(r.Body), "�")}
	status := strconv.Itoa(r.Status)
	detail := strings.TrimSpace(line.Body)
	switch {
	case r.Err != nil:
		line.Error = r.Err.Error()
		status = "ERR"
		detail = line.Error
	case r.Location != "" && r.Status < http.StatusBadRequest:
		detail = "the redirect to " + r.Location + " was not followed"
	}
	if v.c.JSON {
		_ = out.Value(line) // as in Output.Line
		return
	}
	const row = "%s  %s  %7s  %s  %s"
	if r.Status >= http.StatusOK && r.Status < http.StatusMultipleChoices {
		out.Line(row, line.Time, out.Paint(kit.Green, status), kit.Duration(r.Duration), line.Type, line.ID)
		return
	}
	out.Line(row, line.Time, out.Paint(kit.Red, status), kit.Duration(r.Duration), line.Type, line.ID)
	if detail != "" {
		out.Line("  %s", detail)
	}
	if !v.hinted {
		v.hinted = true
		v.c.Hint("Failed events are not retried. To send one again, run: surehook endpoints replay %s --event ID", kit.OneLine(r.Event.WebhookID))
	}
}
