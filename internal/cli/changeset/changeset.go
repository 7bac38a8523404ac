package changeset

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

const maxFieldErrors = 20 // in one response

// Set is the work of apply or event-types import. A nil request is skipped.
type Set struct {
	Types     *client.EventTypeImport // the request for event types
	Endpoints *client.WebhookList     // the request for profiles and endpoints
	// The places where the requests' entries are defined, for error messages.
	TypePlaces, ProfilePlaces, EndpointPlaces []string

	DryRun       bool // print the plan, and change nothing
	ReportsDrift bool // a dry run with changes exits with kit.ExitDrift

	HasProfiles, HasEndpoints bool // the file has these sections, which share a request
}

// Run validates everything with dry runs and prints the plan, before it changes anything.
func Run(ctx context.Context, c *kit.CLI, api *client.Client, set *Set) error {
	planned, err := set.send(ctx, api, true)
	if err != nil {
		return err
	}
	refusal := set.refusal(planned)
	if !c.JSON {
		planned.print(c.Out)
	}
	c.WarnAll(planned.warnings())
	c.WarnAll(planned.unlistedWarnings(set.ReportsDrift))
	if !set.DryRun && refusal == nil && planned.hasChanges() {
		if planned, err = set.send(ctx, api, false); err != nil {
			return c.Unfinished(err, kit.RepeatHint)
		}
		planned.Applied = true
		for _, endpoint := range planned.Endpoints { // a dry run does not check subscriptions
			for _, warning := range endpoint.Warnings {
				c.Warn("endpoint " + endpoint.UID + ": " + warning)
			}
		}
	}
	if c.JSON {
		if err := c.Out.Value(planned); err != nil {
			return err
		}
	} else {
		c.Out.Line("%s", planned.summary())
	}
	switch {
	case refusal != nil:
		return refusal
	case planned.Applied:
		adviseOnSecrets(c, set, planned)
	case set.ReportsDrift && planned.hasChanges():
		return &kit.ExitError{Code: kit.ExitDrift, Err: kit.ErrSilent}
	}
	return nil
}

// refusal returns an error if the plan needs a confirmation that was not given.
func (set *Set) refusal(planned *plan) error {
	switch {
	case planned.hasOldSecrets() && !set.Endpoints.AllowOldSecrets:
		return kit.Fail(kit.ExitBreaking, kit.NothingChanged+"; give the current secret or a new one, or add --allow-old-secrets", "the file would undo the rotation of a signing secret")
	case planned.Breaking && !set.Types.AllowBreaking:
		return kit.Fail(kit.ExitBreaking, kit.NothingChanged+"; add --allow-breaking to go on", "the changes can break receivers; %s", affected(planned.AffectedEndpoints))
	}
	return nil
}

// send changes the event types first, so that an endpoint never subscribes to a type before
// that type's required permission is stored.
func (set *Set) send(ctx context.Context, api *client.Client, dryRun bool) (*plan, error) {
	out := &plan{}
	if set.Types != nil {
		set.Types.DryRun = dryRun
		types, err := api.ImportEventTypes(ctx, *set.Types)
		if err != nil {
			return nil, set.locate(err)
		}
		out.EventTypes = types.Items
		out.UnlistedEventTypes = types.Unlisted
		out.Breaking = types.Breaking
		out.AffectedEndpoints = types.AffectedEndpoints
	}
	if set.Endpoints != nil {
		set.Endpoints.DryRun = dryRun
		endpoints, err := api.Profiles().Apply(ctx, *set.Endpoints)
		if err != nil {
			return nil, set.locate(err)
		}
		out.Profiles = endpoints.Profiles
		out.Endpoints = endpoints.Items
		if set.HasProfiles {
			out.UnlistedProfiles = endpoints.UnlistedProfiles
		}
		if set.HasEndpoints {
			out.UnlistedEndpoints = endpoints.Unlisted
		}
	}
	return out, nil
}

var entryPath = regexp.MustCompile(`^(event_types|profiles|endpoints)\[(\d+)\]\.?`)

// entry returns the place and the name of an entry of a request's list, if there is one.
func (set *Set) entry(list string, i int) (place, name string, ok bool) {
	switch {
	case list == "event_types" && i < len(set.TypePlaces):
		return set.TypePlaces[i], set.Types.EventTypes[i].Name, true
	case list == "profiles" && i < len(set.ProfilePlaces):
		return set.ProfilePlaces[i], set.Endpoints.Profiles[i].Name, true
	case list == "endpoints" && i < len(set.EndpointPlaces):
		return set.EndpointPlaces[i], set.Endpoints.Endpoints[i].UID, true
	}
	return "", "", false
}

// locate replaces the list positions in the server's errors with the places in the files.
func (set *Set) locate(err error) error {
	problem, ok := errors.AsType[*client.Problem](err)
	if !ok || len(problem.Errors) == 0 {
		return err
	}
	var lines []string
	for _, field := range problem.Errors {
		match := entryPath.FindStringSubmatch(field.Path)
		if match == nil {
			return err
		}
		i, parseErr := strconv.Atoi(match[2])
		place, name, known := set.entry(match[1], i)
		if parseErr != nil || !known {
			return err
		}
		subject := strings.TrimSpace(name + " " + field.Path[len(match[0]):])
		lines = append(lines, fmt.Sprintf("%s: %s: %s", place, subject, field.Message))
	}
	if len(lines) == maxFieldErrors {
		lines = append(lines, "there may be more problems")
	}
	return kit.Fail(kit.ExitUsage, kit.NothingChanged, "%s", strings.Join(lines, "\n  "))
}

// adviseOnSecrets names the new endpoints whose generated secret nobody has seen.
func adviseOnSecrets(c *kit.CLI, set *Set, applied *plan) {
	for i, endpoint := range applied.Endpoints {
		if endpoint.Action != "create" {
			continue
		}
		if in := set.Endpoints.Endpoints[i]; in.Secret == "" && in.Target != "pull" && in.Destination == nil {
			c.Hint("%s has a generated signing secret; set secret_env, or get a new one with surehook endpoints rotate-secret %s", endpoint.UID, endpoint.ID)
		}
	}
}
