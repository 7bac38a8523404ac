package migration

import (
	"cmp"
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/publish"
)

// Obstacle is a reason why an endpoint may lose events after a switch from another sender.
type Obstacle struct {
	Kind    string `json:"kind" enum:"state,profile,secret,type,publish,subscription,filter,unchecked" doc:"What stands in the way. With unchecked, the request lacks something that a check needs."`
	Message string `json:"message" doc:"The obstacle, for people."`
	Hint    string `json:"hint,omitempty" doc:"How to remove the obstacle."`
}

const previewHint = "try an event with surehook endpoints preview"

// stateObstacles explains the reasons for which an endpoint sends nothing, except those in ignored.
func (s *Service) stateObstacles(e *surehook.Endpoint, ignored endpointstate.Reason) (found []Obstacle) {
	state := endpointstate.OfSuspended(e, s.parts.Signers.Suspended(e))
	explain := func(reason endpointstate.Reason, message, hint string) {
		if state.Has(reason &^ ignored) {
			found = append(found, Obstacle{Kind: "state", Message: message, Hint: hint})
		}
		ignored |= reason
	}
	explain(endpointstate.Disabled, "the endpoint is disabled", "enable it, unless it is disabled in the old sender too")
	explain(endpointstate.Untested, "the endpoint's new URL has not passed a test", "run surehook endpoints test")
	explain(endpointstate.Suspended, "the tenant or its partner is suspended", "")
	explain(endpointstate.Paused, "the endpoint is paused", "")
	explain(^ignored, "the endpoint's deliveries are held", "surehook endpoints get shows why")
	return found
}

// obstacles returns the reasons, besides the differences, why a receiver may not get a request's event.
func (c *comparer) obstacles(ctx context.Context, e *surehook.Endpoint, result *recorded.Result) ([]Obstacle, error) {
	found := c.service.stateObstacles(e, 0)
	if c.draft != nil && !hasProfile(e, c.draft) {
		found = append(found, Obstacle{Kind: "profile", Message: "the endpoint does not have the compared profile yet",
			Hint: "move it with surehook endpoints import --sync --profile"})
	}
	if result.UnknownSecret {
		found = append(found, Obstacle{Kind: "secret", Message: "the old sender also signs with a secret that Surehook lacks",
			Hint: "import it as previous_secret, with previous_secret_expires_at, or revoke it in the old sender and record again"})
	}
	if result.OnlyPreviousSecret {
		found = append(found, Obstacle{Kind: "secret", Message: "the old sender signs only with the endpoint's previous secret, which expires",
			Hint: "import the secret that the receiver will keep as secret"})
	}
	if result.BodyNotCompared {
		found = append(found, Obstacle{Kind: "unchecked", Message: "the body cannot be rebuilt from a recording", Hint: previewHint})
	}
	if result.Event.Type == "" {
		return append(found, Obstacle{Kind: "type", Message: "the event's type is unknown",
			Hint: "name the body's field that has it with --type-field, or give it with --type"}), nil
	}
	ofEvent, err := c.eventObstacles(ctx, e, result.Event)
	return append(found, ofEvent...), err
}

// eventNotes returns the doubts about an event that a recording cannot settle.
func (c *comparer) eventNotes(e *surehook.Endpoint, ev surehook.Event) (notes []string) {
	if len(c.catalog.Types) > 0 && c.catalog.ByName[ev.Type] == nil {
		notes = append(notes, "the event's type is not in the catalog, so no schema was checked")
	}
	unfiltered := func(other *surehook.Endpoint) bool {
		return other.ID != e.ID && other.Tenant == e.Tenant && other.Filter == ""
	}
	if c.service.e.Matching(ev, unfiltered) > 0 {
		notes = append(notes, "the tenant's other endpoints for this type would get the event too; if a hook covers less in the old sender, such as one repository, give its endpoint a filter")
	}
	return notes
}

func hasProfile(e *surehook.Endpoint, p *profiles.Profile) bool {
	if p.Definition == nil {
		return profiles.Of(e).Name == p.Name
	}
	return e.ProfileDefinition != nil && profiles.Encode(e.ProfileDefinition) == profiles.Encode(p.Definition)
}

// eventObstacles takes an event through the validation and the routing of a published one.
func (c *comparer) eventObstacles(ctx context.Context, e *surehook.Endpoint, ev surehook.Event) ([]Obstacle, error) {
	s := c.service
	ev.Partner = e.Partner
	ev.Platform = ev.Tenant == "" // the subscription is checked below
	data := ev.Data
	if len(data) == 0 {
		ev.Data = []byte("{}")
	}
	if err := s.e.CheckEvent(ctx, ev); err != nil {
		return refusalObstacles("the event", err)
	}
	found, err := refusalObstacles(ev.Type, s.types.CheckData(ctx, ev.Type, data, &validator.Budget{}))
	if err != nil {
		return nil, err
	}
	if !s.parts.Router.Subscribed(e, &ev) {
		return append(found, subscriptionObstacle(e, ev.Type)), nil
	}
	evaluates := e.Filter+e.RequestTransform != ""
	validates := cmp.Or(c.catalog.ByName[ev.Type], &surehook.EventType{}).Validate
	needsData := evaluates || validates
	if needsData && len(data) == 0 {
		return append(found, Obstacle{Kind: "unchecked", Message: "the request lacks the event's data, which a schema or an expression needs", Hint: previewHint}), nil
	}
	if !evaluates {
		return found, nil
	}
	ofExpressions, err := c.expressionObstacles(ctx, e, &ev)
	return append(found, ofExpressions...), err
}

// refusalObstacles turns a publisher's error into an obstacle, unless the server is at fault.
func refusalObstacles(subject string, err error) ([]Obstacle, error) {
	if !publish.RefusesContent(err) {
		return nil, err
	}
	return []Obstacle{{Kind: "publish", Message: "publishing " + subject + " would be refused: " + apitypes.PublicMessage(err)}}, nil
}

func subscriptionObstacle(e *surehook.Endpoint, eventType string) Obstacle {
	if accept.MatchesType(e.EventTypes, eventType) {
		return Obstacle{Kind: "subscription", Message: "the endpoint selects subjects or identities that the request does not state",
			Hint: "a recording cannot prove those; publish each event with them, or select by the data with a filter, which is checked"}
	}
	return Obstacle{Kind: "subscription", Message: "the endpoint does not subscribe to " + eventType + ", only to " + usertext.FirstFew(e.EventTypes, 3),
		Hint: "correct its event_types"}
}

// expressionObstacles leaves out the texts of failures, which can quote the event's data.
func (c *comparer) expressionObstacles(ctx context.Context, e *surehook.Endpoint, ev *surehook.Event) ([]Obstacle, error) {
	preview, err := c.service.e.Preview(ctx, e, ev)
	obstacle := Obstacle{Kind: "filter", Hint: previewHint}
	switch {
	case err != nil:
		obstacle.Message = "the endpoint's expressions cannot be evaluated: " + apitypes.PublicMessage(err)
	case preview.FilterError+preview.RequestTransformError != "":
		obstacle.Message = "the endpoint's filter or request transform fails for " + ev.Type
	case !preview.Matched:
		obstacle.Message = "the endpoint's filter rejects " + ev.Type
	case e.RequestTransform != "":
		obstacle.Kind = "unchecked"
		obstacle.Message = "the path and headers of the request transform were not compared"
	default:
		return nil, nil
	}
	return []Obstacle{obstacle}, ctx.Err()
}
