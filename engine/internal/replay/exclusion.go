package replay

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
)

// Router implements engineparts.Router. It names a cause only if that was true when the event
// was accepted, so it uses no setting that may have changed since.
type Router struct{ *Finder }

// Subscribed implements engineparts.Router.
func (Router) Subscribed(ep *surehook.Endpoint, ev *surehook.Event) bool { return fanout.Wants(ep, ev) }

// Exclusion implements engineparts.Router. A mismatch comes before a disabled period, because
// enabling the endpoint would not have helped.
func (r Router) Exclusion(ctx context.Context, ep storage.ScopedEndpoint, ev *surehook.Event) engineparts.Exclusion {
	if cause, ok := mismatch(ep, ev); ok {
		return engineparts.Exclusion{Cause: cause}
	}
	filter, known := r.Expressions.FilterAtAcceptance(ctx, ep.Endpoint, ev)
	if known && filter.Rejected() {
		return engineparts.Exclusion{Cause: engineparts.FilterMismatch, MissingField: filter.MissingField}
	}
	cause := engineparts.Unexplained
	switch {
	case !ep.DisabledAt.IsZero() && fanout.Wants(ep.Then, ev):
		cause = engineparts.Disabled
	case !ep.ChangedAt.IsZero():
		cause = engineparts.SubscriptionChanged
	case !known:
		cause = engineparts.FilterUnknown
	case ep.Deleted: // earlier releases kept no record of what a deletion ended
		cause = engineparts.Deleted
	}
	return engineparts.Exclusion{Cause: cause}
}

// mismatch returns a cause that does not depend on the event's data.
func mismatch(ep storage.ScopedEndpoint, ev *surehook.Event) (engineparts.Cause, bool) {
	directed := ev.Message != nil && ev.Message.Directed
	switch {
	case fanout.ForOthers(ep.Endpoint, ev): // first, because no change of the endpoint would help
		return engineparts.NotAddressed, true
	case ep.CreatedLater:
		return engineparts.CreatedLater, true
	case !ev.CanceledAt.IsZero():
		return engineparts.Canceled, true
	case ep.Deleted && (ev.Erased || !ep.UpdatedAt.After(ev.CreatedAt)): // an erasure can remove a deleted endpoint's settings
		return engineparts.Deleted, true
	case directed && !ep.DisabledAt.IsZero(): // the event may have named this endpoint
		return engineparts.Disabled, true
	case directed, !fanout.Addresses(ep.Endpoint, ev):
		return engineparts.NotAddressed, true
	case !ep.ChangedAt.IsZero():
		return 0, false
	case !accept.MatchesType(ep.Then.EventTypes, ev.Type):
		return engineparts.TypeMismatch, true
	case !accept.MatchesSubjects(ep.Then.Subjects, ev.Subjects):
		return engineparts.SubjectMismatch, true
	case !accept.MatchesIdentity(ep.Then.Identities, ev.Identity):
		return engineparts.IdentityMismatch, true
	}
	return 0, false
}
