package catalog

import (
	"context"
	"fmt"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
)

// maxListed is the number of fields that one warning names.
const maxListed = 10

// Save stores a type without validating it, and sets its times. It returns a warning for
// the changes that an import would refuse or point out. The caller must hold Lock.
func (c *Catalog) Save(ctx context.Context, t *surehook.EventType, audit Auditor) (warnings []string, err error) {
	return c.writeAndWarn(ctx, audit, storage.EventTypeWrite{Type: t})
}

// Delete deletes a type, or returns a NotFound error. It returns a warning if the type has subscribers.
func (c *Catalog) Delete(ctx context.Context, name string, audit Auditor) (warnings []string, err error) {
	return c.writeAndWarn(ctx, audit, storage.EventTypeWrite{Type: &surehook.EventType{Name: name}, Delete: true})
}

func (c *Catalog) writeAndWarn(ctx context.Context, audit Auditor, w storage.EventTypeWrite) ([]string, error) {
	all, err := c.All(ctx)
	if err != nil {
		return nil, err
	}
	stored := Find(all, w.Type.Name)
	if stored == nil {
		return nil, c.write(ctx, audit, w)
	}
	if w.Delete {
		if err := checkRemoval(stored); err != nil {
			return nil, err
		}
	}
	change := &typeChange{before: stored, PlannedEventType: PlannedEventType{Name: stored.Name, Action: actionRemove}}
	if !w.Delete {
		change.after = w.Type
		change.Action = actionUpdate
		change.Changed = changedTypeFields(stored, w.Type)
	}
	var memo importMemo // the catalog's is kept for the import that follows a dry run
	memo.begin()
	if _, err := c.findBreaking(ctx, &memo, []*typeChange{change}); err != nil {
		return nil, err
	}
	w.NewSchemaRevision = change.breaksPublic
	if err := c.write(ctx, audit, w); err != nil {
		return nil, err
	}
	return change.AllWarnings(), nil
}

// AllWarnings returns Warnings after the plan's findings about receivers, for the interfaces
// that cannot ask for a confirmation.
func (t *PlannedEventType) AllWarnings() []string {
	var warnings []string
	if len(t.Breaking) > 0 {
		changes := make([]string, len(t.Breaking))
		for i, b := range t.Breaking {
			changes[i] = strings.TrimSpace(accept.ClipPath(b.Path) + " " + b.Detail)
		}
		warnings = append(warnings, fmt.Sprintf("The change to %s can break receivers (%s): %s.", t.Name, t.subscribers(), listSome(changes)))
	}
	if len(t.TooComplex) > 0 {
		warnings = append(warnings, fmt.Sprintf("The change to %s is too complex to compare (%s). Check these paths yourself: %s.",
			t.Name, t.subscribers(), listSome(t.TooComplex)))
	}
	return append(warnings, t.Warnings...)
}

func (t *PlannedEventType) subscribers() string {
	if *t.Subscribers == 1 {
		return "1 subscribed endpoint"
	}
	return fmt.Sprintf("%d subscribed endpoints", *t.Subscribers)
}

func listSome(items []string) string {
	if len(items) <= maxListed {
		return strings.Join(items, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(items[:maxListed], "; "), len(items)-maxListed)
}
