package paired

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/surehook/surehook/bench/traffic"
)

const megabyte = 1e6

// leakedAfter is the age at which a connection to a receiver counts as leaked. A node
// reuses a connection for 10 minutes, and closes it once its last request has ended.
const leakedAfter = 11 * time.Minute

// gauge is a figure of the soak test. It has leveled off if its median in the last third
// of the samples is at most factor times that in the middle third, plus slack units.
type gauge struct {
	name                string
	unit, factor, slack float64
}

// gauges are the figures of processFigures, and then those of soakQuery.
var gauges = []gauge{
	{"RSS 1 MB", megabyte, 1.1, 0}, {"goroutines 1", 1, 1.1, 5},
	{"RSS 2 MB", megabyte, 1.1, 0}, {"goroutines 2", 1, 1.1, 5},
	{"receiver conns", 1, 1.5, 5}, // the pools follow the last minute's bursts, so leaks show in the next two figures
	{"leaked conns", 1, 0, 0},
	{"other files", 1, 1.1, 5},
	{"database conns", 1, 1.1, 2},
	{"partitions MB", megabyte, 1.25, 0}, // retention's pass drifts through the day, which adds up to a day
	{"tables MB", megabyte, 1.1, 0.5},
	{"permanent MB", megabyte, 1, math.Inf(1)}, // the audit log and deleted endpoints are never removed
	{"outbox MB", megabyte, 1.25, 2},           // the application's table, which autovacuum empties about once a minute
}

// processFigures returns the first figures of gauges. connections has the age of each open
// connection to a receiver.
func processFigures(nodes []traffic.NodeResources, connections []time.Duration) []float64 {
	var figures []float64
	var files, leaked float64
	for _, n := range nodes {
		figures = append(figures, n.ResidentBytes, n.Goroutines)
		files += n.OpenFiles
	}
	for _, age := range connections {
		if age > leakedAfter {
			leaked++
		}
	}
	open := float64(len(connections))
	return append(figures, open, leaked, files-open)
}

// soakQuery leaves out the unlogged tables, which only reserve disk space. Its last column counts the days.
const soakQuery = `SELECT (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'),
		sum(size) FILTER (WHERE relispartition), sum(size) FILTER (WHERE NOT relispartition AND NOT permanent),
		sum(size) FILTER (WHERE permanent), pg_total_relation_size('public.surehook_outbox')::float8,
		count(*) FILTER (WHERE relname ~ '^events_(day)?[0-9]+$')
	FROM pg_class, LATERAL (SELECT pg_total_relation_size(oid)::float8 AS size, relname IN ('audit_log', 'endpoints') AS permanent) x
	WHERE relnamespace = 'surehook'::regnamespace AND relkind = 'r' AND relpersistence = 'p'`

// median returns the median of the i-th figure of the samples, in the gauge's unit.
func (g gauge) median(samples [][]float64, i int) float64 {
	var values []float64
	for _, sample := range samples {
		values = append(values, sample[i]/g.unit)
	}
	slices.Sort(values)
	return values[len(values)/2]
}

func printHeader(out io.Writer) {
	fmt.Fprint(out, "minute")
	for _, g := range gauges {
		fmt.Fprint(out, "  ", g.name)
	}
	fmt.Fprintln(out)
}

func printRow(out io.Writer, minute int, samples [][]float64) {
	fmt.Fprintf(out, "%6d", minute)
	for i, g := range gauges {
		fmt.Fprintf(out, "  %*.4g", len(g.name), g.median(samples, i))
	}
	fmt.Fprintln(out)
}

// judge prints a verdict for each gauge, and returns an error that names those that grow.
func judge(out io.Writer, gauges []gauge, samples [][]float64) (err error) {
	third := len(samples) / 3
	fmt.Fprintf(out, "%-14s  %12s  %10s  %8s\n", "median", "middle third", "last third", "limit")
	for i, g := range gauges {
		middle := g.median(samples[third:2*third], i)
		last := g.median(samples[2*third:], i)
		limit := middle*g.factor + g.slack
		if math.IsInf(limit, 1) {
			fmt.Fprintf(out, "%-14s  %12.1f  %10.1f  %8s  not judged\n", g.name, middle, last, "none")
			continue
		}
		verdict := "level"
		if last > limit {
			verdict = "GROWS"
			err = errors.Join(err, fmt.Errorf("%s grew from %.1f to %.1f", g.name, middle, last))
		}
		fmt.Fprintf(out, "%-14s  %12.1f  %10.1f  %8.1f  %s\n", g.name, middle, last, limit, verdict)
	}
	return err
}
