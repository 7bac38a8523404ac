package sources

import (
	"context"
	"encoding/base64"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/source"
)

// SourceView is the status of a broker subscription, an outbox table or an inbound webhook.
type SourceView struct {
	Name          string              `json:"name" doc:"The source's name in the sources file."`
	Type          string              `json:"type" doc:"One of webhook, kafka, rabbitmq, sqs and outbox."`
	TenantID      apitypes.NullString `json:"tenant_id" doc:"The tenant of all its events, if the sources file sets one."`
	State         string              `json:"state" enum:"connecting,running,disconnected,blocked,stopped" doc:"The worst state on any node. disconnected: the broker is unreachable or refuses the node. blocked: messages cannot be stored, many of them are bad, or no signature is valid. stopped: no node runs the source."`
	LastError     apitypes.NullString `json:"last_error" doc:"The latest error on any node. It remains after the source recovers."`
	LastErrorAt   apitypes.Timestamp  `json:"last_error_at" doc:"When that error occurred."`
	Warning       apitypes.NullString `json:"warning" doc:"A weakness of the setup, such as a queue without dead letters, or why an outbox source is not reading yet."`
	Accepted      int64               `json:"accepted" doc:"Messages that became events."`
	Duplicate     int64               `json:"duplicate" doc:"Messages whose events already existed."`
	Refused       int64               `json:"refused" doc:"Bad messages, including requests with a bad signature."`
	Skipped       int64               `json:"skipped" doc:"Messages for which the transform returned null."`
	Lag           *int64              `json:"lag" doc:"Messages waiting in the broker or the outbox table, or null if unknown."`
	LagSeconds    *int64              `json:"lag_seconds" doc:"How long the first waiting row of an outbox table has waited. Null if unknown, and for other types."`
	RefusedRows   *int64              `json:"refused_rows" doc:"The rows of an outbox table that have an error now. Null if unknown, and for other types."`
	LastMessageAt apitypes.Timestamp  `json:"last_message_at" doc:"When the latest message arrived."`
	Nodes         []SourceNodeView    `json:"nodes" doc:"The nodes that run the source. A node that crashed is listed for 30 seconds."`
}

// SourceNodeView is a source's state on one node.
type SourceNodeView struct {
	Name  apitypes.NullString `json:"name" doc:"The node's host name."`
	Here  bool                `json:"here" doc:"Whether this node served the request."`
	State string              `json:"state" enum:"connecting,running,disconnected,blocked" doc:"The source's state on this node."`
}

// ListSources lists the sources of all nodes, by name.
func (s *Service) ListSources(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*paging.List[SourceView], error) {
	if err := s.gate.Begin(c, operation.ListSources, &in); err != nil {
		return nil, err
	}
	summaries, err := s.opt.Sources.List(ctx)
	if err != nil {
		return nil, err
	}
	return &paging.List[SourceView]{Items: apitypes.MapSlice(summaries, sourceView)}, nil
}

func sourceView(s *source.Summary) SourceView {
	v := SourceView{
		Name: s.Name, Type: s.Type, TenantID: apitypes.NullString(s.Tenant), State: string(s.State),
		LastError: apitypes.NullString(s.LastError), LastErrorAt: apitypes.Timestamp(s.LastErrorAt), Warning: apitypes.NullString(s.Warning),
		Accepted: s.Counts.Accepted, Duplicate: s.Counts.Duplicate, Refused: s.Counts.Refused, Skipped: s.Counts.Skipped,
		LastMessageAt: apitypes.Timestamp(s.LastMessageAt), Nodes: make([]SourceNodeView, len(s.Nodes)),
	}
	if s.Lag >= 0 {
		v.Lag = &s.Lag
	}
	if s.Lag >= 0 && s.Type == source.TypeOutbox {
		v.LagSeconds = new(s.Outbox.LagMillis / 1000)
		v.RefusedRows = &s.Outbox.Refused
	}
	for i, n := range s.Nodes {
		v.Nodes[i] = SourceNodeView{Name: apitypes.NullString(n.Name), Here: n.Here, State: string(n.State)}
	}
	return v
}

// RetireSourceRequest is the input of RetireSource.
type RetireSourceRequest struct {
	Name string `path:"name" doc:"The source's name."`
}

// RetireSource removes a source that no node runs from the list, which ends its problem.
func (s *Service) RetireSource(ctx context.Context, c *access.Principal, in RetireSourceRequest) error {
	if err := s.gate.Begin(c, operation.RetireSource, &in); err != nil {
		return err
	}
	if s.opt.Sources == nil {
		return surehook.Errorf(surehook.NotFound, "no such source")
	}
	return s.opt.Sources.Retire(ctx, in.Name, c.Audit(s.now(), "source.retire", in.Name, ""))
}

