package sviximport

import (
	"context"
	"maps"
	"net/http"
	"reflect"
	"strings"
)

// write changes the destination. It is the only step that a dry run skips.
func (im *importer) write(ctx context.Context, method, path string, body any) error {
	if im.DryRun {
		return nil
	}
	return im.Destination.call(ctx, method, path, body, nil)
}

// verdict is the destination's response to a valid endpoint.
type verdict struct {
	URL          string // in its canonical form
	MaxEndpoints int    // of the application; 0 is unlimited
}

// check asks the destination whether it would accept an item's fields.
func (im *importer) check(ctx context.Context, collection string, body fields) (v verdict, err error) {
	path := strings.Replace(collection, "/api/v1", "/api/v1/surehook-check", 1)
	err = im.Destination.call(ctx, http.MethodPost, path, body, &v)
	return v, err
}

// checkEssentials is check, but replaces rejected fields that do not affect delivery
// with their values in fallback, and reports them.
func (im *importer) checkEssentials(ctx context.Context, collection string, item Item, body, fallback fields) (verdict, error) {
	v, err := im.check(ctx, collection, body)
	for _, name := range []string{"description", "metadata", "schemas"} {
		if rejectsField(err, name) && !reflect.DeepEqual(body[name], fallback[name]) {
			im.problem(item, differs, err.Error()+"; the field is not copied")
			body[name] = fallback[name]
			return im.checkEssentials(ctx, collection, item, body, fallback)
		}
	}
	return v, err
}

func (im *importer) checkAndCreate(ctx context.Context, collection string, item Item, body fields) error {
	if _, err := im.checkEssentials(ctx, collection, item, body, fields{"description": ""}); err != nil {
		return err
	}
	return im.create(ctx, collection, item, body)
}

func (im *importer) create(ctx context.Context, collection string, item Item, body fields) error {
	err := im.write(ctx, http.MethodPost, collection, body)
	if hasStatus(err, http.StatusConflict) && im.Destination.get(ctx, child(collection, item.ID), nil) == nil {
		return nil // created by a request whose response was lost, or by a concurrent import
	}
	return err
}

// update names the fields in which an item differs from its copy. With Options.Update,
// it gives the copy the source's values, and names those that it changed.
func (im *importer) update(ctx context.Context, collection string, item Item, source, current fields) ([]string, error) {
	names := source.differences(current)
	if len(names) == 0 || !im.Update {
		return names, nil
	}
	body := maps.Clone(source)
	if item.Kind == "endpoint" {
		body["surehookImport"] = origin{ID: item.ID}
	}
	if _, err := im.checkEssentials(ctx, collection, item, body, current); err != nil {
		return nil, err
	}
	accepted := maps.Clone(body)
	delete(accepted, "surehookImport")
	names = accepted.differences(current)
	if len(names) == 0 {
		return nil, nil
	}
	if err := im.write(ctx, http.MethodPut, child(collection, item.ID), body); err != nil {
		return nil, err
	}
	return names, nil
}
