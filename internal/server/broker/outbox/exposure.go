package outbox

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/source"
)

// exposure describes the access of untrusted roles: PUBLIC, and those of a data API's users.
type exposure struct {
	writers untrustedAccess // can insert or change events
	others  untrustedAccess // can read events, or keep them from being sent
}

// untrustedAccess lists roles, and the statements that end their access.
type untrustedAccess struct{ roles, remedies []string }

func (a *untrustedAccess) add(role string, remedies ...string) {
	if !slices.Contains(a.roles, role) {
		a.roles = append(a.roles, role)
	}
	a.addRemedies(remedies)
}

func (a *untrustedAccess) addRemedies(remedies []string) {
	for _, remedy := range remedies {
		if !slices.Contains(a.remedies, remedy) {
			a.remedies = append(a.remedies, remedy)
		}
	}
}

// explain returns nil if no role has the access.
func (a *untrustedAccess) explain(consequence string) error {
	if len(a.roles) == 0 {
		return nil
	}
	return source.WithReason(source.ReasonPermission, fmt.Errorf("%s %s make sure that the application and the source have grants of their own, and run %s",
		strings.Join(a.roles, ", "), consequence, strings.Join(a.remedies, "; ")))
}

// checkExposure returns an error if an untrusted role can write events. It notes lesser access in t.exposed.
func (t *table) checkExposure(ctx context.Context) error {
	checker, ok := t.conn.(accessChecker)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	e, err := checker.exposure(ctx)
	if err != nil {
		return t.accessCheckFailed(ctx, err)
	}
	t.exposed = e.others.explain(fmt.Sprintf("can read or remove the events in %s. Rows are still delivered. To close the table,", t.cfg.Table))
	if len(e.writers.roles) == 0 {
		return nil
	}
	e.writers.addRemedies(e.others.remedies) // so that one run of the statements closes the table
	return e.writers.explain(fmt.Sprintf(
		"can write to %s, and so publish events for every tenant. No row is read meanwhile. Delete the rows that your application did not write,", t.cfg.Table))
}
