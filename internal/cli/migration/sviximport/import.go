// Package sviximport copies an organization from a server with Svix's API to Surehook.
//
// It only reads from the source, and the destination is the only state needed to resume or
// repeat an import. A dry run takes the same steps, and skips only the requests of write.
package sviximport

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/internal/config"
)

const workers = 4

// Options configures an import.
type Options struct {
	Source, Destination *Server
	DryRun              bool
	Update              bool                  // apply the source's values to existing items
	Prune               bool                  // delete applications and endpoints that the source lacks
	Undelivered         bool                  // also queue waiting and failed messages
	Since               time.Time             // ignore older messages
	Progress            func(done, total int) // total grows as items are found
}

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
	im := &importer{Options: opt, report: Report{DryRun: opt.DryRun, Problems: []Problem{}, Changes: []Problem{}, RateLimited: []Item{}, Notes: []string{},
		NeverCopied: neverCopied(opt.Undelivered)}}
	im.found(1) // the end is a step too, so that a bar is not complete while items can still be found
	err := im.run(ctx)
	if err == nil {
		im.Progress(im.total, im.total)
	}
	im.report.Finished = err == nil
	im.report.finish()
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
	if _, err := im.check(ctx, appsPath, fields{"name": "probe"}); err != nil {
		return fmt.Errorf("%w; the destination must be at least as new as this program", err)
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
	return im.importApplications(ctx, apps)
}

// inspectSource looks for what only hosted Svix or another Surehook has.
func (im *importer) inspectSource(ctx context.Context) error {
	var system struct{ Version string }
	im.fromSurehook = im.Source.get(ctx, "/v1/system", &system) == nil && system.Version != ""
	if org := tokenSubject(im.Source.token); org != "" && org != config.Default().SvixOrg {
		im.report.Notes = append(im.report.Notes, fmt.Sprintf("The source's tokens work at the destination only with --svix-org %q.", org))
	}
	operational, err := list[resource](ctx, im.Source, "/api/v1/operational-webhook/endpoint")
	for _, ep := range operational {
		im.problem(Item{Kind: "operational_endpoint", ID: ep.ID}, notCopied, "create it at the destination after the import")
	}
	return optional(err)
}

// tokenSubject returns the sub claim of a JWT, or "" for another kind of token.
func tokenSubject(token string) string {
	var claims jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(token, &claims); err != nil {
		return ""
	}
	return claims.Subject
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
	if err != nil {
		return im.record(&im.report.EventTypes, item, copied, err)
	}
	if t.FeatureFlagsQuery != "" {
		if len(current.FeatureFlags) == 0 {
			return im.record(&im.report.EventTypes, item, copied, errFlagsQuery)
		}
		t.FeatureFlag, t.FeatureFlags = "", current.FeatureFlags // the operator's replacement stays
	}
	if !exists {
		return im.record(&im.report.EventTypes, item, copied, im.checkAndCreate(ctx, typesPath, item, t.fields()))
	}
	names, err := im.update(ctx, typesPath, item, t.fields(), current.fields())
	return im.record(&im.report.EventTypes, item, im.compared(item, names), err)
}

// affectsOneItem reports whether the import can continue after err.
func affectsOneItem(err error) bool {
	_, skipped := errors.AsType[skipError](err)
	return skipped || hasStatus(err, http.StatusBadRequest, http.StatusNotFound, http.StatusConflict,
		http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity, http.StatusInternalServerError)
}
