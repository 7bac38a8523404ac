// Package endpoint validates endpoints, encrypts their secrets and credentials, and stores
// their changes. Its errors name the field of the API that caused them.
package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
)

// Limits of a tenant's or an endpoint's metadata.
const (
	MaxMetadataEntries = 256
	MaxMetadataBytes   = 4096 // of all keys and values together
)

const notForPull = "must be omitted: a pull endpoint receives no requests"

const maskedValue = "contains the placeholder " + credential.Hidden + ": give the real value, or omit the field to keep it"

// Check validates an endpoint's settings, except for its URL, headers, credentials and
// expressions. was is the stored endpoint, or nil for a new one.
func Check(ep, was *surehook.Endpoint) error {
	switch {
	case len(ep.EventTypes) == 0:
		return surehook.Invalid("event_types", `must not be empty; omit it or use ["*"] for all event types`)
	case len(ep.EventTypes) > typeLimit(ep) || len(ep.Subjects) > 200 || len(ep.Identities) > 1000:
		return surehook.Invalid("event_types", "a filter has too many entries; the limits are 200 types (2,000 with the svix profile), 200 subjects and 1,000 identities")
	case utf8.RuneCountInString(ep.Description) > 1000:
		return surehook.Invalid("description", "must be at most 1,000 characters")
	case !accept.Printable(ep.Tenant):
		return surehook.Invalid("tenant_id", "must be at most 200 printable ASCII characters without spaces")
	case !accept.Printable(ep.Partner):
		return surehook.Invalid("partner_id", "must be at most 200 printable ASCII characters without spaces")
	case ep.Tenant != "" && ep.Partner != "":
		return surehook.Invalid("partner_id", "an endpoint belongs to a tenant or to a partner, not to both")
	case ep.Profile == profile.PurpleWolf.Name && !ep.Envelope.PurpleWolf():
		return surehook.Invalid("envelope", "must be purple-wolf.audit/v1 (the default) to v99 with the purple-wolf profile")
	case ep.Profile == profile.PurpleWolf.Name && ep.Signature != "v1":
		return surehook.Invalid("signature", "must be omitted: the purple-wolf profile has its own signature scheme")
	case ep.Profile != profile.PurpleWolf.Name && !slices.Contains([]surehook.Envelope{surehook.EnvelopeStandard, surehook.EnvelopePayload, surehook.EnvelopeThin, surehook.EnvelopeCloudEvents,
		surehook.EnvelopePylota, surehook.EnvelopeSvixOperational}, ep.Envelope):
		return surehook.Invalid("envelope", "must be standard, payload, thin, cloudevents or pylota; purple-wolf envelopes require that profile")
	case ep.Signature != "v1" && ep.Signature != "v1a":
		return surehook.Invalid("signature", "must be v1 or v1a")
	}
	if i := slices.IndexFunc(ep.EventTypes, func(p string) bool { return !typePattern(p) && !svixType(ep, p) }); i >= 0 {
		return surehook.Invalid(fmt.Sprintf("event_types[%d]", i), `must be "*", a type, or a type with a trailing ".*", "/*" or ":*"`)
	}
	for name, list := range map[string][]string{"subjects": ep.Subjects, "identity_ids": ep.Identities} {
		if i := slices.IndexFunc(list, func(s string) bool { return s == "" || len(s) > 256 }); i >= 0 {
			return surehook.Invalid(fmt.Sprintf("%s[%d]", name, i), "must be 1 to 256 bytes")
		}
	}
	return cmp.Or(checkCustomProfile(ep), profiles.CheckLimits(ep.Limits), checkSuccessStatuses(ep), checkSubscriptions(ep), checkSvixSettings(ep), CheckMetadata(ep.Metadata), CheckTransformable(ep),
		checkDeliveryOptions(ep, was))
}

func typePattern(p string) bool { return p == "*" || accept.ValidTypePattern(p) }

