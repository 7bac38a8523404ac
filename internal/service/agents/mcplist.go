package agents

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

// A page of events/list ends with the type that reaches either limit.
const (
	mcpPageTypes = 500
	mcpPageBytes = 1 << 20
)

// mcpCatalog is the event type catalog by name.
type mcpCatalog struct {
	byName   map[string]*surehook.EventType
	snapshot *catalog.Snapshot // caches the public schemas
}

// storedCatalog reads the store, and so has the latest changes of other nodes.
func (s *Service) storedCatalog(ctx context.Context) (mcpCatalog, error) {
	all, err := s.types.All(ctx)
	if err != nil {
		return mcpCatalog{}, err
	}
	snapshot, err := s.types.Current(ctx)
	return mcpCatalog{byName: catalog.ByName(all), snapshot: snapshot}, err
}

type mcpEventList struct {
	mcpResult
	Events     []mcpEvent `json:"events"`
	NextCursor string     `json:"nextCursor,omitempty"`
}

type mcpEvent struct {
	Name          string          `json:"name"`
	Description   string          `json:"description"`
	Delivery      []string        `json:"delivery"`
	InputSchema   json.RawMessage `json:"inputSchema"`
	PayloadSchema json.RawMessage `json:"payloadSchema"`
}

func (s *Service) listMCPEvents(ctx context.Context, who subscriber, p *mcpParams) (*mcpEventList, error) {
	first, err := base64.RawURLEncoding.DecodeString(p.Cursor)
	valid := p.Cursor == "" || accept.ValidType(string(first))
	if err != nil || !valid {
		return nil, mcpevents.Invalid("cursor must be the nextCursor of an earlier page")
	}
	offers, err := s.sentinels.Offers(ctx, who.Tenant, who.Partner, "")
	if err != nil {
		return nil, err
	}
	if err := s.gate.TakeTurnAs(who.caller, who.account(), operation.Lookup); err != nil {
		return nil, err
	}
	types, err := s.storedCatalog(ctx)
	if err != nil {
		return nil, err
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(offers)), maps.Keys(types.byName))
	slices.Sort(names)
	list := &mcpEventList{mcpResult: mcpComplete, Events: []mcpEvent{}}
	size := 0
	for _, name := range slices.Compact(names) {
		_, provided := offers[name]
		if name < string(first) || !who.mayGet(types, name, provided) {
			continue
		}
		if len(list.Events) == mcpPageTypes || size >= mcpPageBytes {
			list.NextCursor = base64.RawURLEncoding.EncodeToString([]byte(name))
			break
		}
		event := describeMCPEvent(name, types, offers)
		size += len(event.Description) + len(event.PayloadSchema)
		list.Events = append(list.Events, event)
	}
	return list, nil
}

func describeMCPEvent(name string, types mcpCatalog, offers map[string]sentinel.Offer) mcpEvent {
	modes := []string{"webhook"}
	if offer, ok := offers[name]; ok {
		return mcpEvent{Name: name, Description: offer.Description, Delivery: modes, InputSchema: []byte(githubArguments), PayloadSchema: offer.Schema}
	}
	t := types.snapshot.Redacted(types.byName[name])
	return mcpEvent{Name: name, Description: cmp.Or(t.Description, name), Delivery: modes, InputSchema: []byte(catalogArguments), PayloadSchema: apidoc.ObjectSchema(t.Schema)}
}
