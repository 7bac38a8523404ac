package receiving

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/textproto"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving/diagnose"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/signing"
)

// captured is a request as someone saved it.
type captured struct {
	header http.Header
	body   []byte
	note   string // what was mended

	method, target string // of the request line; empty without one
}

// request returns r for package recorded. Without a request line, it is a POST to an unknown URL.
func (r *captured) request(now time.Time) *recorded.Request {
	out := &recorded.Request{Time: now, Method: cmp.Or(r.method, http.MethodPost), Target: r.target, Header: r.header, Body: r.body}
	if strings.HasPrefix(r.target, "/") {
		out.Host = r.header.Get("Host")
	}
	return out
}

// requestLine matches a request line that may lack the HTTP version.
var requestLine = regexp.MustCompile(`^(POST|PUT|PATCH|DELETE) `)

// parseCaptured reads "headers, blank line, body", with or without a request
// line in front. A line that begins with a blank goes on with the field before
// it, as old proxies fold long ones. The body is taken as it is; when Content-Length says that it
// is shorter, what an editor added at its end is left out.
func parseCaptured(raw []byte) (*captured, error) {
	// The file starts with headers, so its encoding is the editor's and not the sender's.
	enc := usertext.EncodingOf(raw)
	raw, err := usertext.Decode(raw)
	if err != nil {
		return nil, err
	}
	head, body, found := bytes.Cut(raw, []byte("\r\n\r\n"))
	if h, b, ok := bytes.Cut(raw, []byte("\n\n")); ok && (!found || len(h) < len(head)) {
		head, body, found = h, b, true
	}
	if !found {
		return nil, errors.New("the file has no blank line between headers and body")
	}
	r := &captured{header: http.Header{}, body: body}
	if enc.Wide() {
		r.note = fmt.Sprintf("the file was converted from %s to UTF-8", enc)
	}
	last := ""
	for i, line := range strings.Split(string(head), "\n") {
		line = strings.TrimSuffix(line, "\r")
		if i == 0 && (strings.Contains(line, " HTTP/") || requestLine.MatchString(line)) {
			r.method, line, _ = strings.Cut(line, " ")
			r.target, _, _ = strings.Cut(line, " ")
			continue
		}
		if all := r.header[last]; len(all) > 0 && strings.Trim(line[:min(1, len(line))], " \t") == "" && line != "" {
			all[len(all)-1] += " " + strings.TrimSpace(line)
			continue
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok || strings.ContainsAny(name, " \t") {
			return nil, fmt.Errorf("line %d is not a header field", i+1)
		}
		last = textproto.CanonicalMIMEHeaderKey(name)
		r.header[last] = append(r.header[last], strings.TrimSpace(value))
	}
	if te := r.header.Get("Transfer-Encoding"); strings.Contains(strings.ToLower(te), "chunked") {
		r.note = "the request used chunked encoding; the saved body must be decoded"
	}
	n := len(body)
	if stated, err := strconv.Atoi(r.header.Get("Content-Length")); err == nil && stated >= 0 {
		n = stated
	}
	switch {
	case n == len(body):
	case n > len(body):
		return nil, fmt.Errorf("the body is truncated: its length is %d, but Content-Length is %d", len(body), n)
	case strings.TrimSpace(string(body[n:])) == "":
		r.body, r.note = body[:n], "ignored whitespace beyond Content-Length"
	default:
		r.note = fmt.Sprintf("the body's length is %d, but Content-Length is %d", len(body), n)
	}
	return r, nil
}

type verifyFlags struct {
	secret      secretFlags
	scheme      string
	profile     profileFlags
	id, ts, sig string
	tolerance   time.Duration
	at          int64
}

// VerifyCmd returns the verify command.
func VerifyCmd(c *kit.CLI) *cobra.Command {
	var f verifyFlags
	verify := &cobra.Command{
		Use:   "verify [FILE|-]",
		Short: "Verify the signature of a captured request",
		Long: `Verify a captured request. The file must contain the headers, a blank line and the
exact body. Alternatively, pass the header values as flags and the body on standard input.

If the signature does not match, the command checks for common mistakes in the secret,
body, timestamp, ID and headers, and suggests a fix. For a batch, it also checks and
lists the events.

With --profile, the request is verified as a custom profile describes it, with the secret
as text. The tolerance applies if the profile signs a time.

Exits with 4 if the request fails verification.`,
		Example: "  SUREHOOK_SECRET=whsec_… surehook verify request.txt\n  surehook verify --secret-file s.txt --id evt_1 --timestamp 1674087231 --signature 'v1,…' < body.json",
		RunE: func(cc *cobra.Command, args []string) error {
			if len(args) > 1 {
				return kit.Usage("only one file can be verified at a time")
			}
			format, err := f.profile.load(cc.Context(), c, &f.scheme)
			if err != nil {
				return err
			}
			return verify(c, &f, format, args)
		},
	}
	f.secret.add(verify.Flags())
	fs := verify.Flags()
	fs.StringVar(&f.scheme, "scheme", "standard", "signature scheme: standard, purple-wolf, github, stripe, shopify or slack")
	kit.Offer(verify, "scheme", diagnose.Schemes()...)
	f.profile.add(verify)
	fs.StringVar(&f.id, "id", "", "value of webhook-id")
	fs.StringVar(&f.ts, "timestamp", "", "value of webhook-timestamp")
	fs.StringVar(&f.sig, "signature", "", "value of webhook-signature, or of the scheme's own header")
	fs.DurationVar(&f.tolerance, "tolerance", signing.Tolerance, "maximum difference between the timestamp and now; 0 skips the check")
	fs.Int64Var(&f.at, "now", 0, "current time in Unix seconds (default: the system clock)")
	c.GroupFlags(verify, "secret-file secret scheme id timestamp signature",
		kit.Flags("Time", "tolerance now"),
		kit.Flags("Profiles", "profile tenant uid url"))
	return verify
}

// verify checks a custom profile's format, or else f.scheme.
func verify(c *kit.CLI, f *verifyFlags, format *recorded.Format, args []string) error {
	if format != nil && f.id+f.ts+f.sig != "" {
		return kit.Usage("--id, --timestamp and --signature cannot be used with a custom profile; save the headers and the body in a file")
	}
	f.secret.wholeText = format != nil
	list, err := f.secret.read(c)
	if err != nil {
		return err
	}
	r, err := readCaptured(c, f, args)
	if err != nil {
		return err
	}
	now := time.Now()
	if f.at != 0 {
		now = time.Unix(f.at, 0)
	}
	if format != nil {
		v, err := diagnose.JudgeProfile(diagnose.ProfileInput{Format: format, Receiver: f.profile.receiver, Secrets: list, Request: r.request(now), Now: now, Tolerance: f.tolerance})
		if err != nil {
			return kit.Usage("%s", whyNot(err))
		}
		return verified(c, r, v, nil)
	}
	v, err := diagnose.Judge(diagnose.Input{Scheme: f.scheme, Secrets: list, Header: r.header, Body: r.body, Now: now, Tolerance: f.tolerance, Search: 24 * time.Hour})
	if err != nil {
		return kit.Usage("%s", whyNot(err))
	}
	if _, bad := errors.AsType[*signing.KeyError](v.Reason); bad && len(v.Causes) == 1 && v.Causes[0].Code == "secret_invalid" {
		return badSecret(v.Reason) // nothing could be told of the request
	}
	var events []batchEvent
	if v.Matches {
		r.note = cmp.Or(missingBatchHeaderNote(r.header, r.body), r.note)
		if events, err = batchEvents(f.scheme, r.header, r.body); err != nil {
			v.Valid = false
			v.Reason = err
		}
	}
	return verified(c, r, v, events)
}

// readCaptured reads the request: a file, or flags and a body.
func readCaptured(c *kit.CLI, f *verifyFlags, args []string) (*captured, error) {
	if f.sig != "" {
		body, err := readBody(c.Env.Stdin)
		if err != nil {
			return nil, err
		}
		r := &captured{header: http.Header{}, body: body, note: bodyEncodingNote(body)}
		for _, name := range []string{signing.HeaderSignature, signing.PurpleWolfSignature, signing.GitHubSignature, signing.StripeSignature, signing.ShopifySignature, signing.SlackSignature} {
			r.header.Set(name, f.sig)
		}
		for _, name := range []string{signing.HeaderTimestamp, signing.PurpleWolfTimestamp, signing.SlackTimestamp} {
			r.header.Set(name, f.ts)
		}
		r.header.Set(signing.HeaderID, f.id)
		if size := diagnose.MissingBatchSize(r.header, body); size != "" {
			r.header.Set(surehook.BatchSizeHeader, size) // it has no flag
		}
		return r, nil
	}
	var raw []byte
	var err error
	switch {
	case len(args) == 1 && args[0] != "-":
		raw, err = readBodyFile(args[0])
	case len(args) == 0 && c.Env.StdinTerminal:
		return nil, kit.Usage("nothing to verify: pass a file or pipe the request to standard input")
	default:
		raw, err = readBody(c.Env.Stdin)
	}
	if err != nil {
		return nil, err
	}
	r, err := parseCaptured(raw)
	if err != nil {
		return nil, kit.Fail(kit.ExitUsage, "the file must contain the headers, a blank line and the raw body", "%w", err)
	}
	return r, nil
}

func readBodyFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readBody(f)
}

