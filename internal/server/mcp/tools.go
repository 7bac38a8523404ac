package mcp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/surehook/surehook/client"
)

type watchInput struct {
	Subject   string   `json:"subject,omitempty" jsonschema:"Subject to watch, such as github:octocat/hello-world#7. A trailing * matches a prefix. Set either subject or prUrl."`
	PRURL     string   `json:"prUrl,omitempty" jsonschema:"Pull request URL: https://github.com/OWNER/REPO/pull/NUMBER, or the same on the server's GitHub Enterprise host. Set either subject or prUrl."`
	SessionID string   `json:"sessionId,omitempty" jsonschema:"Session that receives the events. Defaults to the MCP server's session. Another session must first be opened with sentinel_wait."`
	Types     []string `json:"types,omitempty" jsonschema:"Event types to match, with * as a wildcard. Omit it to get the subject's default events."`
	Urgency   string   `json:"urgency,omitempty" jsonschema:"Urgency passed to the session with each event. Defaults to next-turn."`
	Until     string   `json:"until,omitempty" jsonschema:"When the sentinel expires: when its subject ends (default), or never (default for a subject that ends in *)."`
	Provider  string   `json:"provider,omitempty" jsonschema:"Event source: webhook (default) or local-gh. See list_sentinel_adapters."`
	Group     string   `json:"group,omitempty" jsonschema:"Group name for organizing sentinels."`
	Label     string   `json:"label,omitempty" jsonschema:"Display name."`
}

type listInput struct {
	Session  string `json:"sessionId,omitempty" jsonschema:"Filter by session."`
	Status   string `json:"status,omitempty" jsonschema:"Filter by status."`
	Provider string `json:"provider,omitempty" jsonschema:"Filter by provider."`
	Group    string `json:"group,omitempty" jsonschema:"Filter by group."`
	Limit    int    `json:"limit,omitempty" jsonschema:"Maximum number of results. Defaults to 50."`
}

type listOutput struct {
	Sentinels []client.Sentinel `json:"sentinels"`
	More      bool              `json:"more" jsonschema:"Whether more results exist beyond the limit."`
}

type idInput struct {
	ID string `json:"id" jsonschema:"Sentinel ID (sen_…)."`
}

type doneOutput struct {
	OK bool   `json:"ok"`
	ID string `json:"id"`
}

type pollInput struct {
	ID string `json:"id,omitempty" jsonschema:"Sentinel ID. Omit to poll all active sentinels that use a polling provider."`
}

type pollOutput struct {
	Events int          `json:"events" jsonschema:"Number of new events found."`
	Polled []pollResult `json:"polled"`
}

type pollResult struct {
	ID     string `json:"id"`
	Events int    `json:"events"`
	Error  string `json:"error,omitempty"`
}

// adaptersInput must keep a property: OpenAI's API refuses an object without "properties",
// and Gemini's refuses an empty one.
type adaptersInput struct {
	ReadyOnly bool `json:"readyOnly,omitempty" jsonschema:"List only the providers that are ready."`
}

type adaptersOutput struct {
	Adapters []client.SentinelProvider `json:"adapters"`
}

type setupInput struct {
	Provider string `json:"provider" jsonschema:"Provider name from list_sentinel_adapters."`
}

const (
	listLimit  = 50
	mostListed = 500
	mostPolled = 50
)

func (s *server) addTools(to *sdk.Server) {
	yes, no := true, false
	looks := &sdk.ToolAnnotations{ReadOnlyHint: true, IdempotentHint: true, OpenWorldHint: &no}
	tool(s, to, &sdk.Tool{
		Name: "sentinel_watch",
		Description: "Watch a pull request or another subject: matching events go to a session's inbox. Read them with sentinel_wait. " +
			"Only later events are reported, so check the subject's current state once the watch exists. Each call creates another watch; read its warnings.",
		Annotations: &sdk.ToolAnnotations{DestructiveHint: &no, OpenWorldHint: &yes},
	}, s.watch, oneOf("urgency", "fyi", "next-turn", "steer", "interrupt"), oneOf("until", "subject_terminal", "never"), nonEmpty("sessionId"))
	tool(s, to, &sdk.Tool{
		Name:        "sentinel_wait",
		Description: waitDescription,
		Annotations: &sdk.ToolAnnotations{DestructiveHint: &no, IdempotentHint: true, OpenWorldHint: &yes},
	}, s.wait, nonEmpty("sessionId"), between("timeoutSeconds", 0, maxWaitSeconds), between("limit", 1, maxWaitEvents))
	tool(s, to, &sdk.Tool{
		Name:        "sentinel_list",
		Description: "List the sentinels visible to this API key, newest first, with their delivery status.",
		Annotations: looks,
	}, s.list, oneOf("status", "active", "paused", "expired", "orphaned", "error"), between("limit", 1, mostListed))
	tool(s, to, &sdk.Tool{
		Name:        "sentinel_unwatch",
		Description: "Permanently remove a sentinel, and discard its unread events.",
		Annotations: &sdk.ToolAnnotations{DestructiveHint: &yes, IdempotentHint: true, OpenWorldHint: &no},
	}, s.unwatch)
	tool(s, to, &sdk.Tool{
		Name:        "sentinel_poll_now",
		Description: "Poll for new events now. Applies to polling providers (local-gh); the webhook provider always returns 0 events.",
		Annotations: &sdk.ToolAnnotations{DestructiveHint: &no, IdempotentHint: true, OpenWorldHint: &yes},
	}, s.pollNow, nonEmpty("id"))
	tool(s, to, &sdk.Tool{
		Name:        "list_sentinel_adapters",
		Description: "List event providers and whether each is ready.",
		Annotations: looks,
	}, s.adapters)
	tool(s, to, &sdk.Tool{
		Name:        "setup_sentinel_provider",
		Description: "Show whether a provider is ready and the steps to set it up. Makes no changes.",
		Annotations: looks,
	}, s.setup)
}

