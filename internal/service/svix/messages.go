package svix

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
)

var (
	errNoMessage       = surehook.Errorf(surehook.NotFound, "no such message")
	errMessageIterator = surehook.Invalid("query.iterator", "is not the ID of an item that this list still has")

	// ErrMissingPayload refuses to resend a message without a payload.
	ErrMissingPayload = errors.New("the payload has expired or was expunged")
)

// MessagePath names an application and, as a use case needs them, its resources, by ID or uid.
type MessagePath struct{ App, Endpoint, Message, Attempt string }

// messageScope holds what a MessagePath names.
type messageScope struct {
	app      *surehook.Tenant
	endpoint *surehook.Endpoint
	event    *surehook.Event
}

// beginMessages is Gate.Begin for a use case about an application's messages.
func (s *Service) beginMessages(ctx context.Context, c *access.Principal, op *operation.Spec, in any, path MessagePath) (at messageScope, err error) {
	if err = s.gate.Begin(c, op, in); err != nil {
		return at, err
	}
	at.app, err = s.application(ctx, c, path.App)
	if err == nil && path.Endpoint != "" {
		at.endpoint, err = s.appEndpoint(ctx, c, at.app, path.Endpoint)
	}
	if err == nil && path.Message != "" {
		if at.event, err = s.findMessage(ctx, at.app.ID, path.Message); err == nil && !c.SeesEvent(at.event, s.policy.StoreNow()) {
			err = errNoMessage
		}
	}
	return at, err
}

func (s *Service) findMessage(ctx context.Context, app, idOrUID string) (*surehook.Event, error) {
	if !strings.HasPrefix(idOrUID, svixid.Message) {
		if ev, err := s.keyHolder(ctx, messagelog.UIDKey(app, idOrUID), time.Time{}); err != nil || ev != nil {
			return ev, err
		}
	}
	ev, err := storage.AllowDamaged(s.store.Event(ctx, &app, idOrUID))
	if surehook.CodeOf(err) == surehook.NotFound || err == nil && (ev.About != "" || ev.Type == surehook.TypeTest) {
		return nil, errNoMessage
	}
	return ev, err
}

// MessageQuery selects a page of messages or attempts, newest first, or of destinations.
type MessageQuery struct {
	MessagePath
	Filter        surehook.MessageFilter
	After, Before time.Time
	Limit         int    `default:"50" minimum:"1" maximum:"250"`
	Iterator      string // the ID next to the page
	Backward      bool   // the page precedes Iterator
	Payloads      bool   `query:"with_content"`
}

// MessagePage is the result of a MessageQuery.
type MessagePage[T any] struct {
	Items    []T
	Done     bool
	Backward bool
	Resume   string // the ID to continue from, if it is not that of an item
}

func (s *Service) messageSearch(c *access.Principal, at messageScope, in *MessageQuery) messagelog.Search {
	q := messagelog.Search{MessageFilter: at.filter(c, in.Filter), After: in.After, Before: in.Before, Limit: in.Limit + 1,
		Ascending: in.Backward || in.Iterator == "" && !in.After.IsZero() && in.Before.IsZero(), ScanLimit: s.scanLimit,
		HideScheduled: !c.SeesScheduled()}
	if at.endpoint != nil {
		q.Endpoint, q.ScanLimit = at.endpoint.Key, (q.ScanLimit+4)/5 // each row costs more
	}
	if at.event != nil {
		q.Event = at.event.Key
	}
	return q
}

// filter restricts f to the application and the caller.
func (at messageScope) filter(c *access.Principal, f surehook.MessageFilter) surehook.MessageFilter {
	f.Tenant, f.Partner, f.Types = at.app.ID, c.Partner(), slices.Clone(f.Types)
	for i, name := range f.Types {
		f.Types[i] = svixid.StoredType(name)
	}
	return f
}

// messagePage builds a page from a search for one row more than it holds. view also returns
// the size of an item's payload.
func messagePage[R, T any](q messagelog.Search, found messagelog.Page[R], id func(*R) string, view func(*R) (T, int)) *MessagePage[T] {
	page, total := &MessagePage[T]{Backward: q.Ascending}, 0
	for i := 0; i < min(len(found.Rows), q.Limit-1) && total < access.MaxPageData; i++ {
		item, size := view(found.Rows[i])
		page.Items, total = append(page.Items, item), total+size
	}
	if page.Done = len(page.Items) == len(found.Rows); page.Done && found.Resume != nil {
		page.Done, page.Resume = false, id(found.Resume)
	}
	if q.Ascending {
		slices.Reverse(page.Items)
	}
	return page
}

// loadPayloads reads the data of a page's events that the caller may read, up to access.MaxPageData.
func loadPayloads[R any](ctx context.Context, s *Service, c *access.Principal, rows []*R, event func(*R) *surehook.Event) error {
	var keys []int64
	for _, r := range rows {
		visible, err := s.payloadVisible(ctx, c, event(r))
		if err != nil {
			return err
		}
		if visible {
			keys = append(keys, event(r).Key)
		}
	}
	data, err := history.Payloads(ctx, s.store, keys, access.MaxPageData)
	for _, r := range rows {
		ev := event(r)
		ev.Data = data[ev.Key]
	}
	return err
}

// payloadVisible reports whether a message's payload has not expired, and the caller may read it.
func (s *Service) payloadVisible(ctx context.Context, c *access.Principal, ev *surehook.Event) (bool, error) {
	if messagelog.Expired(ev, s.now()) {
		return false, nil
	}
	forbidden, err := s.policy.DataForbidden(ctx, c, ev.Type, ev.Partner)
	return !forbidden, err
}