// CheckHeaders validates an endpoint's custom headers.
func CheckHeaders(h map[string]string) error {
	if len(h) > 20 {
		return surehook.Invalid("headers", "must have at most 20 entries")
	}
	seen := make(map[string]string, len(h))
	for _, name := range slices.Sorted(maps.Keys(h)) {
		value, lower := h[name], strings.ToLower(name)
		switch {
		case len(name) > 100 || !egress.ValidHeader(name, ""):
			return surehook.Invalid("headers", "a header name is invalid: use up to 100 letters, digits and hyphens, without spaces or a colon")
		case len(value) > 8<<10:
			return surehook.Invalid("headers", "the value of "+name+" is longer than 8 KiB")
		case !egress.ValidHeader(name, value):
			return surehook.Invalid("headers", "the value of "+name+" contains a line break or another control character")
		case value == credential.Hidden:
			return surehook.Invalid("headers."+name, maskedValue)
		case accept.ReservedHeader(name) && !wire.SvixOnlyHeader(name): // checkSvixSettings knows the profile
			return surehook.Invalid("headers."+name, "is a reserved header; remove it")
		case seen[lower] != "":
			return surehook.Invalid("headers."+name, "duplicates "+seen[lower]+" (header names are case-insensitive); keep one")
		}
		seen[lower] = name
	}
	return nil
}

// CheckFilters refuses an empty list, which would otherwise match every event.
func CheckFilters(subjects, identities *[]string) error {
	const message = "must not be empty; use nil for no filter"
	switch {
	case emptyList(subjects):
		return surehook.Invalid("subjects", message)
	case emptyList(identities):
		return surehook.Invalid("identity_ids", message)
	}
	return nil
}

func checkSuccessStatuses(ep *surehook.Endpoint) error {
	if len(ep.SuccessStatuses) > 0 && ep.Pulled() {
		return surehook.Invalid("success_statuses", notForPull)
	}
	return profiles.CheckSuccessStatuses(ep.SuccessStatuses)
}

// CheckMetadata validates the metadata of an endpoint or a tenant.
func CheckMetadata(metadata map[string]string) error {
	if len(metadata) > MaxMetadataEntries {
		return surehook.Invalid("metadata", fmt.Sprintf("must have at most %d entries", MaxMetadataEntries))
	}
	size := 0
	for key, value := range metadata {
		switch size += len(key) + len(value); {
		case size > MaxMetadataBytes:
			return surehook.Invalid("metadata", fmt.Sprintf("keys and values must total at most %d bytes", MaxMetadataBytes))
		case key == "":
			return surehook.Invalid("metadata", "must not have an empty key")
		case !utf8.ValidString(key) || !utf8.ValidString(value) || strings.ContainsRune(key+value, 0):
			return surehook.Invalid("metadata", "must be valid UTF-8 without U+0000")
		}
	}
	return nil
}

// CheckPull refuses the settings of requests on a pull endpoint.
func CheckPull(ep *surehook.Endpoint) error {
	if !ep.Pulled() {
		return nil
	}
	l := ep.Limits
	switch {
	case len(ep.Headers) > 0:
		return surehook.Invalid("headers", notForPull)
	case ep.Ordered:
		return surehook.Invalid("ordering", "must be omitted: events are always pulled in order")
	case len(l.Waits) > 0 || l.MaxWait != 0 || l.Attempts != 0 || l.Timeout != 0 || l.Rate != 0 || l.Concurrency != 0 || l.InitialConcurrency != 0:
		return surehook.Invalid("limits", notForPull)
	case ep.Signature != "v1":
		return surehook.Invalid("signature", "must be omitted: pulled events are not signed")
	}
	return nil
}

// CheckTransformable rejects a transform where the request's headers describe the body.
func CheckTransformable(ep *surehook.Endpoint) error {
	if envelope := request.Envelope(ep); ep.Transform != "" && (envelope == surehook.EnvelopeCloudEvents || envelope.PurpleWolf()) {
		return surehook.Invalid("transform", "cannot be combined with the "+string(envelope)+" envelope, because it replaces the body")
	}
	return nil
}

// checkOperationalTypes rejects wildcards and unknown names among the operational
// types, because such a subscription would never match.
func checkOperationalTypes(patterns []string) error {
	if !slices.ContainsFunc(patterns, surehook.IsOperational) {
		return nil
	}
	var names []string
	for _, t := range surehook.OperationalEventTypes() {
		names = append(names, t.Name)
	}
	for i, pattern := range patterns {
		if surehook.IsOperational(pattern) && !slices.Contains(names, pattern) {
			return surehook.Invalid(fmt.Sprintf("event_types[%d]", i), "must be the full name of an operational event: "+strings.Join(names, ", "))
		}
	}
	return nil
}

