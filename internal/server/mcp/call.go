package mcp

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/google/jsonschema-go/jsonschema"
	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/surehook/surehook/client"
)

// tool registers a tool. Its errors become results that an agent can read.
//
// The SDK's typed handlers are not used, for two reasons: they validate with the schema that
// they publish, and they round the numbers of a result to float64.
func tool[In, Out any](s *server, to *sdk.Server, t *sdk.Tool, run func(context.Context, *client.Client, In) (Out, error), refinements ...refinement) {
	input := schemaOf[In](refinements...)
	t.InputSchema = portable(input.Schema())
	t.OutputSchema = portable(schemaOf[Out]().Schema())
	call := func(ctx context.Context, r *sdk.CallToolRequest) (json.RawMessage, error) {
		var in In
		if err := decodeArguments(r.Params.Arguments, input, &in); err != nil {
			return nil, fmt.Errorf("invalid_request: %w", err)
		}
		api, err := s.api(r.Extra)
		if err != nil {
			return nil, err
		}
		out, err := run(ctx, api, in)
		if err != nil {
			return nil, explain(err)
		}
		return encode(out)
	}
	to.AddTool(t, func(ctx context.Context, r *sdk.CallToolRequest) (*sdk.CallToolResult, error) {
		ctx, cancel := context.WithTimeout(ctx, callLimit)
		defer cancel()
		defer context.AfterFunc(s.running, cancel)()
		result := &sdk.CallToolResult{}
		out, err := call(ctx, r)
		if err != nil {
			s.opt.Logger.Info("tool call failed", "tool", t.Name, "error", err)
			result.SetError(err)
			return result, nil
		}
		result.StructuredContent = out
		result.Content = []sdk.Content{&sdk.TextContent{Text: string(out)}}
		return result, nil
	})
}

// decodeArguments validates a call's arguments and stores them in the struct that in points to.
func decodeArguments(raw json.RawMessage, schema *jsonschema.Resolved, in any) error {
	arguments := map[string]any{}
	if len(raw) > 0 {
		if err := json.Unmarshal(raw, &arguments); err != nil {
			return errors.New("the arguments must be a JSON object")
		}
	}
	// Some model APIs make a model send every argument, with null for those that it does not use.
	maps.DeleteFunc(arguments, func(_ string, value any) bool { return value == nil })
	if err := schema.Validate(arguments); err != nil {
		return err
	}
	// Encoding them again turns 30.0, which is a valid integer, into 30.
	normalized, err := json.Marshal(arguments)
	if err != nil {
		return err
	}
	return json.Unmarshal(normalized, in)
}

// encode returns JSON without the escapes for HTML, which make code in a comment hard to read.
func encode(v any) (json.RawMessage, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}
