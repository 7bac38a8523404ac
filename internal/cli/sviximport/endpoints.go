package sviximport

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// importEndpoints returns the IDs of the endpoints that can take messages at the destination.
func (im *importer) importEndpoints(ctx context.Context, app string, endpoints []endpoint) (map[string]bool, error) {
	listed, err := list[endpoint](ctx, im.Destination, endpointsPath(app))
	if err != nil && !hasStatus(err, http.StatusNotFound) { // a dry run has not created the application
		return nil, err
	}
	unmatched, enabled := map[string]endpoint{}, map[string]bool{}
	for _, ep := range listed {
		unmatched[ep.ID] = ep
	}
	for _, ep := range slices.Backward(endpoints) {
		item := Item{"endpoint", app, ep.ID}
		current, exists := unmatched[ep.ID]
		delete(unmatched, ep.ID)
		if exists {
			err = im.compareEndpoint(ctx, item, ep, current)
			enabled[ep.ID] = !current.Disabled
		} else {
			err = im.createEndpoint(ctx, item, ep)
			enabled[ep.ID] = err == nil && !ep.Disabled
		}
		if err := im.record(&im.report.Endpoints, item, exists, err); err != nil {
			return nil, err
		}
	}
	for id := range unmatched {
		im.problem(Item{"endpoint", app, id}, differs, "it exists only at the destination; delete it if it was deleted at the source")
	}
	return enabled, nil
}

// credentials are an endpoint's secret and headers, as far as they can be read.
type credentials struct {
	Key       string
	Headers   map[string]string
	Sensitive []string // the names of headers with hidden values
}

func (c credentials) asymmetric() bool { return strings.HasPrefix(c.Key, "whpk_") }

func readCredentials(ctx context.Context, s *Server, item Item) (c credentials, err error) {
	path := child(endpointsPath(item.Application), item.ID)
	err = s.get(ctx, path+"/secret", &c)
	if optional(err) != nil && !hasStatus(err, http.StatusBadRequest, http.StatusConflict, http.StatusUnprocessableEntity) {
		return c, err
	}
	err = s.get(ctx, path+"/headers", &c)
	return c, err
}

// headerValues maps lowercase names to values, which are empty if hidden.
func (c credentials) headerValues() map[string]string {
	values := map[string]string{}
	for _, name := range c.Sensitive {
		values[strings.ToLower(name)] = ""
	}
	for name, value := range c.Headers {
		values[strings.ToLower(name)] = value
	}
	return values
}

// losses describes what an endpoint's copy lacks, other than headers.
func (im *importer) losses(ctx context.Context, item Item, ep endpoint, c credentials) (reasons []string, err error) {
	if ep.SurehookCredentials {
		reasons = append(reasons, "its receiver credentials cannot be read; set them again")
	}
	if c.asymmetric() {
		reasons = append(reasons, "its ed25519 private key cannot be read; give the receiver the new public key")
	} else if c.Key == "" {
		reasons = append(reasons, "its secret cannot be read; give the receiver the new one")
	}
	if !im.fromSurehook {
		var transformation struct{ Enabled bool }
		err = im.Source.get(ctx, child(endpointsPath(item.Application), item.ID)+"/transformation", &transformation)
		if transformation.Enabled {
			reasons = append(reasons, "its JavaScript transformation cannot be copied; write a transform instead")
		}
		return reasons, optional(err)
	}
	var native fields
	err = im.Source.get(ctx, child("/v1/webhooks", item.ID), &native)
	if native = native.withoutEmpty(); native["paused"] != nil {
		reasons = append(reasons, "it is paused at the source")
	}
	for _, name := range []string{"filter", "transform", "success_statuses"} {
		if native[name] != nil {
			reasons = append(reasons, "its "+name+" setting is not part of the Svix API; set it again")
		}
	}
	return reasons, err
}

// checkURL asks the destination's guard about a URL, and returns its canonical form.
func (im *importer) checkURL(ctx context.Context, address string) (string, error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", skipError("its URL is not valid")
	}
	u.User, u.Fragment = nil, "" // /api/v1 accepts these, and neither is part of the address
	var verdict struct {
		Allowed     bool
		URL, Reason string
	}
	err = im.Destination.call(ctx, http.MethodPost, "/v1/check-url", fields{"url": u.String()}, &verdict)
	if err == nil && !verdict.Allowed {
		err = skipError("the destination rejects its URL: " + verdict.Reason)
	}
	return verdict.URL, err
}

