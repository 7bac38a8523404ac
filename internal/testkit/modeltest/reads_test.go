package modeltest

import (
	"database/sql"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/klauspost/compress/zstd"
	_ "github.com/ncruces/go-sqlite3/driver"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/server/svix"
	"github.com/surehook/surehook/internal/testkit"
)

// unread matches the routes that have no stored data or never end, and parameters that the model has no values for.
var unread = regexp.MustCompile(`/live$|/static/|/logo(-dark)?$|/login$|/open$|/(sentinels|sentinel-providers|sessions|partners|profiles|replays|background-task|operational-webhook/endpoint)/\{`)

var skipUnattempted = testkit.Size(true, false)

var parameter = regexp.MustCompile(`([\w-]+)/\{[\w.]+}`)

// queries make a route show more.
var queries = map[string][]string{
	"/v1/dead-letters": {"data=true"},
	"/console/search":  {"q=ENDPOINT"},
	"/v1/deliveries":   {"webhook_id=ENDPOINT&status=dead", "webhook_id=ENDPOINT"},
	"/endpoints/{id}":  {"tab=history", "tab=settings"},
	"/attempt/":        {"with_msg=true"},
}

// readRoutes returns the paths that the three route tables serve with GET.
func (w *world) readRoutes() []string {
	pages, err := console.New(console.Options{})
	w.check(err)
	defer pages.Close()
	var routes []string
	for _, pattern := range slices.Concat(svix.Routes(), pages.Routes()) {
		if path, ok := strings.CutPrefix(pattern, "GET "); ok {
			routes = append(routes, strings.TrimSuffix(path, "{$}"))
		}
	}
	for path, operations := range w.admin.call("GET", "/openapi.json", "").Get("paths").Map() {
		if operations.Get("get").Exists() {
			routes = append(routes, path)
		}
	}
	return slices.DeleteFunc(routes, unread.MatchString)
}

// deliveries returns the values of path parameters, by the preceding segment, for each pair of an event and an endpoint of its tenant.
func (w *world) deliveries(events []*event) (all []map[string]string) {
	for _, ev := range events {
		paired := false
		for _, ep := range w.endpoints {
			if ep.tenant != ev.tenant {
				continue
			}
			_, attempts := w.admin.send("GET", ep.path()+"/attempts?event_id="+ev.id, "")
			if paired && firstID(attempts) == "none" && skipUnattempted {
				continue // a small run reads only one pair without attempts
			}
			paired = true
			_, svixAttempts := w.admin.send("GET", "/api/v1/app/"+ev.tenant.id+"/attempt/msg/"+ev.id, "")
			_, letters := w.admin.send("GET", "/v1/dead-letters?webhook_id="+ep.id, "")
			all = append(all, map[string]string{
				"app": ev.tenant.id, "tenants": ev.tenant.id, "event-type": ev.eventType, "event-types": ev.eventType,
				"webhooks": ep.id, "endpoints": ep.id, "endpoint": ep.id, "events": ev.id, "msg": ev.id, "deliveries": ev.id,
				"attempts": firstID(attempts), "attempt": firstID(svixAttempts), "dead-letters": firstID(letters), "sources": "pay",
			})
		}
	}
	return all
}

var anyID = regexp.MustCompile(`"id":"([^"]+)"`)

func firstID(list string) string {
	if id := anyID.FindStringSubmatch(list); id != nil {
		return id[1]
	}
	return "none"
}

