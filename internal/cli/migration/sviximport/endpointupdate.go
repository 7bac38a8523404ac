package sviximport

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// updateEndpoint reports or applies the differences between an endpoint and its copy,
// and reports the repairs that are still open.
func (im *importer) updateEndpoint(ctx context.Context, item Item, ep endpoint, inv inventory[endpoint]) (outcome, error) {
	if holder := inv.rival(ep.resource); holder != "" && im.Update {
		return existing, uidTaken(ep.UID, holder)
	}
	var state copyState
	if err := im.Destination.get(ctx, child("/v1/webhooks", ep.ID), &state); err != nil {
		return existing, err
	}
	want, err := readCredentials(ctx, im.Source, item)
	if err != nil {
		return existing, err
	}
	restrictions, err := im.restrictions(ctx, item, ep, state)
	if err != nil {
		return existing, err
	}
	if err := im.pauseUnrestricted(ctx, item, &state, restrictions); err != nil { // before the update can widen it
		return existing, err
	}
	if ep.ChannelsQuery != "" {
		ep.Channels = inv.items[ep.ID].Channels
	}
	settings, err := im.updateSettings(ctx, item, ep, inv.items[ep.ID], state.URL)
	if err != nil {
		return existing, explainURL(err, ep.URL)
	}
	secrets, missing, err := im.updateCredentials(ctx, item, ep.URL, want)
	result := im.compared(item, append(settings, secrets...))
	if err != nil {
		return result, err
	}
	missing = append(missing, restrictions...)
	if !state.Paused {
		im.problem(item, differs, missing...)
		return result, nil
	}
	reasons, err := im.losses(ctx, item, ep, want)
	reasons = append(reasons, missing...)
	if len(reasons) == 0 {
		reasons = []string{"it has not been resumed"}
	}
	im.problem(item, paused, reasons...)
	return result, err
}

// updateSettings is update for an endpoint whose copy has the canonical URL stored.
func (im *importer) updateSettings(ctx context.Context, item Item, ep, current endpoint, stored string) ([]string, error) {
	collection := endpointsPath(item.Application)
	if ep.URL != current.URL {
		v, err := im.check(ctx, collection, fields{"url": ep.URL})
		if err != nil && !affectsOneItem(err) {
			return nil, err
		}
		if v.URL == stored {
			current.URL = ep.URL
		}
	}
	names, err := im.update(ctx, collection, item, ep.fields(), current.fields())
	if err != nil {
		return nil, err
	}
	if im.Update && len(names) == 0 && hasPassword(ep.URL) { // the copy's password cannot be compared
		err = im.write(ctx, http.MethodPatch, child(collection, ep.ID), fields{"url": ep.URL})
	}
	return names, err
}

func hasPassword(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.User != nil
}

// updateCredentials is update for an endpoint's secret and headers. missing describes
// what the copy still lacks.
func (im *importer) updateCredentials(ctx context.Context, item Item, address string, want credentials) (names, missing []string, err error) {
	got, err := readCredentials(ctx, im.Destination, item)
	if err != nil {
		return nil, nil, err
	}
	if want.asymmetric() || want.Key == got.Key {
		want.Key = ""
	}
	if im.Update {
		if names, missing, err = im.applyCredentials(ctx, item, address, want, got); err != nil {
			return names, nil, err
		}
	} else if want.Key != "" {
		names = append(names, "secret")
	}
	wanted, present := want.headerValues(), got.headerValues()
	for _, name := range union(slices.Collect(maps.Keys(wanted)), slices.Collect(maps.Keys(present))) {
		_, atSource := wanted[name]
		value, atDestination := present[name]
		switch {
		case im.Update && !want.hides(name): // applyCredentials dealt with it
		case !atDestination:
			missing = append(missing, "its header "+name+" is not set at the destination")
		case want.hides(name):
		case !atSource || value != wanted[name]:
			names = append(names, "header "+name)
		}
	}
	return names, missing, nil
}

func (c credentials) hides(header string) bool {
	return slices.ContainsFunc(c.Sensitive, func(name string) bool { return strings.EqualFold(name, header) })
}

// applyCredentials rotates to want's key, if it has one, and gives the copy want's readable headers.
func (im *importer) applyCredentials(ctx context.Context, item Item, address string, want, got credentials) (names, rejections []string, err error) {
	accepted, rejections, err := im.acceptedCredentials(ctx, item, address, want)
	if err != nil {
		return nil, nil, err
	}
	path := child(endpointsPath(item.Application), item.ID)
	if accepted.Key != "" {
		if err := im.write(ctx, http.MethodPost, path+"/secret/rotate", fields{"key": accepted.Key}); err != nil {
			return nil, nil, err
		}
		names = append(names, "secret")
	}
	changes := fields{}
	wanted, present := want.headerValues(), got.headerValues()
	for name := range present {
		if _, atSource := wanted[name]; !atSource {
			changes[name] = nil
		}
	}
	for name, value := range accepted.Headers {
		if old, ok := present[strings.ToLower(name)]; !ok || old != value {
			changes[name] = value
		}
	}
	if len(changes) == 0 {
		return names, rejections, nil
	}
	if err := im.write(ctx, http.MethodPatch, path+"/headers", fields{"headers": changes}); err != nil {
		return names, nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		names = append(names, "header "+strings.ToLower(name))
	}
	return names, rejections, nil
}
