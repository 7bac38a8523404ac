package migration

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/migration/endpointfile"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

const (
	// importBatchRows keeps each of the server's transactions short, so that publishers hardly wait.
	importBatchRows = 250
	// maxPipedImport limits input that cannot be read twice. It is kept in memory, because it has secrets.
	maxPipedImport = 64 << 20
)

// webhookImport is one run of endpoints import.
type webhookImport struct {
	file    endpointfile.Options
	request client.WebhookImport // without its endpoints
	profile string
	tenants []string

	api       *client.Client
	survey    *endpointfile.Survey
	report    *importReport
	batch     []endpointfile.Row
	batchSize int
	planned   map[[2]string]int // in a dry run, the new endpoints of each tenant or partner
	accepted  map[string]bool   // with --sync, the IDs of the rows' endpoints
}

// EndpointImportCmd returns the endpoints import command.
func EndpointImportCmd(c *kit.CLI) *cobra.Command {
	var im webhookImport
	cc := &cobra.Command{
		Use:   "import FILE",
		Short: "Import endpoints and their secrets from CSV or JSON lines",
		Long: `Import endpoints from CSV or JSON lines. FILE may be - for standard input. The columns are
the API's fields, such as uid, tenant_id, url, secret, event_types, enabled, paused,
description, headers and profile. SUREHOOK_KEY must be a platform key.

Endpoints are found by tenant and uid, so run the same command again to resume. An existing
endpoint changes only with --update, where an empty cell keeps the stored value, or with
--sync, where it resets the setting. Secrets are kept byte for byte, and are never printed.

A refused row does not stop the others, and makes the exit code 1.`,
		Example: `  surehook endpoints import endpoints.csv --dry-run
  surehook endpoints import endpoints.csv --sync --tenant acme`,
		Args: kit.Exactly("FILE"),
	}
	f := cc.Flags()
	f.BoolVar(&im.request.DryRun, "dry-run", false, "report what the import would do, and change nothing")
	f.BoolVar(&im.request.Update, "update", false, "give existing endpoints the file's values; a new URL needs no test, and a new secret overlaps with the old one")
	f.BoolVar(&im.request.Sync, "sync", false, "like --update, but empty cells reset their settings, and endpoints that are not in the file are listed")
	f.StringVar(&im.request.EmptyEventTypes, "empty-event-types", "", "all: an endpoint with empty event_types gets every event; disable: it is disabled")
	kit.Offer(cc, "empty-event-types", "all", "disable")
	f.BoolVar(&im.request.AllowOldSecrets, "allow-old-secrets", false, "let an endpoint sign with a secret that was replaced earlier")
	f.BoolVar(&im.request.AllowMovedCredentials, "allow-moved-credentials", false, "let stored headers and credentials follow a URL to another host")
	f.StringVar(&im.profile, "profile", "", "profile for rows that name none")
	f.StringSliceVar(&im.tenants, "tenant", nil, "import only the rows of these tenants")
	f.StringSliceVar(&im.file.Ignore, "ignore-columns", nil, "columns to leave out, by name or position")
	f.StringVar((*string)(&im.file.Dialect), "dialect", "", `sql: NULL and \N are empty, and backslashes escape in a tab-separated file; text: every character is kept`)
	kit.Offer(cc, "dialect", string(endpointfile.SQL), string(endpointfile.Text))
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		if d := im.file.Dialect; d != "" && d != endpointfile.SQL && d != endpointfile.Text {
			return kit.Usage("--dialect must be sql or text")
		}
		if !slices.Contains([]string{"", "all", "disable"}, im.request.EmptyEventTypes) {
			return kit.Usage("--empty-event-types must be all or disable")
		}
		in, closeFile, err := openRereadable(c.Env, args[0])
		if err != nil {
			return kit.Fail(kit.ExitUsage, kit.NothingChanged, "%w", err)
		}
		defer closeFile()
		im.api = api
		if err := im.checkProfile(ctx); err != nil {
			return err
		}
		return im.run(ctx, c, in)
	})
	c.GroupFlags(cc, "dry-run update sync tenant profile",
		kit.Flags("Reading the file", "dialect ignore-columns empty-event-types"),
		kit.Flags("Risky changes", "allow-old-secrets allow-moved-credentials"))
	return cc
}

// checkProfile reports a misspelled --profile once instead of for every row. The import
// itself reports any other failure.
func (im *webhookImport) checkProfile(ctx context.Context) error {
	if !profiles.IsCustom(im.profile) {
		return nil
	}
	_, err := im.api.Profiles().Get(ctx, im.profile)
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Code == string(surehook.NotFound) {
		return kit.Fail(kit.ExitUsage, "list the custom profiles with surehook profiles list", "the server has no profile %s", im.profile)
	}
	return nil
}

// openRereadable opens a file, or standard input for -, so that it can be read twice.
func openRereadable(env kit.Env, path string) (in io.ReadSeeker, closeFile func(), err error) {
	source := env.Stdin
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, nil, err
		}
		closeFile = func() { _ = f.Close() } // it is only read
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return f, closeFile, nil
		}
		defer closeFile()
		source = f
	} else if env.StdinTerminal {
		return nil, nil, errors.New("nothing to import: pass a file, or pipe one to standard input")
	}
	raw, err := io.ReadAll(io.LimitReader(source, maxPipedImport+1))
	if len(raw) > maxPipedImport {
		err = fmt.Errorf("a pipe may carry at most %s; save the rows to a file", parse.FormatSize(maxPipedImport))
	}
	return bytes.NewReader(raw), func() {}, err
}