// verified says the verdict.
func verified(c *kit.CLI, r *captured, v diagnose.Verdict, events []batchEvent) error {
	reason := ""
	if !v.Valid {
		reason = whyNot(v.Reason)
	}
	if c.JSON {
		err := c.Out.Value(struct {
			Valid     bool             `json:"valid"`
			Signature bool             `json:"signature_matches"`
			Reason    string           `json:"reason,omitempty"`
			Causes    []diagnose.Cause `json:"causes,omitempty"`
			Bytes     int              `json:"body_bytes"`
			Note      string           `json:"note,omitempty"`
			Events    []batchEvent     `json:"events,omitempty"`
		}{v.Valid, v.Matches, reason, v.Causes, len(r.body), r.note, events})
		if err != nil {
			return err
		}
	} else {
		if v.Valid {
			c.Out.Line("%s  the signature matches the %d-byte body", c.Out.Paint(kit.Green, "valid"), len(r.body))
		} else {
			c.Out.Line("%s  %s", c.Out.Paint(kit.Red, "rejected"), reason)
		}
		causes(c, v.Causes)
		if v.Matches && len(v.Causes) > 0 {
			c.Out.Line("  use --tolerance 0 to skip the timestamp check")
		}
		if r.note != "" {
			c.Out.Line("  %s", r.note)
		}
		for i := range events {
			printBatchEvent(c, events, i)
		}
	}
	if !v.Valid {
		return &kit.ExitError{Code: kit.ExitRefused, Err: kit.ErrSilent}
	}
	return nil
}

// causes says why a signature is wrong, and what to do.
func causes(c *kit.CLI, list []diagnose.Cause) {
	for _, cause := range list {
		c.Out.Line("  %s", kit.Printable(cause.Text))
		if cause.Advice != "" {
			c.Out.Line("    %s", c.Out.Paint(kit.Dim, cause.Advice))
		}
	}
}
