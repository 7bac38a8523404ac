package receiving

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/customprofiles"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
)

const (
	maxComparedLine  = 16 << 20 // holds the largest body with every byte escaped
	maxComparedBatch = 3 << 20  // bytes of JSON; the API allows 4 MiB
)

// ProfileCompareCmd returns the profiles compare command.
func ProfileCompareCmd(c *kit.CLI) *cobra.Command {
	var in client.ComparisonInput
	var draft, onlyTenant string
	var requireReady bool
	cc := &cobra.Command{
		Use:   "compare FILE|-",
		Short: "Compare another sender's recorded requests with Surehook's",
		Long: `Read the requests that listen --record saved, rebuild each with its endpoint's profile and
secret, and list every difference. Nothing is sent or stored. Of a signature or a secret,
the command says only whether it matches.

Each request's endpoint is found by the profile's {tenant} and {endpoint} headers, or by its
path and its signature. The API key must be a platform key with webhooks:manage.

The output ends with a line for each tenant: ready to switch, or why not. That also checks
states, subscriptions, filters and schemas, and that each enabled endpoint has a request.

Exits with 0 only if the file has requests and all of them match. With --require-ready,
every listed tenant must also be ready. --only-tenant limits both to one tenant.`,
		Example: "  surehook profiles compare old.jsonl\n  surehook profiles compare old.jsonl --profile draft.yaml --tenant acme --uid orders",
		Args:    kit.Exactly("FILE"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) (err error) {
			if !profiles.IsCustom(draft) {
				in.BuiltInProfile = draft
			} else if in.Profile, err = customprofiles.ReadDefinition(ctx, c, draft); err != nil {
				return err
			}
			file, err := openCompared(c, args[0])
			if err != nil {
				return err
			}
			defer func() { _ = file.Close() }() // a failed close loses no data after a read
			run := &comparisonRun{api: api.Profiles(), input: in, report: newComparisonReport(c, onlyTenant)}
			if err := run.read(ctx, newRecordingReader(file, maxComparedLine)); err != nil {
				return err
			}
			return run.finish(ctx, requireReady)
		}),
	}
	f := cc.Flags()
	f.StringVar(&draft, "profile", "", "compare with the profile in this file, or a stored or built-in one, instead of each endpoint's own")
	f.StringVar(&in.WebhookID, "endpoint", "", "ID of the endpoint of all requests")
	f.StringVar(&in.TenantID, "tenant", "", "tenant of all requests")
	f.StringVar(&onlyTenant, "only-tenant", "", "report on the tenant with this ID, and skip other tenants' requests")
	f.StringVar(&in.UID, "uid", "", "uid of the endpoint of all requests")
	f.StringSliceVar(&in.EventHeaders, "event-header", nil, "accept this header, because the application will publish it with each event")
	f.StringSliceVar(&in.IgnoreHeaders, "ignore-header", nil, "do not compare this header; signatures and secrets are always compared")
	f.BoolVar(&in.AcceptUnsigned, "accept-unsigned", false, "accept requests whose signatures are all empty or absent")
	f.StringVar(&in.TypeField, "type-field", "", "the body's field with the event's type, such as topic or meta.event")
	f.StringVar(&in.EventType, "type", "", "event type of the requests that state none")
	f.BoolVar(&requireReady, "require-ready", false, "exit with 1 unless every listed tenant is ready to switch")
	cc.MarkFlagsMutuallyExclusive("endpoint", "tenant", "only-tenant")
	cc.MarkFlagsMutuallyExclusive("endpoint", "uid", "only-tenant")
	c.GroupFlags(cc, "profile tenant uid endpoint require-ready",
		kit.Flags("Identifying requests", "only-tenant type type-field webhook"),
		kit.Flags("Accepted differences", "ignore-header event-header accept-unsigned"))
	return cc
}

func openCompared(c *kit.CLI, path string) (io.ReadCloser, error) {
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, kit.Usage("%s", err)
		}
		return f, nil
	}
	if c.Env.StdinTerminal {
		return nil, kit.Usage("nothing to compare: pass a file or pipe a recording to standard input")
	}
	return io.NopCloser(c.Env.Stdin), nil
}

// comparisonRun sends a recording to the server in batches, and reports its lines in order.
type comparisonRun struct {
	api    client.Profiles
	report *comparisonReport

	input client.ComparisonInput // with the requests of the batch
	lines []comparedLine         // of the batch, including the bad ones
	bytes int
}