// run reads the file twice: first for everything that makes it unusable or that depends on
// several rows, and then to send it.
func (im *webhookImport) run(ctx context.Context, c *kit.CLI, in io.ReadSeeker) error {
	total, err := im.surveyFile(ctx, c, in)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return kit.Fail(kit.ExitUsage, kit.NothingChanged, "%w", err)
	}
	if _, err := in.Seek(0, io.SeekStart); err != nil {
		return err
	}
	im.planned = map[[2]string]int{}
	im.accepted = map[string]bool{}
	im.report = newImportReport(c, im.request.DryRun, total)
	err = endpointfile.Read(in, im.file, func(row endpointfile.Row) error { return im.add(ctx, row) })
	if err == nil {
		err = im.flush(ctx)
	}
	if err == nil && im.request.Sync {
		err = im.listAbsent(ctx)
	}
	return im.report.finish(err)
}

// surveyFile returns the number of selected rows.
func (im *webhookImport) surveyFile(ctx context.Context, c *kit.CLI, in io.Reader) (selected int, err error) {
	im.survey = endpointfile.NewSurvey()
	absent := slices.Clone(im.tenants)
	err = endpointfile.Read(in, im.file, func(row endpointfile.Row) error {
		im.survey.Add(row)
		if im.selects(row) {
			selected++
			absent = slices.DeleteFunc(absent, func(tenant string) bool { return tenant == row.Endpoint.TenantID })
		}
		return ctx.Err()
	})
	switch {
	case err != nil:
		return 0, err
	case len(absent) > 0 && im.request.Sync: // their last endpoints may have left the file
		for _, tenant := range absent {
			c.Warn("the file has no row for the tenant " + tenant)
		}
	case len(absent) > 0:
		return 0, fmt.Errorf("the file has no row for the tenant %s", absent[0])
	case selected == 0:
		return 0, errors.New("the file has no rows")
	}
	return selected, nil
}

// selects applies --tenant. A row whose tenant cannot be read is selected, so that it is reported.
func (im *webhookImport) selects(row endpointfile.Row) bool {
	tenant := row.Endpoint.TenantID
	return len(im.tenants) == 0 || slices.Contains(im.tenants, tenant) || tenant == "" && row.Err != nil
}

// add queues a row. A refused row is queued too, which keeps the report in the file's order.
func (im *webhookImport) add(ctx context.Context, row endpointfile.Row) error {
	if !im.selects(row) {
		im.report.noteSharing(im.survey.SharedSecret(row), row.Line, "")
		return nil
	}
	if len(im.batch) == importBatchRows || im.batchSize+row.Size > endpointfile.MaxRowBytes {
		if err := im.flush(ctx); err != nil {
			return err
		}
	}
	row.Endpoint.Profile = cmp.Or(row.Endpoint.Profile, im.profile)
	row.Endpoint.Empty = row.Empty
	row.Err = cmp.Or(row.Err, im.survey.Check(row))
	im.batch = append(im.batch, row)
	im.batchSize += row.Size
	return nil
}

// flush sends the queued rows and reports them.
func (im *webhookImport) flush(ctx context.Context) (err error) {
	request := im.request
	for _, row := range im.batch {
		if row.Err == nil {
			request.Endpoints = append(request.Endpoints, row.Endpoint)
		}
	}
	var results []client.WebhookImportResult
	if len(request.Endpoints) > 0 {
		if results, err = im.api.ImportWebhooks(ctx, request); err != nil {
			return err
		}
	}
	if len(results) != len(request.Endpoints) {
		return fmt.Errorf("the server returned %d results for %d rows; check that the client and server versions match", len(results), len(request.Endpoints))
	}
	for _, row := range im.batch {
		result := client.WebhookImportResult{Action: importRefuse, Code: string(surehook.InvalidRequest)}
		if row.Err != nil {
			result.Reason = row.Err.Error()
		} else {
			result = im.withinLimit(results[0])
			results = results[1:]
		}
		if im.request.Sync {
			im.accepted[result.ID] = true
		}
		if err := im.report.add(im.describe(row, result)); err != nil {
			return err
		}
	}
	im.batch = im.batch[:0]
	im.batchSize = 0
	im.report.showProgress()
	return nil
}

// withinLimit applies the endpoint limit across a dry run's requests, which the server sees one by one.
func (im *webhookImport) withinLimit(result client.WebhookImportResult) client.WebhookImportResult {
	if !im.request.DryRun || result.Capacity == 0 {
		return result
	}
	owner := [2]string{result.TenantID, result.PartnerID}
	if im.planned[owner] >= result.Capacity {
		return client.WebhookImportResult{Action: importRefuse, Code: string(surehook.LimitReached),
			Reason: "would exceed the limit of endpoints in its scope; raise the server's --max-webhooks"}
	}
	im.planned[owner]++
	return result
}

// describe names a row only if the server has accepted it. Otherwise its columns may be
// shifted, and its uid or tenant may be a secret.
func (im *webhookImport) describe(row endpointfile.Row, result client.WebhookImportResult) importedRow {
	result.Capacity = 0
	out := importedRow{Line: row.Line, WebhookImportResult: result, SharedSecret: im.survey.SharedSecret(row)}
	if result.Action == importRefuse {
		return out
	}
	out.UID = row.Endpoint.UID
	if row.Endpoint.Secret == "" && row.Endpoint.Target != "pull" {
		out.NoSecret = result.Action == importCreate || im.survey.HasSecrets()
	}
	return out
}