// GetMessage returns a message. It has no data if the payload has expired or is hidden from the caller.
func (s *Service) GetMessage(ctx context.Context, c *access.Principal, in MessagePath) (*surehook.Event, error) {
	at, err := s.beginMessages(ctx, c, operation.GetMessage, &in, in)
	if err != nil {
		return nil, err
	}
	visible, err := s.payloadVisible(ctx, c, at.event)
	if err != nil {
		return nil, err
	}
	if !visible {
		at.event.Data = nil
	}
	return storage.RequireIntact(at.event, nil)
}

// ListMessages lists an application's messages, or those with a delivery to an endpoint.
func (s *Service) ListMessages(ctx context.Context, c *access.Principal, in MessageQuery) (*MessagePage[*messagelog.Message], error) {
	at, err := s.beginMessages(ctx, c, operation.ListMessages, &in, in.MessagePath)
	if err != nil {
		return nil, err
	}
	q := s.messageSearch(c, at, &in)
	if in.Iterator != "" {
		ev, err := storage.AllowDamaged(s.store.Event(ctx, &at.app.ID, in.Iterator))
		if err != nil {
			return nil, iteratorError(err)
		}
		if !c.SeesStatus(ev.ScheduleStatus(s.policy.StoreNow())) {
			return nil, errMessageIterator
		}
		q.Cursor = ev.Key
	}
	found, err := s.store.Messages(ctx, q)
	if err != nil {
		return nil, err
	}
	if in.Payloads {
		if err := loadPayloads(ctx, s, c, found.Rows, func(m *messagelog.Message) *surehook.Event { return &m.Event }); err != nil {
			return nil, err
		}
	}
	return messagePage(q, found, func(m *messagelog.Message) string { return m.ID },
		func(m *messagelog.Message) (*messagelog.Message, int) { return m, len(m.Data) }), nil
}

func iteratorError(err error) error {
	if surehook.CodeOf(err) == surehook.NotFound {
		return errMessageIterator
	}
	return err
}

// Destination is an endpoint with the state of one message's delivery.
type Destination struct {
	Endpoint *AppEndpointView
	Delivery surehook.DeliveryView
}

// ListDestinations lists the application's endpoints that a message was queued for, oldest first.
func (s *Service) ListDestinations(ctx context.Context, c *access.Principal, in MessageQuery) (*MessagePage[Destination], error) {
	at, err := s.beginMessages(ctx, c, operation.ListDestinations, &in, in.MessagePath)
	if err != nil {
		return nil, err
	}
	var all []surehook.DeliveryView
	for p := (surehook.Page{Limit: 1000}); ; p.Cursor = all[len(all)-1].EndpointKey {
		rows, err := s.store.EventDeliveries(ctx, at.event.Key, p)
		if err != nil {
			return nil, err
		}
		if all = append(all, rows...); len(rows) < p.Limit {
			break
		}
	}
	if in.Backward {
		slices.Reverse(all)
	}
	start := 0
	if in.Iterator != "" {
		if start = 1 + slices.IndexFunc(all, func(d surehook.DeliveryView) bool { return d.EndpointID == in.Iterator }); start == 0 {
			return nil, errMessageIterator
		}
	}
	rows, err := s.destinations(ctx, c, at.app, all[start:])
	if err != nil {
		return nil, err
	}
	return messagePage(messagelog.Search{Limit: in.Limit + 1, Ascending: in.Backward}, messagelog.Page[Destination]{Rows: rows}, nil,
		func(d *Destination) (Destination, int) { return *d, 0 }), nil
}

// destinations pairs deliveries with their endpoints, and leaves out those that are not the application's.
func (s *Service) destinations(ctx context.Context, c *access.Principal, app *surehook.Tenant, deliveries []surehook.DeliveryView) ([]*Destination, error) {
	keys := make([]int64, len(deliveries))
	for i, d := range deliveries {
		keys[i] = d.EndpointKey
	}
	endpoints, err := s.store.ApplicationEndpointsByKey(ctx, app.ID, keys)
	if err != nil {
		return nil, err
	}
	byKey := make(map[int64]*surehook.Endpoint, len(endpoints))
	for _, ep := range endpoints {
		byKey[ep.Key] = ep
	}
	var out []*Destination
	for _, d := range deliveries {
		if ep := byKey[d.EndpointKey]; ep != nil {
			out = append(out, &Destination{viewAppEndpoint(c, ep), d})
		}
	}
	return out, nil
}

// ExpungeMessage erases a message's payload and the responses to it.
func (s *Service) ExpungeMessage(ctx context.Context, c *access.Principal, in MessagePath) error {
	at, err := s.beginMessages(ctx, c, operation.ExpungeMessage, &in, in)
	if err == nil {
		_, err = s.e.Erase(ctx, engine.EraseRequest{IDs: []string{at.event.ID}, Tenant: at.app.ID}, c.Actor())
	}
	return err
}

// ResendMessage makes one more attempt to deliver a message to an endpoint.
func (s *Service) ResendMessage(ctx context.Context, c *access.Principal, in MessagePath) error {
	at, err := s.beginMessages(ctx, c, operation.ResendMessage, &in, in)
	if err != nil {
		return err
	}
	if err := s.policy.PermitTypes(ctx, c, []string{at.event.Type}); err != nil || messagelog.Expired(at.event, s.now()) {
		return cmp.Or(err, ErrMissingPayload)
	}
	return s.e.Resend(ctx, at.endpoint, at.event, c.Actor())
}
