package sviximport

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// windowStep is a day less than the 90 days that one query spans, so that
// windows overlap even if the source's clock differs from ours.
const windowStep = 89 * 24 * time.Hour

type message struct {
	ID, EventID, EventType string
	Timestamp, DeliverAt   time.Time
	Channels, Tags         []string
	Payload                json.RawMessage
}

// unreadable reports whether Svix returned its placeholder instead of the payload.
func (m message) unreadable() bool {
	var object map[string]bool
	return len(m.Payload) == 0 || json.Unmarshal(m.Payload, &object) == nil && len(object) == 1 && object["expired"]
}

// importMessages queues each undelivered message once, oldest first, for the endpoints that still need it.
func (im *importer) importMessages(ctx context.Context, app application, endpoints []endpoint, enabled map[string]bool) error {
	recipients := map[string][]string{}
	for _, ep := range endpoints {
		ids, err := im.undelivered(ctx, app, ep.ID)
		if affectsOneItem(err) { // a message can be created only once, so all of its endpoints must be known
			im.problem(app.item(), notCopied, "its messages cannot be listed: "+err.Error())
			return nil
		} else if err != nil {
			return err
		}
		for _, id := range ids {
			recipients[id] = append(recipients[id], ep.ID)
		}
	}
	im.found(len(recipients))
	for _, id := range slices.Sorted(maps.Keys(recipients)) {
		item := app.child("message", id)
		targets, err := im.withoutSuccess(ctx, item, recipients[id])
		var exists bool
		if len(targets) == 0 {
			im.found(-1)
			continue
		} else if err == nil {
			exists, err = im.copyMessage(ctx, item, targets, enabled)
		}
		result := copied
		if exists {
			result = existing
		}
		if err := im.record(&im.report.Messages, item, result, err); err != nil {
			return err
		}
	}
	return nil
}

// undelivered lists the IDs of an endpoint's pending, waiting and failed messages.
func (im *importer) undelivered(ctx context.Context, app application, endpointID string) ([]string, error) {
	// A delivery moves through the statuses in this order, so it cannot slip between two queries.
	queries := []string{"status=1", "status=3", "status=2"}
	for before := time.Now().Add(-windowStep); !app.CreatedAt.IsZero() && before.After(app.CreatedAt) && before.After(im.Since); before = before.Add(-windowStep) {
		window := "&before=" + before.UTC().Format(time.RFC3339)
		queries = append(queries, "status=3"+window, "status=2"+window)
	}
	var ids []string
	for _, query := range queries {
		// Since is applied here, because the after parameter would reverse the paging.
		messages, err := list[message](ctx, im.Source, child(endpointsPath(app.ID), endpointID)+"/msg", query, "with_content=false")
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if !m.Timestamp.Before(im.Since) {
				ids = append(ids, m.ID)
			}
		}
	}
	return union(ids), nil
}

// withoutSuccess removes the endpoints that did get a message, before a failed resend or since it was listed.
func (im *importer) withoutSuccess(ctx context.Context, item Item, endpoints []string) ([]string, error) {
	type attempt struct {
		EndpointID string
		Status     int
	}
	attempts, err := list[attempt](ctx, im.Source, child(child(appsPath, item.Application)+"/attempt/msg", item.ID), "status=0", "with_content=false")
	return slices.DeleteFunc(endpoints, func(id string) bool { return slices.Contains(attempts, attempt{id, 0}) }), optional(err)
}

func (im *importer) copyMessage(ctx context.Context, item Item, endpoints []string, enabled map[string]bool) (exists bool, err error) {
	collection := messagesPath(item.Application)
	path := child(collection, item.ID)
	if exists, err = im.Destination.find(ctx, path+"?with_content=false", nil); err != nil {
		return false, err
	} else if exists {
		return true, im.compareMessage(ctx, item, endpoints)
	}
	var targets, others []string
	for _, id := range endpoints {
		if enabled[id] {
			targets = append(targets, id)
		} else {
			others = append(others, id)
		}
	}
	omitted := "not queued for endpoints that are disabled or were not copied: " + strings.Join(others, ", ")
	if len(targets) == 0 {
		return false, skipError(omitted)
	}
	var m message
	if err := im.Source.get(ctx, path+"?with_content=true", &m); err != nil {
		return false, err
	}
	if m.unreadable() {
		return false, skipError("its payload has expired, was expunged or is not JSON, so the source does not return it")
	}
	if err := im.checkMessageIdentity(ctx, collection, m); err != nil {
		return false, err
	}
	body := fields{"eventType": m.EventType, "eventId": m.EventID, "channels": m.Channels, "tags": m.Tags, "payload": m.Payload,
		"deliverAt": m.DeliverAt, "surehookImport": origin{ID: item.ID, CreatedAt: m.Timestamp, Endpoints: targets}}.withoutEmpty()
	if m.Payload[0] != '{' {
		body["payload"], body["transformationsParams"] = fields{}, fields{"rawPayload": string(m.Payload)}
	}
	if err = im.create(ctx, collection, item, body); err == nil && len(others) > 0 {
		im.problem(item, notCopied, omitted)
	}
	return false, err
}

// checkMessageIdentity fails if a message's ID is not in Svix's format, or its eventId is taken.
func (im *importer) checkMessageIdentity(ctx context.Context, collection string, m message) error {
	if !hasSvixID(m.ID) {
		return errNative
	}
	if m.EventID == "" {
		return nil
	}
	var holder resource
	taken, err := im.Destination.find(ctx, child(collection, m.EventID), &holder)
	if taken && holder.ID != m.ID {
		return uidTaken(m.EventID, holder.ID)
	}
	return err
}

// compareMessage reports the endpoints that an earlier import left out.
func (im *importer) compareMessage(ctx context.Context, item Item, endpoints []string) error {
	type recipient struct{ ID string }
	queued, err := list[recipient](ctx, im.Destination, child(messagesPath(item.Application), item.ID)+"/endpoint")
	for _, id := range endpoints {
		if err == nil && !slices.Contains(queued, recipient{id}) {
			im.problem(item, notCopied, "it was imported earlier without endpoint "+id+"; resend it to that endpoint")
		}
	}
	return err
}
