package endpoints

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/deliveries"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/secret/credential"
)

var presets = []string{"slack", "discord", "teams"}

func addExpressionFlags(cc *cobra.Command) {
	f := cc.Flags()
	f.String("filter", "", "CEL expression that selects events: text, @FILE, or - for standard input")
	f.String("transform", "", "CEL expression for the request body: text, @FILE, or - for standard input")
	f.String("request-transform", "", "CEL expression that adds a path, a query and headers to the request: text, @FILE, or - for standard input")
	f.String("preset", "", "transform events into chat messages: slack, discord or teams")
	kit.Offer(cc, "preset", presets...)
	cc.MarkFlagsMutuallyExclusive("transform", "preset")
}

func expressionsOf(files *kit.FlagFiles) (filter, transform string, err error) {
	filter, transform = files.Expression("filter"), files.Expression("transform")
	if preset := strings.ToLower(files.Value("preset")); preset != "" {
		if !slices.Contains(presets, preset) {
			return "", "", kit.Usage("--preset must be one of %s", strings.Join(presets, ", "))
		}
		transform = preset + "(event)"
	}
	return filter, transform, files.Err
}

func hookPreviewCmd(c *kit.CLI) *cobra.Command {
	var in client.PreviewInput
	var example client.ExampleEvent
	var data string
	cc := &cobra.Command{
		Use:   "preview [ID]",
		Short: "Show a filter's verdict and the request body for an event",
		Long: `Evaluate a filter and a transform for a stored event (--event) or an example (--type).
With an ID, the endpoint's settings apply unless flags override them. Nothing is stored
or sent. The exit code is 1 if an expression fails to evaluate, and 0 for "no match".`,
		Example: `  surehook endpoints preview whk_… --event evt_…
  surehook endpoints preview --filter 'event.data.total > 100' --preset slack --type order.paid --data '{"total":150}'`,
		Args: func(cc *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return kit.Exactly("ID")(cc, args)
		},
	}
	addExpressionFlags(cc)
	f := cc.Flags()
	f.StringVar(&in.EventID, "event", "", "ID of a stored event")
	f.StringVar(&in.TenantID, "tenant", "", "tenant of the event (default: the endpoint's)")
	f.StringVar(&in.ContentType, "content-type", "", "Content-Type header, which selects a transform's format (default: the endpoint's)")
	f.StringVar(&example.Type, "type", "", "type of an example event")
	f.StringVar(&data, "data", "", "data of the example: JSON, @FILE, or - for standard input (default: the catalog's example)")
	f.StringSliceVar(&example.Subjects, "subject", nil, "subjects of the example")
	for _, flag := range []string{"type", "data", "subject"} {
		cc.MarkFlagsMutuallyExclusive("event", flag)
	}
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) (err error) {
		if len(args) > 0 {
			in.WebhookID = args[0]
		}
		if example.Type != "" {
			in.Event = &example
		} else if in.EventID == "" {
			return kit.Usage("missing event: set --event or --type")
		}
		files := c.FilesOf(f)
		in.RequestTransform = files.Expression("request-transform")
		if in.Filter, in.Transform, err = expressionsOf(files); err != nil {
			return err
		}
		if data != "" {
			if example.Data, err = c.Input("data", data); err != nil {
				return err
			}
		}
		if in.EventID != "" && in.TenantID == "" {
			if err := deliveries.RefuseSharedIDAt(ctx, api, in.WebhookID, in.EventID, deliveries.ChooseTenant); err != nil {
				return err
			}
		}
		p, err := api.Preview(ctx, in)
		if err != nil {
			return err
		}
		return showPreview(c, p)
	})
	return cc
}

func showPreview(c *kit.CLI, p client.Preview) (err error) {
	verdict := "no match"
	if p.FilterError != "" {
		verdict = "failed: " + p.FilterError
	} else if p.Matched {
		verdict = "match"
	}
	if c.JSON {
		err = c.Out.Value(p)
	} else {
		err = c.Out.Fields(slices.Concat([]string{"filter", verdict, "missing field", p.MissingField, "transform error", p.TransformError,
			"request transform error", p.RequestTransformError},
			previewRequestFields(p.Request), []string{"body", kit.PrintableJSON([]byte(p.Body)), "body (base64)", p.BodyBase64})...)
	}
	if err == nil && p.FilterError+p.TransformError+p.RequestTransformError != "" {
		return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
	}
	return err
}

// previewRequestFields shows the method, the URL, the content type and computed headers. --json has all headers.
func previewRequestFields(r *client.PreviewRequest) []string {
	if r == nil {
		return nil
	}
	fields := []string{"method", r.Method, "url", r.URL}
	for _, h := range r.Headers {
		if strings.EqualFold(h.Name, "Content-Type") {
			fields = append(fields, "content type", h.Value)
		} else if isComputedHeader(h) {
			fields = append(fields, "header", h.Name+": "+h.Value)
		}
	}
	return fields
}

// isComputedHeader tells a request transform's headers from those of Surehook, and from
// custom headers, which are masked.
func isComputedHeader(h client.Header) bool {
	family, _, _ := strings.Cut(strings.ToLower(h.Name), "-")
	standard := slices.Contains([]string{"webhook", "surehook", "svix"}, family) ||
		slices.Contains([]string{"user-agent", "accept", "traceparent"}, strings.ToLower(h.Name))
	return !standard && h.Value != credential.Hidden
}