func (s *server) watch(ctx context.Context, api *client.Client, in watchInput) (client.Sentinel, error) {
	if in.SessionID == "" && s.opt.Session != "" {
		in.SessionID = s.opt.Session
		// The default session's ID is fixed in the host's configuration, and the agent has no
		// other way to reopen it after an idle hour.
		if _, err := api.OpenSession(ctx, in.SessionID, true); err != nil {
			return client.Sentinel{}, err
		}
	}
	return api.Watch(ctx, client.SentinelInput(in))
}

func (s *server) list(ctx context.Context, api *client.Client, in listInput) (listOutput, error) {
	if in.Limit == 0 {
		in.Limit = listLimit
	}
	out := listOutput{Sentinels: []client.Sentinel{}}
	for v, err := range api.Sentinels(ctx, client.SentinelFilter{Page: client.Page{Limit: in.Limit + 1}, Session: in.Session, Status: in.Status, Provider: in.Provider, Group: in.Group}) {
		if err != nil {
			return out, err
		}
		if len(out.Sentinels) == in.Limit {
			out.More = true
			break
		}
		out.Sentinels = append(out.Sentinels, v)
	}
	return out, nil
}

func (s *server) unwatch(ctx context.Context, api *client.Client, in idInput) (doneOutput, error) {
	if err := sentinelID(in.ID); err != nil {
		return doneOutput{}, err
	}
	return doneOutput{OK: true, ID: in.ID}, api.DeleteSentinel(ctx, in.ID)
}

func (s *server) pollNow(ctx context.Context, api *client.Client, in pollInput) (pollOutput, error) {
	out := pollOutput{Polled: []pollResult{}}
	if in.ID != "" {
		if err := sentinelID(in.ID); err != nil {
			return out, err
		}
		p, err := api.PollSentinel(ctx, in.ID)
		out.Events, out.Polled = p.Events, append(out.Polled, pollResult{ID: in.ID, Events: p.Events})
		return out, err
	}
	for v, err := range api.Sentinels(ctx, client.SentinelFilter{}) {
		if err != nil {
			return out, err
		}
		if v.Provider == "webhook" || v.Status != "active" && v.Status != "error" {
			continue
		}
		if len(out.Polled) == mostPolled {
			return out, fmt.Errorf("too_many: only the first %d sentinels were polled; poll the others by id", mostPolled)
		}
		r := pollResult{ID: v.ID}
		p, err := api.PollSentinel(ctx, v.ID)
		if r.Events = p.Events; err != nil {
			r.Error = explain(err).Error()
		}
		out.Events, out.Polled = out.Events+p.Events, append(out.Polled, r)
	}
	return out, nil
}

func (s *server) adapters(ctx context.Context, api *client.Client, in adaptersInput) (adaptersOutput, error) {
	all, err := api.SentinelProviders(ctx)
	if in.ReadyOnly {
		all = slices.DeleteFunc(all, func(p client.SentinelProvider) bool { return !p.Ready })
	}
	return adaptersOutput{Adapters: all}, err
}

func (s *server) setup(ctx context.Context, api *client.Client, in setupInput) (client.SentinelProvider, error) {
	if strings.TrimSpace(in.Provider) == "" {
		return client.SentinelProvider{}, errors.New("unknown_provider: provider is required; list_sentinel_adapters lists them")
	}
	return api.SentinelProvider(ctx, in.Provider)
}

// sentinelID refuses what can't be an id before it becomes a part of a path.
func sentinelID(id string) error {
	if rest, ok := strings.CutPrefix(id, "sen_"); !ok || rest == "" || len(id) > 100 || strings.ContainsFunc(rest, func(r rune) bool {
		return (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
	}) {
		return errors.New("invalid_request: id must be a sentinel ID (sen_…); find it with sentinel_list")
	}
	return nil
}
