// Package sviximport copies an organization from a server with Svix's API to Surehook.
//
// It only reads from the source, and only creates what the destination lacks. The
// destination is therefore the only state needed to resume or repeat an import.
package sviximport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/internal/core/svixid"
)

const workers = 4

// Options configures an import.
type Options struct {
	Source, Destination *Server
	DryRun              bool
	Undelivered         bool                  // also queue waiting and failed messages
	Since               time.Time             // ignore older messages
	Progress            func(done, total int) // total grows as items are found
}

// Report is the result of an import, or the prediction of a dry run.
type Report struct {
	DryRun       bool      `json:"dry_run"`
	Finished     bool      `json:"finished"`
	EventTypes   Counts    `json:"event_types"`
	Applications Counts    `json:"applications"`
	Endpoints    Counts    `json:"endpoints"`
	Messages     Counts    `json:"messages"`
	Problems     []Problem `json:"problems"`
	NeverCopied  []string  `json:"never_copied"`
}

// Counts has the outcomes for one kind of item.
type Counts struct {
	Copied    int `json:"copied"`
	Existing  int `json:"existing"`
	NotCopied int `json:"not_copied"`
}

// Item identifies something at the source.
type Item struct {
	Kind        string `json:"kind"`
	Application string `json:"application,omitempty"`
	ID          string `json:"id"`
}

// Problem is an item that needs the operator's attention.
type Problem struct {
	Item
	Result string `json:"result"`
	Reason string `json:"reason"`
}

// The values of Problem.Result.
const (
	notCopied = "not_copied"
	paused    = "paused"
	differs   = "differs"
)

// skipError is the reason why one item cannot be copied.
type skipError string

func (e skipError) Error() string { return string(e) }

type importer struct {
	Options
	fromSurehook bool

	mu          sync.Mutex
	report      Report
	done, total int
}

// Run imports everything that it can. After an error, the report covers the work so far.
func Run(ctx context.Context, opt Options) (Report, error) {
	defer opt.Source.http.CloseIdleConnections()
	defer opt.Destination.http.CloseIdleConnections()
	im := &importer{Options: opt, report: Report{DryRun: opt.DryRun, Problems: []Problem{}, NeverCopied: neverCopied(opt.Undelivered)}}
	im.found(1) // the end is a step too, so that a bar is not complete while items can still be found
	err := im.run(ctx)
	if err == nil {
		im.Progress(im.total, im.total)
	}
	im.report.Finished = err == nil
	slices.SortStableFunc(im.report.Problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Application, b.Application), cmp.Compare(a.ID, b.ID))
	})
	return im.report, err
}

func neverCopied(undelivered bool) []string {
	messages := "messages and attempts (--undelivered copies waiting and failed messages)"
	if undelivered {
		messages = "delivered messages, attempts, per-message retention, and the key order and white space of payloads"
	}
	return []string{messages,
		"deliveries that Svix has not attempted yet",
		"previous secrets that are still in their grace period",
		"tokens, idempotency keys, and the reason why an endpoint is disabled",
		"operational webhook endpoints and other organizations",
		"server settings, such as retry waits, header names and allowed subnets"}
}

func (im *importer) run(ctx context.Context) error {
	for _, path := range []string{"/v1/keys", appsPath + "?limit=1"} {
		if err := im.Destination.get(ctx, path, nil); err != nil {
			return fmt.Errorf("%w; the import needs a platform admin key and a Surehook server with /api/v1 enabled", err)
		}
	}
	apps, err := list[application](ctx, im.Source, appsPath)
	if err != nil {
		return err
	}
	types, err := list[eventType](ctx, im.Source, typesPath, "include_archived=true", "with_content=true")
	if err != nil {
		return err
	}
	if err := im.inspectSource(ctx); err != nil {
		return err
	}
	im.found(len(types) + len(apps))
	if err := inParallel(ctx, types, im.importEventType); err != nil {
		return err
	}
	return inParallel(ctx, apps, im.importApplication)
}

// inspectSource looks for what only hosted Svix or another Surehook has.
func (im *importer) inspectSource(ctx context.Context) error {
	var system struct{ Version string }
	im.fromSurehook = im.Source.get(ctx, "/v1/system", &system) == nil && system.Version != ""
	operational, err := list[resource](ctx, im.Source, "/api/v1/operational-webhook/endpoint")
	for _, ep := range operational {
		im.problem(Item{Kind: "operational_endpoint", ID: ep.ID}, notCopied, "create it at the destination after the import")
	}
	return optional(err)
}

func inParallel[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(workers)
	for _, item := range items {
		group.Go(func() error { return do(ctx, item) })
	}
	return group.Wait()
}