// readPaths returns every route, filled in for every delivery of some events.
func (w *world) readPaths(events []*event) []string {
	paths := make(map[string]bool)
	deliveries := w.deliveries(events)
	for _, route := range w.readRoutes() {
		for _, values := range deliveries {
			path := parameter.ReplaceAllStringFunc(route, func(match string) string {
				segment, _, _ := strings.Cut(match, "/")
				value, known := values[segment]
				if !known {
					w.t.Fatalf("%s has a parameter without a value: add it to deliveries", route)
				}
				return segment + "/" + value
			})
			paths[path] = true
			for part, more := range queries {
				for _, query := range more {
					if strings.Contains(route, part) {
						paths[path+"?"+strings.ReplaceAll(query, "ENDPOINT", values["endpoint"])] = true
					}
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(paths))
}

// checkReads has every principal read everything.
func (w *world) checkReads() {
	admin := w.principals[0]
	for i, repeat := range w.repeats {
		w.checkText(admin, fmt.Sprint("repeat ", i), repeat())
	}
	var seenByAdmin strings.Builder
	for _, path := range w.readPaths(w.events) {
		for _, p := range w.principals {
			if !p.uses(path) {
				continue
			}
			status, text := p.caller.send("GET", path, "")
			w.checkText(p, path, text)
			w.checkNames(p, path, text)
			w.checkForeign(p, path, status, text)
			if p == admin {
				seenByAdmin.WriteString(text)
			}
		}
	}
	for _, ev := range w.events {
		if !ev.erased && !strings.Contains(seenByAdmin.String(), fmt.Sprintf("DATA-%d-", ev.number)) {
			w.t.Errorf("no route shows the data of event %d", ev.number)
		}
	}
}

// findMarkers spares most pages the regular expression, which is slow.
func findMarkers(text string) [][]string {
	if !slices.ContainsFunc([]string{"DATA-", "RESPONSE-", "PASSWORD-"}, func(prefix string) bool { return strings.Contains(text, prefix) }) {
		return nil
	}
	return markers.FindAllStringSubmatch(text, -1)
}

func (w *world) checkText(p *principal, source, text string) {
	for _, marker := range findMarkers(text) {
		allowed := marker[1] != "PASSWORD" && p.seesData(w.events[number(marker[2])])
		if !allowed {
			w.t.Errorf("%s sees %s in %s", p.name, marker[0], source)
		}
	}
	for _, ep := range w.endpoints {
		if strings.Contains(text, ep.secret) && !p.seesSecret(ep) {
			w.t.Errorf("%s sees the secret of endpoint %d in %s", p.name, ep.number, source)
		}
	}
}

// checkTables looks for erased markers and clear passwords in every table.
func (w *world) checkTables() {
	database := &principal{name: "the database", permissions: []string{mailPermission}}
	for table, cells := range w.dump() {
		w.checkText(database, table, strings.Join(cells, "\n"))
	}
}

// dump returns the values in each table of the store, with compressed values decompressed.
func (w *world) dump() map[string][]string {
	driver, address := "sqlite3", "file:"+filepath.Join(w.cfg.Data, app.StoreFile)+"?mode=ro"
	listTables := `SELECT name FROM sqlite_schema WHERE type = 'table'`
	if w.cfg.Database != "" {
		driver, address = "pgx", w.cfg.Database
		listTables = `SELECT 'surehook.' || relname FROM pg_class
			WHERE relnamespace = 'surehook'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition`
	}
	db, err := sql.Open(driver, address)
	w.check(err)
	defer func() { w.check(db.Close()) }()
	decoder, err := zstd.NewReader(nil)
	w.check(err)
	defer decoder.Close()
	tables := map[string][]string{}
	for _, table := range w.cells(db, listTables) {
		cells := w.cells(db, `SELECT * FROM `+table)
		for i, cell := range cells {
			if plain, err := decoder.DecodeAll([]byte(cell), nil); err == nil {
				cells[i] = string(plain)
			}
		}
		tables[strings.TrimPrefix(table, "surehook.")] = cells
	}
	return tables
}

// cells returns every value of a query's result.
func (w *world) cells(db *sql.DB, query string) (all []string) {
	rows, err := db.QueryContext(w.t.Context(), query)
	w.check(err)
	defer func() { w.check(rows.Close()) }()
	columns, err := rows.Columns()
	w.check(err)
	values := make([]any, len(columns))
	for i := range values {
		values[i] = new(sql.NullString)
	}
	for rows.Next() {
		w.check(rows.Scan(values...))
		for _, value := range values {
			all = append(all, value.(*sql.NullString).String)
		}
	}
	w.check(rows.Err())
	return all
}
