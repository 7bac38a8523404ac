package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
)

var errNoReceipt = errors.New("no receipt for an event; check the server's URL, and that it does not redirect")

// Publish stores one event. A nil error means that it is on the server's disk.
//
// An event without an ID gets one before the first try. The receipt has it even after
// an error, and publishing again with that ID cannot create a second event.
func (c *Client) Publish(ctx context.Context, e Event) (Receipt, error) {
	e.ID = cmp.Or(e.ID, newID())
	body, err := e.encode()
	if err != nil {
		return Receipt{}, err
	}
	return c.publishOne(ctx, e.ID, request{method: http.MethodPost, path: "/v1/events", body: body, repeat: true})
}

func (c *Client) publishOne(ctx context.Context, id string, r request) (Receipt, error) {
	var receipt Receipt
	err := c.doPublish(ctx, r, &receipt)
	if err == nil && receipt.ID == "" { // for example, a redirect has turned the POST into a GET
		err = &AnswerError{Host: c.base.Host, Cause: errNoReceipt}
	}
	if err != nil {
		setEventID(err, id)
		return Receipt{ID: id}, err
	}
	return receipt, nil
}

// setEventID does not wrap the error, because callers may assert its type.
func setEventID(err error, id string) {
	if problem, ok := errors.AsType[*Problem](err); ok {
		problem.EventID = id
	}
	if unreachable, ok := errors.AsType[*ReachError](err); ok {
		unreachable.EventID = id
	}
	if unexpected, ok := errors.AsType[*AnswerError](err); ok {
		unexpected.EventID = id
	}
}

// PublishBatch stores up to 1000 events, each accepted or refused by itself. A refusal is
// reported only in that event's result, so prefer [Client.PublishAll].
func (c *Client) PublishBatch(ctx context.Context, events []Event) ([]BatchResult, error) {
	body, _, err := encodeBatch(events)
	if err != nil {
		return nil, err
	}
	return c.sendBatch(ctx, body, len(events))
}

// PublishAll stores up to 1000 events. A nil error means that all are on the server's disk.
// If some are refused, the error joins a *Problem for each, and the others stay published.
//
// Once a request was sent, there is a result with the ID of each event. If the whole request
// failed, each has an Error, and publishing again with those IDs cannot create second events.
func (c *Client) PublishAll(ctx context.Context, events []Event) ([]BatchResult, error) {
	if len(events) == 0 {
		return nil, nil
	}
	body, ids, err := encodeBatch(events)
	if err != nil {
		return nil, err
	}
	results, err := c.sendBatch(ctx, body, len(events))
	if err != nil {
		setEventID(err, ids[0])
		return failedResults(ids, err), err
	}
	var refusals []error
	for i, result := range results {
		if refusal := result.Error; refusal != nil {
			results[i].ID = ids[i]
			problem := &Problem{Code: refusal.Code, Detail: refusal.Message, Errors: refusal.Errors, Details: refusal.Details, EventID: ids[i]}
			refusals = append(refusals, fmt.Errorf("event %s: %w", ids[i], problem))
		}
	}
	return results, errors.Join(refusals...)
}

// failedResults uses the codes of the Python and TypeScript packages where the API gave none.
func failedResults(ids []string, err error) []BatchResult {
	code := "unexpected_response"
	if _, ok := errors.AsType[*ReachError](err); ok {
		code = "connection_failed"
	}
	if problem, ok := errors.AsType[*Problem](err); ok {
		code = cmp.Or(problem.Code, code)
	}
	results := make([]BatchResult, len(ids))
	for i, id := range ids {
		results[i] = BatchResult{Receipt: Receipt{ID: id}, Error: &BatchError{Code: code, Message: err.Error()}}
	}
	return results
}

func encodeBatch(events []Event) (body []byte, ids []string, err error) {
	body = []byte(`{"events":[`)
	for i, e := range events {
		e.ID = cmp.Or(e.ID, newID())
		raw, err := e.encode()
		if err != nil {
			return nil, nil, fmt.Errorf("event %d: %w", i, err)
		}
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, raw...)
		ids = append(ids, e.ID)
	}
	return append(body, "]}"...), ids, nil
}

func (c *Client) sendBatch(ctx context.Context, body []byte, events int) ([]BatchResult, error) {
	var out struct {
		Results []BatchResult `json:"results"`
	}
	if err := c.doPublish(ctx, request{method: http.MethodPost, path: "/v1/events/batch", body: body, repeat: true}, &out); err != nil {
		return nil, err
	}
	if len(out.Results) != events {
		return nil, &AnswerError{Host: c.base.Host, Cause: errNoReceipt}
	}
	return out.Results, nil
}
