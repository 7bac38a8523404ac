package svix

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/apitypes"
)

const maxEndpointChannels = 10

// AppEndpointInput is an endpoint as the Svix API writes it.
type AppEndpointInput struct {
	URL          apitypes.Optional[string]            `json:"url" maxLength:"8192"`
	UID          apitypes.Optional[string]            `json:"uid"`
	Description  apitypes.Optional[string]            `json:"description"`
	Disabled     apitypes.Optional[bool]              `json:"disabled"`
	EventTypes   apitypes.Optional[[]string]          `json:"eventTypes" maxItems:"2000"`
	FilterTypes  apitypes.Optional[[]string]          `json:"filterTypes" maxItems:"2000"` // the older name
	Channels     apitypes.Optional[[]string]          `json:"channels" maxItems:"200"`
	ThrottleRate apitypes.Optional[int]               `json:"throttleRate" minimum:"1" maximum:"65535"`
	RateLimit    apitypes.Optional[int]               `json:"rateLimit" minimum:"1" maximum:"65535"` // the older name
	Metadata     apitypes.Optional[map[string]string] `json:"metadata"`

	// Hosted Svix narrows deliveries by these fields, so they must not be ignored.
	ChannelsQuery *json.RawMessage `json:"channelsQuery"`
	Expiry        *json.RawMessage `json:"expiry"`

	// These apply only to a new endpoint.
	Secret  apitypes.Optional[string] `json:"secret" minLength:"1" maxLength:"200"`
	Headers map[string]string         `json:"headers"`
	Import  *ImportedResource         `json:"surehookImport"`
}

// endpointPatch validates in as a change of ep. Values that ep already has are accepted
// even if Svix would refuse them, so that a client can send back what it has read.
// Such a client may send both names of a field, and then the changed one counts.
func (s *Service) endpointPatch(ctx context.Context, ep *surehook.Endpoint, in *AppEndpointInput, replace bool) (p engine.Patch, err error) {
	switch {
	case in.ChannelsQuery != nil:
		return p, surehook.Invalid("channelsQuery", "is not supported; list the channels in channels, or give the endpoint a filter through /v1")
	case in.Expiry != nil:
		return p, surehook.Invalid("expiry", "is not supported; disable or delete the endpoint when its time has come")
	}
	p = engine.Patch{UID: in.UID.Assigned(replace), Description: in.Description.Assigned(replace),
		Subjects: in.Channels.Assigned(replace), Metadata: in.Metadata.Assigned(replace)}
	rate, types := in.ThrottleRate.Or(in.RateLimit), in.EventTypes.Or(in.FilterTypes)
	if in.RateLimit.Value != 0 && rate.Value == throttleRate(ep) {
		rate = in.RateLimit
	}
	if in.FilterTypes.Value != nil && slices.Equal(storedTypes(ep, types.Value), ep.EventTypes) {
		types = in.FilterTypes
	}
	if rate.Set || replace {
		if p.Rate = new(float64(rate.Value)); rate.Value == throttleRate(ep) {
			p.Rate = &ep.Limits.Rate // before rounding
		}
	}
	if in.URL.Set || replace {
		err = patchURL(&p, ep, pastedURL(in.URL.Value))
	}
	if types.Set || replace {
		p.EventTypes = new(storedTypes(ep, types.Value))
	}
	newTypes, badType := addedNames("filterTypes", types.Value, ep.EventTypes)
	newChannels, badChannel := addedNames("channels", in.Channels.Value, ep.Subjects)
	if len(newChannels) > 0 && len(in.Channels.Value) > maxEndpointChannels {
		badChannel = surehook.Invalid("channels", fmt.Sprintf("must have at most %d entries", maxEndpointChannels))
	} else if len(newChannels) > 0 && ep.Tenant == "" {
		badChannel = surehook.Invalid("channels", "must be omitted: operational webhooks have no channels")
	}
	if err = cmp.Or(err, badType, badChannel); err == nil && len(newTypes) > 0 && ep.Tenant != "" && in.Import == nil {
		err = s.checkRegistered(ctx, "filterTypes", newTypes)
	}
	return p, err
}

// addedNames validates and returns the names that are not stored yet.
func addedNames(field string, names, stored []string) (added []string, err error) {
	for i, name := range names {
		if !slices.Contains(stored, name) {
			added, err = append(added, name), cmp.Or(err, svixid.CheckName(fmt.Sprintf("%s[%d]", field, i), name))
		}
	}
	return added, err
}

// allTypes is the stored form of an absent type filter.
func allTypes(ep *surehook.Endpoint) []string {
	if ep.Tenant == "" {
		return svixid.OperationalTypes()
	}
	return []string{"*"}
}

func storedTypes(ep *surehook.Endpoint, names []string) (stored []string) {
	if names == nil {
		return allTypes(ep)
	}
	for _, name := range names {
		if ep.Tenant == "" {
			name = svixid.OperationalPrefix + name
		} else if !slices.Contains(ep.EventTypes, name) {
			name = svixid.StoredType(name)
		}
		if !slices.Contains(stored, name) {
			stored = append(stored, name)
		}
	}
	return stored
}

// pastedURL trims a URL and encodes the white space after its host, as Svix does.
// Control characters stay, for the guard to refuse.
func pastedURL(raw string) string {
	scheme, rest, ok := strings.Cut(parse.Trim(raw), "://")
	if !ok {
		return raw
	}
	end := strings.IndexAny(rest+"/", "/?#")
	var out strings.Builder
	out.WriteString(scheme + "://" + rest[:end])
	for _, r := range rest[end:] {
		if parse.IsBlank(r) && !unicode.IsControl(r) {
			out.WriteString(url.PathEscape(string(r)))
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

// patchURL moves a URL's credentials to basic authentication. They are never shown again,
// so a URL without any keeps them. The engine removes them if the server changes.
// Empty credentials, as in https://@example.com, remove them.
func patchURL(p *engine.Patch, ep *surehook.Endpoint, raw string) error {
	u, err := url.Parse(raw)
	if err != nil || u.Host == "" || u.Scheme == "" {
		return surehook.Invalid("url", "must be an absolute URL, with special characters percent-encoded") // err would quote the credentials
	}
	if u.User != nil {
		password, _ := u.User.Password()
		p.BasicAuth = &surehook.BasicAuth{Username: u.User.Username(), Password: password}
		// Cut the text instead of encoding u again, so that the guard sees the rest as given.
		scheme, rest, _ := strings.Cut(raw, "//")
		authority := rest[:strings.IndexAny(rest+"/", "/?#")]
		raw = scheme + "//" + rest[strings.LastIndexByte(authority, '@')+1:]
	}
	if raw != ep.URL {
		p.URL = &raw
	}
	return nil
}

// renameField reports an invalid setting under the input field that it came from.
func renameField(err error, setting, field string) error {
	if e, ok := errors.AsType[*surehook.Error](err); ok && len(e.Fields) == 1 && strings.HasPrefix(e.Fields[0].Path, setting) {
		return surehook.Invalid(field, e.Fields[0].Path+": "+e.Fields[0].Message)
	}
	return err
}
