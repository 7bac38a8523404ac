package receiving

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving/diagnose"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/signing"
)

const (
	maxShown    = 2 << 10  // of a body, on the screen
	maxListened = 16 << 20 // of a body that is taken
	maxCounted  = 100_000  // events of which the attempts are counted
)

// listener is a receiver for people: it verifies and prints.
type listener struct {
	c       *kit.CLI
	scheme  string
	secrets []string           // empty: nothing is verified
	rc      *receiver.Receiver // nil with it
	custom  *listenedProfile   // replaces scheme and rc; nil without a custom profile
	status  int
	fail    failRule
	delay   time.Duration
	forward *url.URL
	record  *os.File
	full    bool
	raw     bool
	left    int // requests until it ends; 0: any number
	now     func() time.Time

	mu   sync.Mutex
	seen map[string]int // how often an event has come
	done chan struct{}
}

// failRule is --fail: the first requests of each event are answered so.
type failRule struct{ status, times int }

// String implements pflag.Value.
func (f *failRule) String() string {
	if f.times == 0 {
		return ""
	}
	return strconv.Itoa(f.status) + ":" + strconv.Itoa(f.times)
}

// Set implements pflag.Value.
func (f *failRule) Set(s string) error {
	status, times, ok := strings.Cut(s, ":")
	if !ok {
		times = "1"
	}
	var err1, err2 error
	f.status, err1 = strconv.Atoi(status)
	f.times, err2 = strconv.Atoi(times)
	if err1 != nil || err2 != nil || f.status < 300 || f.status > 599 || f.times < 1 {
		return errors.New("must be STATUS:COUNT with a status from 300 to 599, such as 500:3")
	}
	return nil
}

// Type implements pflag.Value.
func (f *failRule) Type() string { return "STATUS:N" }

// listenFlags are what becomes a listener.
type listenFlags struct {
	secret                        secretFlags
	profile                       profileFlags
	addr, forward, record, replay string
	again                         bool
}

// ListenCmd returns the listen command.
func ListenCmd(c *kit.CLI) *cobra.Command {
	var fl listenFlags
	l := &listener{c: c, now: time.Now, done: make(chan struct{}), seen: map[string]int{}}
	listen := &cobra.Command{
		Use:   "listen",
		Short: "Run a local receiver that prints and verifies webhooks",
		Long: `Receive webhooks on any path and print them. If a signing secret is set, a request with
an invalid signature gets a 401 response, and the likely cause is printed. A batch is
printed event by event. A sentinel's verification challenge is answered, and does not
count for --count; with --forward, your application must answer it.

With --profile, requests are verified as a custom profile describes them, with the secret
as text. A header that has the secret is hidden in the output, but not in a recording.

Use --fail, --delay and --status to simulate a failing receiver.

--forward passes accepted requests unchanged to your application and returns its
response. --record saves requests as JSON lines. --replay prints a recording, or sends
it to --forward. Add --sign-again to replace expired timestamps and signatures.`,
		Example: "  SUREHOOK_SECRET=whsec_… surehook listen --addr 127.0.0.1:9000\n  surehook listen --fail 500:3 --delay 2s\n" +
			"  surehook listen --forward http://localhost:3000/hook --record got.jsonl\n  surehook listen --replay got.jsonl --forward http://localhost:3000/hook --sign-again",
		Args: kit.Exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return l.start(ctx, &fl)
		},
	}
	fl.secret.add(listen.Flags())
	f := listen.Flags()
	f.StringVar(&fl.addr, "addr", "127.0.0.1:9000", "address to listen on")
	f.StringVar(&l.scheme, "scheme", "standard", "signature scheme: standard, purple-wolf, github, stripe, shopify or slack")
	kit.Offer(listen, "scheme", diagnose.Schemes()...)
	fl.profile.add(listen)
	f.IntVar(&l.status, "status", 200, "HTTP status to respond with")
	kit.Offer(listen, "status", "200", "204", "400", "410", "429", "500", "503")
	f.Var(&l.fail, "fail", "fail the first N requests for each event with this status, such as 500:3")
	kit.Offer(listen, "fail", "500:3", "503:1", "429:2")
	f.DurationVar(&l.delay, "delay", 0, "delay before each response")
	f.StringVar(&fl.forward, "forward", "", "forward accepted requests to this URL and return its response")
	f.StringVar(&fl.record, "record", "", "append each request to this file as a JSON line")
	f.StringVar(&fl.replay, "replay", "", "read requests from a --record file instead of listening")
	f.BoolVar(&fl.again, "sign-again", false, "with --replay and --forward: use a fresh timestamp and signature")
	f.IntVar(&l.left, "count", 0, "exit after this many requests")
	f.BoolVar(&l.full, "full", false, "print all headers and the whole body instead of its first 2 KiB")
	f.BoolVar(&l.raw, "raw", false, "print bodies without reformatting")
	c.GroupFlags(listen, "addr secret-file forward count full",
		kit.Flags("Signatures", "secret scheme profile tenant uid url"),
		kit.Flags("Simulating a failing receiver", "status fail delay"),
		kit.Flags("Output and recordings", "raw record replay sign-again"))
	return listen
}