func (im *importer) createEndpoint(ctx context.Context, item Item, ep endpoint) error {
	if _, err := im.checkURL(ctx, ep.URL); err != nil {
		return err
	}
	collection := endpointsPath(item.Application)
	if err := im.checkIdentity(ctx, collection, ep.ID, ep.UID); err != nil {
		return err
	}
	c, err := readCredentials(ctx, im.Source, item)
	if err != nil {
		return err
	}
	reasons, err := im.losses(ctx, item, ep, c)
	if err != nil {
		return err
	}
	for _, name := range union(c.Sensitive) {
		reasons = append(reasons, "the value of its header "+name+" cannot be read; set it again")
	}
	if c.asymmetric() {
		_, private, _ := ed25519.GenerateKey(nil) // the default source of randomness cannot fail
		c.Key = "whsk_" + base64.StdEncoding.EncodeToString(private)
	}
	body := ep.fields()
	body["url"], _, _ = strings.Cut(ep.URL, "#")
	body["secret"], body["headers"] = c.Key, c.Headers
	for {
		body["surehookImport"] = origin{ID: ep.ID, CreatedAt: ep.CreatedAt, Paused: len(reasons) > 0}
		switch err := im.create(ctx, collection, item, body.withoutEmpty()); {
		case rejectsField(err, "secret") && body["secret"] != nil:
			body["secret"], reasons = nil, append(reasons, err.Error()+"; give the receiver the new one")
		case rejectsField(err, "headers") && body["headers"] != nil:
			body["headers"], reasons = nil, append(reasons, "the destination rejects some of its headers")
		case hasStatus(err, http.StatusConflict):
			return skipError(err.Error() + "; an endpoint that was deleted there is not imported again")
		case err != nil:
			return err
		default:
			im.problem(item, paused, reasons...)
			if body["headers"] == nil {
				return im.addHeaders(ctx, item, c.Headers)
			}
			return nil
		}
	}
}

// addHeaders sets headers one by one, to keep all that the destination accepts.
func (im *importer) addHeaders(ctx context.Context, item Item, headers map[string]string) error {
	path := child(endpointsPath(item.Application), item.ID) + "/headers"
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		err := im.Destination.call(ctx, http.MethodPatch, path, fields{"headers": fields{name: headers[name]}}, nil)
		if affectsOneItem(err) {
			im.problem(item, paused, "its header "+name+" was not copied: "+err.Error())
		} else if err != nil {
			return err
		}
	}
	return nil
}

// compareEndpoint reports how an endpoint differs from its copy, and the repairs that are still open.
func (im *importer) compareEndpoint(ctx context.Context, item Item, ep, current endpoint) error {
	want, err := readCredentials(ctx, im.Source, item)
	if err != nil {
		return err
	}
	got, err := readCredentials(ctx, im.Destination, item)
	if err != nil {
		return err
	}
	var state struct {
		Paused bool
		URL    string
	}
	if err := im.Destination.get(ctx, child("/v1/webhooks", ep.ID), &state); err != nil {
		return err
	}
	if ep.URL != current.URL {
		if canonical, err := im.checkURL(ctx, ep.URL); err == nil && canonical == state.URL {
			ep.URL = current.URL
		}
	}
	names := ep.fields().differences(current.fields())
	if want.Key != "" && !want.asymmetric() && want.Key != got.Key {
		names = append(names, "secret")
	}
	var missing []string
	wanted, present := want.headerValues(), got.headerValues()
	for _, name := range union(slices.Collect(maps.Keys(wanted)), slices.Collect(maps.Keys(present))) {
		_, atSource := wanted[name]
		if value, ok := present[name]; !ok {
			missing = append(missing, "its header "+name+" is not set at the destination")
		} else if !atSource || value != wanted[name] {
			names = append(names, "header "+name)
		}
	}
	im.differences(item, names)
	if !state.Paused {
		im.problem(item, differs, missing...)
		return nil
	}
	reasons, err := im.losses(ctx, item, ep, want)
	if reasons = append(reasons, missing...); len(reasons) == 0 {
		reasons = []string{"it has not been resumed"}
	}
	im.problem(item, paused, reasons...)
	return err
}