// TakeOverSourceRequest is the input of TakeOverSource.
type TakeOverSourceRequest struct {
	Name string `path:"name" doc:"The source's name."`
}

// TakeOverSource makes this store the reader of an outbox table, although it has seen another.
func (s *Service) TakeOverSource(ctx context.Context, c *access.Principal, in TakeOverSourceRequest) error {
	if err := s.gate.Begin(c, operation.TakeOverSource, &in); err != nil {
		return err
	}
	config, err := s.sourceConfig(in.Name)
	if err != nil {
		return err
	}
	return s.opt.Sources.TakeOver(ctx, &config, c.Audit(s.now(), "source.take_over", in.Name, ""))
}

// ListSourceRefusalsRequest is the input of ListSourceRefusals.
type ListSourceRefusalsRequest struct {
	paging.Listing
	Name string `path:"name" doc:"The source's name."`
}

// SourceRefusalView is a message that could not become an event.
type SourceRefusalView struct {
	ID        string             `json:"id" doc:"Identifies the refusal within its source. It starts with copy_ if the broker's dead letters have the message too."`
	Position  string             `json:"position" doc:"Where the message was in its source, such as a Kafka topic, partition and offset."`
	Reason    string             `json:"reason" doc:"Why it was refused."`
	Body      *string            `json:"body" doc:"The first 4 KiB of the message. Null unless the API key has the admin permission."`
	Base64    bool               `json:"base64" doc:"Whether body is in base64, because the message is not UTF-8 text."`
	Truncated bool               `json:"truncated" doc:"Whether the message is longer than body."`
	Whole     bool               `json:"whole" doc:"Whether the message was kept in full, with its key and headers, so that it can be previewed and reprocessed."`
	Size      int64              `json:"size" doc:"The size of the whole message in bytes."`
	CreatedAt apitypes.Timestamp `json:"created_at" doc:"When it was first refused. For an outbox row, its created_at."`
}

// ListSourceRefusals lists a source's bad messages, newest first.
func (s *Service) ListSourceRefusals(ctx context.Context, c *access.Principal, in ListSourceRefusalsRequest) (*paging.List[SourceRefusalView], error) {
	kind := "refusals " + in.Name
	p, err := s.gate.BeginList(c, operation.ListSourceRefusals, &in, kind)
	if err != nil {
		return nil, err
	}
	listed, err := s.listedSource(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	rows, err := s.refusals(ctx, listed.SourceID, p)
	if err != nil {
		return nil, err
	}
	return paging.NewList(kind, p, rows, func(r storage.SourceRefusal) int64 { return r.Key }, func(r storage.SourceRefusal) (SourceRefusalView, bool) {
		return refusalView(c, &r), true
	}), nil
}

// listedSource finds a source of any node, even if it has stopped.
func (s *Service) listedSource(ctx context.Context, name string) (*source.Summary, error) {
	summaries, err := s.opt.Sources.List(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(summaries, func(known *source.Summary) bool { return known.Name == name })
	if i < 0 {
		return nil, surehook.Errorf(surehook.NotFound, "no such source")
	}
	return summaries[i], nil
}

// listRowsTimeout keeps an unreachable database from holding up the source's page.
const listRowsTimeout = 10 * time.Second

func (s *Service) refusals(ctx context.Context, id storage.SourceID, p surehook.Page) ([]storage.SourceRefusal, error) {
	if id.Type != source.TypeOutbox {
		return s.opt.Sources.Refusals(ctx, id.Name, p)
	}
	config, _ := s.opt.Sources.Config(id.Name)
	if config.Outbox == nil {
		return nil, surehook.Errorf(surehook.Unavailable, "this node does not have the source's settings, so it cannot read the outbox table")
	}
	ctx, cancel := context.WithTimeout(ctx, listRowsTimeout)
	defer cancel()
	return s.opt.RefusedRows.List(ctx, config.Outbox, p)
}

func refusalView(c *access.Principal, r *storage.SourceRefusal) SourceRefusalView {
	v := SourceRefusalView{ID: r.Digest, Position: r.Position, Reason: r.Reason, Truncated: r.Size > int64(len(r.Body)),
		Whole: r.Whole, Size: r.Size, CreatedAt: apitypes.Timestamp(r.CreatedAt)}
	if !c.SeesRefusedBodies() {
		return v
	}
	text := string(r.Body)
	if v.Truncated { // the cut may have split the last character
		tail := max(len(text)-utf8.UTFMax+1, 0)
		for tail > 0 && !utf8.RuneStart(text[tail]) {
			tail--
		}
		text = text[:tail] + strings.ToValidUTF8(text[tail:], "")
	}
	if v.Base64 = !utf8.ValidString(text); v.Base64 {
		text = base64.StdEncoding.EncodeToString(r.Body)
	}
	v.Body = &text
	return v
}