// start checks the flags, and listens or replays.
func (l *listener) start(ctx context.Context, fl *listenFlags) error {
	if l.status < 200 || l.status > 599 {
		return kit.Usage("--status must be 200 to 599")
	}
	if l.delay < 0 {
		return kit.Usage("--delay must not be negative")
	}
	format, err := fl.profile.load(ctx, l.c, &l.scheme)
	if err != nil {
		return err
	}
	if format != nil {
		l.custom = &listenedProfile{format: format, receiver: fl.profile.receiver}
		l.scheme = fl.profile.profile
	}
	if fl.secret.text != "" || fl.secret.file != "" || l.c.Env.Getenv("SUREHOOK_SECRET") != "" {
		fl.secret.wholeText = format != nil
		list, err := fl.secret.read(l.c)
		if err != nil {
			return err
		}
		if err := l.trust(list); err != nil {
			return err
		}
	}
	if fl.forward != "" {
		u, err := url.Parse(fl.forward)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return kit.Usage("--forward must be a URL that begins with http:// or https://")
		}
		l.forward = u
	}
	if fl.replay != "" {
		return l.replay(ctx, fl)
	}
	if fl.again {
		return kit.Usage("--sign-again requires --replay and --forward")
	}
	if fl.record != "" {
		f, err := openRecording(l.c, fl.record, format != nil && format.Profile().SendsSecret())
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }() // each line was written when it came
		l.record = f
	}
	return l.run(ctx, fl.addr)
}

// trust takes the secrets that requests must be signed with.
func (l *listener) trust(list []string) error {
	if l.custom != nil {
		l.secrets = list
		if !l.custom.format.Authenticates() {
			return kit.Usage("%s", diagnose.ErrNothingSigned)
		}
		return l.custom.checkSecrets(list)
	}
	scheme, err := receiving(l.scheme, list)
	if err != nil {
		return err
	}
	rc, err := receiver.New(scheme, receiver.NoDedupe, receiver.WithMaxBody(maxListened), receiver.WithClock(func() time.Time { return l.now() }))
	if err != nil {
		return badSecret(err)
	}
	l.secrets, l.rc = list, rc
	return nil
}

// receiving finds a scheme by its name.
func receiving(name string, secrets []string) (receiver.Scheme, error) {
	switch name {
	case "standard":
		return receiver.Standard(secrets...), nil
	case "purple-wolf":
		return receiver.PurpleWolf(secrets...), nil
	case "github":
		return receiver.GitHub(secrets...), nil
	case "stripe":
		return receiver.Stripe(secrets...), nil
	case "shopify":
		return receiver.Shopify(secrets...), nil
	case "slack":
		return receiver.Slack(secrets...), nil
	}
	return receiver.Scheme{}, kit.Usage("unknown scheme; use one of %s", strings.Join(diagnose.Schemes(), ", "))
}

func (l *listener) run(ctx context.Context, addr string) error {
	sock, err := (&net.ListenConfig{}).Listen(ctx, "tcp", addr)
	if err != nil {
		return kit.Fail(kit.ExitFailed, "choose another --addr", "cannot listen: %w", err)
	}
	srv := &http.Server{Handler: l, ConnContext: withHead, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute}
	failed := make(chan error, 1)
	go func() { failed <- srv.Serve(heads{sock}) }()
	how := "verifying signatures (" + l.scheme + ")"
	if len(l.secrets) == 0 {
		how = "not verifying signatures (no secret set)"
	}
	if l.forward != nil {
		how += ", forwarding to " + l.forward.Scheme + "://" + l.forward.Host
	}
	l.c.Say("listening on http://%s, %s", sock.Addr(), how)
	select {
	case <-ctx.Done():
	case <-l.done:
	case err := <-failed:
		return err
	}
	stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	if err := srv.Shutdown(stop); err != nil {
		return srv.Close()
	}
	return nil
}

// attemptOf is what the sender says of the attempt; 0: nothing.
func attemptOf(h http.Header) int {
	for _, name := range []string{"Surehook-Attempt", signing.PurpleWolfAttempt} {
		if n, err := strconv.Atoi(h.Get(name)); err == nil && n > 0 {
			return n
		}
	}
	return 0
}
