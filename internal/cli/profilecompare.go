package cli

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
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire/recorded"
)

const (
	maxComparedLine  = 16 << 20 // holds the largest body with every byte escaped
	maxComparedBatch = 3 << 20  // bytes of JSON; the API allows 4 MiB
)

func (c *cmd) profileCompareCmd() *cobra.Command {
	var in client.ComparisonInput
	var draft string
	cc := &cobra.Command{
		Use:   "compare FILE|-",
		Short: "Compare another sender's recorded requests with Surehook's",
		Long: `Read the requests that listen --record saved, rebuild each with its endpoint's profile and
secret, and list every difference. Nothing is sent or stored. Of a signature or a secret,
the command says only whether it matches.

Each request's endpoint is found by the profile's {tenant} and {endpoint} headers, or by its
path among the endpoints' URLs. The API key must be a platform key with webhooks:manage.

Exits with 0 only if the file has requests and all of them match.`,
		Example: "  surehook profiles compare old.jsonl\n  surehook profiles compare old.jsonl --profile draft.yaml --tenant acme --uid orders",
		Args:    exactly("FILE"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) (err error) {
			if draft != "" {
				if in.Profile, err = c.readDefinition(ctx, draft); err != nil {
					return err
				}
			}
			file, err := c.openCompared(args[0])
			if err != nil {
				return err
			}
			defer func() { _ = file.Close() }() // it was only read
			run := &comparisonRun{api: api.Profiles(), input: in, report: newComparisonReport(c)}
			if err := run.read(ctx, newRecordingReader(file, maxComparedLine)); err != nil {
				return err
			}
			return run.report.finish()
		}),
	}
	f := cc.Flags()
	f.StringVar(&draft, "profile", "", "compare with the profile in this file, or a stored one, instead of each endpoint's own")
	f.StringVar(&in.WebhookID, "webhook", "", "ID of the endpoint of all requests")
	f.StringVar(&in.TenantID, "tenant", "", "tenant of all requests")
	f.StringVar(&in.UID, "uid", "", "uid of the endpoint of all requests")
	f.StringSliceVar(&in.EventHeaders, "event-header", nil, "accept this header, because the application will publish it with each event")
	f.StringSliceVar(&in.IgnoreHeaders, "ignore-header", nil, "do not compare this header; signatures and secrets are always compared")
	cc.MarkFlagsMutuallyExclusive("webhook", "tenant")
	cc.MarkFlagsMutuallyExclusive("webhook", "uid")
	return cc
}

func (c *cmd) openCompared(path string) (io.ReadCloser, error) {
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, usage("%s", err)
		}
		return f, nil
	}
	if c.env.StdinTerminal {
		return nil, usage("nothing to compare: pass a file or pipe a recording to standard input")
	}
	return io.NopCloser(c.env.Stdin), nil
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

func (run *comparisonRun) flush(ctx context.Context) (err error) {
	var results []client.Comparison
	if len(run.input.Requests) > 0 {
		if results, err = run.api.Compare(ctx, run.input); err != nil {
			return err
		}
	}
	if len(results) != len(run.input.Requests) {
		return fmt.Errorf("the server returned %d results for %d requests", len(results), len(run.input.Requests))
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
