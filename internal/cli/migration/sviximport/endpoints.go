package sviximport

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
)

func (a application) endpointItem(ep endpoint) Item {
	item := a.child("endpoint", ep.ID)
	if u, err := url.Parse(ep.URL); err == nil {
		item.Host = u.Hostname()
	}
	return item
}

// importEndpoints returns the IDs of the endpoints that can take messages at the destination.
func (im *importer) importEndpoints(ctx context.Context, app application, endpoints []endpoint) (map[string]bool, error) {
	present, err := list[endpoint](ctx, im.Destination, endpointsPath(app.ID))
	if err != nil && !hasStatus(err, http.StatusNotFound) { // a dry run has not created the application
		return nil, err
	}
	inv, err := takeInventory(ctx, im, endpointsPath(app.ID), endpoints, present, app.endpointItem)
	if err != nil {
		return nil, err
	}
	deletions := sync.OnceValues(func() (map[string]bool, error) { return im.deletions(ctx, app.ID) })
	enabled := map[string]bool{}
	for _, ep := range slices.Backward(endpoints) {
		item := app.endpointItem(ep)
		ep.URL, _, _ = strings.Cut(ep.URL, "#") // a fragment is never sent
		result := copied
		if _, exists := inv.items[ep.ID]; exists {
			result, err = im.updateEndpoint(ctx, item, ep, inv)
		} else {
			err = im.createEndpoint(ctx, item, ep, inv, deletions)
		}
		if err == nil && result != existing {
			inv.items[ep.ID] = ep
		}
		if err := im.record(&im.report.Endpoints, item, result, err); err != nil {
			return nil, err
		}
		saved, exists := inv.items[ep.ID]
		enabled[ep.ID] = exists && !saved.Disabled
		if saved.RateLimit > 0 || saved.ThrottleRate > 0 {
			im.edit(func(r *Report) { r.RateLimited = append(r.RateLimited, item) })
		}
	}
	return enabled, nil
}

func (im *importer) createEndpoint(ctx context.Context, item Item, ep endpoint, inv inventory[endpoint], deletions func() (map[string]bool, error)) error {
	if !hasSvixID(ep.ID) {
		return errNative
	}
	deleted, err := deletions()
	if err != nil {
		return err
	}
	if deleted[ep.ID] {
		return errDeleted
	}
	if holder := inv.rival(ep.resource); holder != "" {
		return uidTaken(ep.UID, holder)
	}
	body := ep.fields()
	body["surehookImport"] = origin{ID: ep.ID, CreatedAt: ep.CreatedAt}
	collection := endpointsPath(item.Application)
	v, err := im.checkEssentials(ctx, collection, item, body, nil)
	if err != nil {
		return explainURL(err, ep.URL)
	}
	if v.MaxEndpoints > 0 && len(inv.items) >= v.MaxEndpoints {
		return skipError(fmt.Sprintf("an application may have %d endpoints; raise the destination's --max-webhooks", v.MaxEndpoints))
	}
	reasons, err := im.addCredentials(ctx, item, ep, body)
	if err != nil {
		return err
	}
	body["surehookImport"] = origin{ID: ep.ID, CreatedAt: ep.CreatedAt, Paused: len(reasons) > 0}
	if err := im.create(ctx, collection, item, body); err != nil {
		return err
	}
	im.problem(item, paused, reasons...)
	return nil
}

// explainURL names the settings that permit a rejected http URL.
func explainURL(err error, address string) error {
	if !rejectsField(err, "url") {
		return err
	}
	text := strings.Replace(err.Error(), "its url", "its URL", 1)
	if strings.HasPrefix(address, "http://") {
		text += "; http needs --allow-http for a public address, or --allow-networks for a private one"
	}
	return skipError(text)
}

// addCredentials adds to body the secret and the headers that can be read and that the
// destination accepts. It returns the reasons to pause the endpoint.
func (im *importer) addCredentials(ctx context.Context, item Item, ep endpoint, body fields) ([]string, error) {
	c, err := readCredentials(ctx, im.Source, item)
	if err != nil {
		return nil, err
	}
	reasons, err := im.losses(ctx, item, ep, c)
	if err != nil {
		return nil, err
	}
	restrictions, err := im.restrictions(ctx, item, ep, copyState{})
	if err != nil {
		return nil, err
	}
	reasons = append(reasons, restrictions...)
	for _, name := range union(c.Sensitive) {
		reasons = append(reasons, "the value of its header "+name+" cannot be read; set it again")
	}
	if c.asymmetric() {
		_, private, _ := ed25519.GenerateKey(nil) // the default source of randomness cannot fail
		c.Key = "whsk_" + base64.StdEncoding.EncodeToString(private)
	}
	accepted, rejections, err := im.acceptedCredentials(ctx, item, ep.URL, c)
	if err != nil {
		return nil, err
	}
	maps.Copy(body, accepted.fields())
	return append(reasons, rejections...), nil
}

func (c credentials) fields() fields {
	return fields{"secret": c.Key, "headers": c.Headers}.withoutEmpty()
}

// acceptedCredentials returns the parts of c that the destination accepts for an endpoint,
// and its reasons for rejecting the others.
func (im *importer) acceptedCredentials(ctx context.Context, item Item, address string, c credentials) (accepted credentials, rejections []string, err error) {
	try := func(c credentials) error {
		body := c.fields()
		body["url"] = address
		_, err := im.check(ctx, endpointsPath(item.Application), body)
		return err
	}
	err = try(c)
	if !rejectsField(err, "secret") && !rejectsField(err, "headers") {
		return c, nil, err
	}
	accepted = credentials{Key: c.Key, Headers: map[string]string{}}
	if err := try(accepted); rejectsField(err, "secret") {
		accepted.Key = ""
		rejections = append(rejections, err.Error()+"; give the receiver the new one")
	} else if err != nil {
		return accepted, nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		accepted.Headers[name] = c.Headers[name]
		if err := try(accepted); rejectsField(err, "headers") {
			delete(accepted.Headers, name)
			rejections = append(rejections, "its header "+name+" was not copied: "+err.Error())
		} else if err != nil {
			return accepted, nil, err
		}
	}
	return accepted, rejections, nil
}