// IsSvix reports whether an endpoint has the svix profile.
func IsSvix(ep *surehook.Endpoint) bool { return ep.Profile == profile.Svix.Name }

// typeLimit returns how many event types an endpoint may list. Svix's filters have no
// wildcards, so they can name a whole catalog.
func typeLimit(ep *surehook.Endpoint) int {
	if IsSvix(ep) {
		return 2000
	}
	return 200
}

func svixType(ep *surehook.Endpoint, name string) bool {
	return IsSvix(ep) && svixid.CheckName("", name) == nil
}

func checkSvixSettings(ep *surehook.Endpoint) error {
	names := slices.Sorted(maps.Keys(ep.Headers))
	if i := slices.IndexFunc(names, wire.SvixOnlyHeader); i >= 0 && !IsSvix(ep) {
		return surehook.Invalid("headers."+names[i], "is a reserved header; remove it")
	}
	if s := ep.Credentials.SecondarySignature; s != nil {
		names = append(names, s.Header)
	}
	for _, name := range names {
		if IsSvix(ep) && strings.HasPrefix(strings.ToLower(name), "svix-") {
			return surehook.Invalid("headers", "names that start with svix- are reserved with the svix profile")
		}
	}
	if ep.UID == "" {
		return nil
	}
	return svixid.CheckUID("uid", svixid.Endpoint, ep.UID)
}

// checkSubscriptions keeps Svix's operational webhooks apart from all other events.
func checkSubscriptions(ep *surehook.Endpoint) error {
	if ep.Envelope != surehook.EnvelopeSvixOperational {
		return checkOperationalTypes(ep.EventTypes)
	}
	if ep.Scope() != surehook.ScopePlatform {
		return surehook.Invalid("envelope", "svix-operational requires a platform endpoint")
	}
	known := svixid.OperationalTypes()
	if i := slices.IndexFunc(ep.EventTypes, func(name string) bool { return !slices.Contains(known, name) }); i >= 0 {
		return surehook.Invalid(fmt.Sprintf("event_types[%d]", i),
			"must be one of Svix's operational events: "+strings.ReplaceAll(strings.Join(known, ", "), svixid.OperationalPrefix, ""))
	}
	return nil
}

// CheckURL validates an endpoint's URL and its addresses, and makes the URL canonical. It
// accepts a name that does not resolve yet, because each attempt checks again.
func CheckURL(ctx context.Context, client *egress.Client, ep *surehook.Endpoint) error {
	if err := CanonicalURL(client, ep); err != nil {
		return err
	}
	if v := client.Check(ctx, ep.URL, true); v.Code == surehook.SSRFBlocked {
		return surehook.Invalid("url", v.Reason)
	}
	return nil
}

// CanonicalURL is CheckURL without the DNS lookup. With a custom profile, both keep the URL as given.
func CanonicalURL(client *egress.Client, ep *surehook.Endpoint) error {
	if strings.Contains(ep.URL, "/"+credential.Hidden) || strings.HasSuffix(ep.URL, "?"+credential.Hidden) {
		return surehook.Invalid("url", maskedValue)
	}
	t, err := client.ParseURL(ep.URL)
	if err != nil {
		if u, ok := errors.AsType[*egress.URLError](err); ok {
			if u.Reason == "userinfo" {
				return surehook.Invalid("url", "the URL contains a user name or password; put them in basic_auth or a header instead")
			}
			return surehook.Invalid("url", u.Message)
		}
		return surehook.Invalid("url", "is not a valid endpoint URL")
	}
	if profiles.IsCustom(ep.Profile) {
		ep.URL = egress.TrimPasted(ep.URL) // a receiver verifies {url} against the text that it registered
	} else {
		ep.URL = t.URL()
	}
	return nil
}

func emptyList(list *[]string) bool { return list != nil && *list != nil && len(*list) == 0 }