func (run *comparisonRun) read(ctx context.Context, in *recordingReader) error {
	for {
		request, err := nextCompared(in)
		if errors.Is(err, io.EOF) {
			return run.flush(ctx)
		}
		bad, isBad := errors.AsType[*badRecordError](err)
		if err != nil && !isBad {
			return fmt.Errorf("cannot read the recording after line %d: %w", in.line, err)
		}
		encoded, _ := json.Marshal(request) //nolint:errchkjson // its time was read from JSON
		if len(run.lines) == recorded.MaxRequests || run.bytes+len(encoded) > maxComparedBatch {
			if err := run.flush(ctx); err != nil {
				return err
			}
		}
		line := comparedLine{Kind: "request", Line: in.line}
		if isBad {
			line.Error = bad.reason
		} else {
			run.input.Requests = append(run.input.Requests, request)
			run.bytes += len(encoded)
		}
		run.lines = append(run.lines, line)
	}
}

// nextCompared reads a request, and applies the API's limits, so that one line cannot fail a batch.
func nextCompared(in *recordingReader) (out client.RecordedRequest, err error) {
	line, err := in.next()
	if err != nil {
		return out, err
	}
	r := line.request()
	out = client.RecordedRequest{Time: r.Time, Method: r.Method, Host: r.Host, Target: r.Target, Body: r.Body}
	size := 0
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		for _, value := range r.Header[name] {
			if !egress.ValidHeader(name, value) {
				return out, &badRecordError{"has a header whose name or value is not valid in HTTP"}
			}
			size += len(name) + len(value)
			out.Headers = append(out.Headers, client.RecordedHeader{Name: name, Value: value})
		}
	}
	switch {
	case len(r.Body) > recorded.MaxBody:
		return out, &badRecordError{"has a body of more than 2 MiB"}
	case len(out.Headers) > recorded.MaxHeaders || size > recorded.MaxHeaderBytes:
		return out, &badRecordError{"has more than 200 headers, or more than 64 KiB of them"}
	case len(r.Target) > recorded.MaxTarget || len(r.Host) > recorded.MaxHost || len(r.Method) > recorded.MaxMethod:
		return out, &badRecordError{"has a path and query of more than 8 KiB, a host of more than 300 bytes or a method of more than 32"}
	case !egress.ValidHeader(r.Method, r.Host+r.Target):
		return out, &badRecordError{"has a method, host or query that is not valid in HTTP"}
	}
	return out, nil
}

// compare returns a result for each request of the batch, and repeats those that the server postpones.
func (run *comparisonRun) compare(ctx context.Context) (all []client.Comparison, err error) {
	for in := run.input; len(in.Requests) > 0; in.Requests = run.input.Requests[len(all):] {
		results, err := run.api.Compare(ctx, in)
		if err != nil {
			return nil, err
		}
		if len(results) != len(in.Requests) {
			return nil, fmt.Errorf("the server returned %d results for %d requests", len(results), len(in.Requests))
		}
		if i := slices.IndexFunc(results, func(c client.Comparison) bool { return c.Postponed }); i > 0 {
			results = results[:i]
		}
		all = append(all, results...)
	}
	return all, nil
}

// finish prints the summary. Unless readiness is required, a server that cannot check it causes only a warning.
func (run *comparisonRun) finish(ctx context.Context, requireReady bool) error {
	report := run.report
	tenants, err := report.readiness.finish(ctx, run.api, &run.input, report.onlyTenant)
	if err != nil {
		report.c.Warn("cannot tell which tenants are ready: " + err.Error())
	}
	report.summary.Tenants = tenants
	report.summary.Ready = len(tenants) > 0 && countReady(tenants) == len(tenants)
	if err := report.finish(); err != nil {
		return err
	}
	if requireReady && !report.summary.Ready {
		return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
	}
	return nil
}

func (run *comparisonRun) flush(ctx context.Context) error {
	results, err := run.compare(ctx)
	if err != nil {
		return err
	}
	for _, line := range run.lines {
		if line.Error == "" {
			line.Comparison = results[0]
			results = results[1:]
		}
		if err := run.report.add(line); err != nil {
			return err
		}
	}
	run.input.Requests = nil
	run.lines = nil
	run.bytes = 0
	return nil
}