func (im *importer) importEventType(ctx context.Context, t eventType) error {
	item := Item{Kind: "event_type", ID: t.Name}
	var current eventType
	exists, err := im.Destination.find(ctx, child(typesPath, t.Name), &current)
	if exists {
		im.differences(item, t.fields().differences(current.fields()))
	} else if err == nil {
		err = im.create(ctx, typesPath, item, t.fields())
	}
	return im.record(&im.report.EventTypes, item, exists, err)
}

func (im *importer) importApplication(ctx context.Context, app application) error {
	item := Item{Kind: "application", ID: app.ID}
	endpoints, err := list[endpoint](ctx, im.Source, endpointsPath(app.ID))
	im.found(len(endpoints))
	var exists bool
	if err == nil {
		exists, err = im.copyApplication(ctx, item, app)
	}
	if fatal := im.record(&im.report.Applications, item, exists, err); fatal != nil {
		return fatal
	}
	if err != nil {
		for _, ep := range endpoints {
			_ = im.record(&im.report.Endpoints, Item{"endpoint", app.ID, ep.ID}, false, skipError("its application was not copied")) // never fatal
		}
		return nil // the error is in the report
	}
	enabled, err := im.importEndpoints(ctx, app.ID, endpoints)
	if err != nil || !im.Undelivered {
		return err
	}
	return im.importMessages(ctx, app, endpoints, enabled)
}

func (im *importer) copyApplication(ctx context.Context, item Item, app application) (exists bool, err error) {
	var current application
	if exists, err = im.Destination.find(ctx, child(appsPath, app.ID), &current); err != nil {
		return false, err
	}
	body := app.fields()
	if exists {
		im.differences(item, body.differences(current.fields()))
		return true, nil
	}
	if err := im.checkIdentity(ctx, appsPath, app.ID, app.UID); err != nil {
		return false, err
	}
	body["surehookImport"] = origin{ID: app.ID, CreatedAt: app.CreatedAt}
	return false, im.create(ctx, appsPath, item, body)
}

// checkIdentity fails if an ID is not in Svix's format, or another item of a collection holds uid.
func (im *importer) checkIdentity(ctx context.Context, collection, id, uid string) error {
	if !svixid.Valid(svixid.App, id) && !svixid.Valid(svixid.Endpoint, id) && !svixid.Valid(svixid.Message, id) {
		return skipError("it was not created through the Svix API; create it at the destination yourself")
	}
	if uid == "" {
		return nil
	}
	var holder resource
	taken, err := im.Destination.find(ctx, child(collection, uid), &holder)
	if taken && holder.ID != id {
		return skipError(fmt.Sprintf("%q already identifies %s at the destination", uid, holder.ID))
	}
	return err
}

// create posts an item. It reports and omits rejected fields that do not affect delivery.
func (im *importer) create(ctx context.Context, collection string, item Item, body fields) error {
	if im.DryRun {
		return nil
	}
	err := im.Destination.call(ctx, http.MethodPost, collection, body, nil)
	if hasStatus(err, http.StatusConflict) && im.Destination.get(ctx, child(collection, item.ID), nil) == nil {
		return nil // created by a request whose response was lost, or by a concurrent import
	}
	for name, empty := range (fields{"description": "", "metadata": fields{}, "schemas": nil, "tags": nil}) {
		if rejectsField(err, name) && len(fields{name: body[name]}.withoutEmpty()) > 0 {
			im.problem(item, differs, err.Error()+"; the field is left empty")
			body[name] = empty
			return im.create(ctx, collection, item, body)
		}
	}
	return err
}

// affectsOneItem reports whether the import can continue after err.
func affectsOneItem(err error) bool {
	_, skipped := errors.AsType[skipError](err)
	return skipped || hasStatus(err, http.StatusBadRequest, http.StatusNotFound, http.StatusConflict,
		http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity, http.StatusInternalServerError)
}

// record counts an item's outcome. It returns err only if the import has to stop.
func (im *importer) record(counts *Counts, item Item, existed bool, err error) error {
	if err != nil && !affectsOneItem(err) {
		return err
	}
	im.mu.Lock()
	defer im.mu.Unlock()
	switch {
	case err != nil:
		counts.NotCopied++
		im.report.Problems = append(im.report.Problems, Problem{item, notCopied, err.Error()})
	case existed:
		counts.Existing++
	default:
		counts.Copied++
	}
	im.done++
	im.Progress(im.done, im.total)
	return nil
}

func (im *importer) found(items int) {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.total += items
}

func (im *importer) problem(item Item, result string, reasons ...string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	for _, reason := range reasons {
		im.report.Problems = append(im.report.Problems, Problem{item, result, reason})
	}
}

func (im *importer) differences(item Item, names []string) {
	if len(names) > 0 {
		im.problem(item, differs, "the destination keeps its own "+strings.Join(names, ", "))
	}
}
