package sviximport

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

func (a application) item() Item {
	return Item{Kind: "application", ID: a.ID, ApplicationName: cmp.Or(a.UID, a.Name)}
}

// child identifies one of the application's endpoints or messages.
func (a application) child(kind, id string) Item {
	return Item{Kind: kind, Application: a.ID, ID: id, ApplicationName: cmp.Or(a.UID, a.Name)}
}

func (im *importer) importApplications(ctx context.Context, apps []application) error {
	present, err := list[application](ctx, im.Destination, appsPath)
	if err != nil {
		return err
	}
	if im.Prune && prunesEverything(apps, present) {
		return errors.New("--prune would delete every application, because the source has none of the destination's")
	}
	inv, err := takeInventory(ctx, im, appsPath, apps, present, application.item)
	if err != nil {
		return err
	}
	return inParallel(ctx, apps, func(ctx context.Context, app application) error { return im.importApplication(ctx, app, inv) })
}

// prunesEverything detects a wrong source or token.
func prunesEverything(source, destination []application) bool {
	ids := map[string]bool{}
	for _, app := range destination {
		if hasSvixID(app.ID) {
			ids[app.ID] = true
		}
	}
	return len(ids) > 0 && !slices.ContainsFunc(source, func(app application) bool { return ids[app.ID] })
}

func (im *importer) importApplication(ctx context.Context, app application, inv inventory[application]) error {
	endpoints, err := list[endpoint](ctx, im.Source, endpointsPath(app.ID))
	if err != nil {
		return im.record(&im.report.Applications, app.item(), copied, err)
	}
	im.found(len(endpoints))
	result := copied
	current, exists := inv.items[app.ID]
	if exists {
		result, err = im.updateApplication(ctx, app, current, inv)
	} else {
		err = im.createApplication(ctx, app, inv)
	}
	if fatal := im.record(&im.report.Applications, app.item(), result, err); fatal != nil {
		return fatal
	}
	if err != nil && !exists {
		for _, ep := range endpoints {
			_ = im.record(&im.report.Endpoints, app.endpointItem(ep), copied, skipError("its application was not copied")) // never fatal
		}
		return nil // the error is in the report
	}
	enabled, err := im.importEndpoints(ctx, app, endpoints)
	if err != nil {
		return err
	}
	if !im.Undelivered {
		return nil
	}
	return im.importMessages(ctx, app, endpoints, enabled)
}

func (im *importer) updateApplication(ctx context.Context, app, current application, inv inventory[application]) (outcome, error) {
	if holder := inv.rival(app.resource); holder != "" && im.Update {
		return existing, im.applicationUIDTaken(ctx, app.UID, holder)
	}
	names, err := im.update(ctx, appsPath, app.item(), app.fields(), current.fields())
	return im.compared(app.item(), names), err
}

func (im *importer) createApplication(ctx context.Context, app application, inv inventory[application]) error {
	if !hasSvixID(app.ID) {
		return errNative
	}
	deleted, err := im.deletions(ctx, app.ID)
	if err != nil {
		return err
	}
	if deleted[app.ID] {
		return errDeleted
	}
	if holder := inv.rival(app.resource); holder != "" {
		return im.applicationUIDTaken(ctx, app.UID, holder)
	}
	body := app.fields()
	body["surehookImport"] = origin{ID: app.ID, CreatedAt: app.CreatedAt}
	return im.checkAndCreate(ctx, appsPath, app.item(), body)
}

// applicationUIDTaken explains a conflict. An empty holder usually comes from a publisher
// that has already switched, and called get_or_create.
func (im *importer) applicationUIDTaken(ctx context.Context, uid, holder string) error {
	endpoints, err := list[endpoint](ctx, im.Destination, endpointsPath(holder))
	if err != nil {
		return err
	}
	if len(endpoints) > 0 {
		return uidTaken(uid, holder)
	}
	return uidTaken(uid, holder) + skipError(", which has no endpoints; delete that empty application with DELETE "+child(appsPath, holder)+", and import again")
}
