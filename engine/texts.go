package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
)

func checkTextBytes(limit *int) error {
	if limit == nil {
		return nil
	}
	if *limit < 0 || *limit > accept.MaxText {
		return surehook.Invalid("text_bytes", fmt.Sprintf("must be 1 to %d, or 0 for the server's limit", accept.MaxText))
	}
	return nil
}

// truncateTexts shortens the fields in Options.TextFields to the limit of each event's
// tenant. Calling it again changes nothing. A tenant is read once per call, and only if
// its event has such a field, so a new limit applies on all nodes at once.
func (e *Engine) truncateTexts(ctx context.Context, events ...*surehook.Event) error {
	if len(e.opt.TextFields) == 0 {
		return nil
	}
	limits := map[string]int{"": e.opt.MaxTextBytes}
	for _, ev := range events {
		if ev.Message != nil {
			continue // its payload is sent byte for byte
		}
		if _, mayExceed := truncated(ev.Data, e.texts.WithLimit(1)); !mayExceed {
			continue
		}
		if _, known := limits[ev.Tenant]; !known {
			limit, err := e.textLimit(ctx, ev.Tenant)
			if err != nil {
				return err
			}
			limits[ev.Tenant] = limit
		}
		if data, changed := truncated(ev.Data, e.texts.WithLimit(limits[ev.Tenant])); changed {
			ev.Given = ev.ContentHash() // a repeat is compared with the original data
			ev.Data = data
		}
	}
	return nil
}

func (e *Engine) textLimit(ctx context.Context, tenant string) (int, error) {
	t, err := e.store.Tenant(ctx, tenant)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
		return e.opt.MaxTextBytes, nil
	case err != nil:
		return 0, fmt.Errorf("reading the tenant's text limit: %w", err)
	case t.TextBytes == nil:
		return e.opt.MaxTextBytes, nil
	}
	return cmp.Or(*t.TextBytes, e.opt.MaxTextBytes), nil
}

// truncated returns event data with its long texts shortened. The field paths of a
// CloudEvent start at its own data.
func truncated(data []byte, texts accept.Texts) (_ []byte, changed bool) {
	_, content, _, isCloudEvent := surehook.SplitCloudEvent(data)
	if !isCloudEvent {
		cut := texts.Cut(data)
		return cut, len(cut) < len(data)
	}
	cut := texts.Cut(content)
	if len(cut) == len(content) {
		return data, false
	}
	head := len(data) - 1 - len(content)
	return slices.Concat(data[:head], cut, data[len(data)-1:]), true
}
