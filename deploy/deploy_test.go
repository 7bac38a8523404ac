package deploy

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
)

const (
	rulesFile     = "prometheus/rules.yml"
	dashboardFile = "grafana/surehook.json"
	metricsPage   = "../docs/metrics.md"
)

type rule struct {
	Alert string `yaml:"alert"`
	Expr  string `yaml:"expr"`

	Labels      map[string]string `yaml:"labels"`
	Annotations map[string]string `yaml:"annotations"`
}

func rules(t *testing.T) []rule {
	t.Helper()
	text, err := os.ReadFile(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []rule `yaml:"rules"`
		} `yaml:"groups"`
	}
	if err := yaml.Unmarshal(text, &file); err != nil || len(file.Groups) != 1 {
		t.Fatal(err)
	}
	return file.Groups[0].Rules
}

type dashboard struct {
	Panels []struct {
		Title, Description, Type string
		Targets                  []struct{ Expr string }
	}
}

func board(t *testing.T) dashboard {
	t.Helper()
	text, err := os.ReadFile(dashboardFile)
	if err != nil {
		t.Fatal(err)
	}
	var d dashboard
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	if len(d.Panels) < 15 {
		t.Fatalf("%d panels", len(d.Panels))
	}
	return d
}

// Each alert has a case that fires it and one in which it is silent.
func TestAlertRules(t *testing.T) {
	tool(t, "prometheus", "check", "rules", "rules.yml")
	tool(t, "prometheus", "test", "rules", "rules_test.yml")
	cases, err := os.ReadFile("prometheus/rules_test.yml")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rules(t) {
		if n := strings.Count(string(cases), "alertname: "+r.Alert); n < 3 {
			t.Errorf("%s: %d cases; one in which all is well, one before it fires and one in which it does are needed", r.Alert, n)
		}
	}
}

// What the panels ask for is PromQL: promtool reads it as recording rules.
func TestDashboardExpressions(t *testing.T) {
	var b strings.Builder
	b.WriteString("groups:\n  - name: dashboard\n    rules:\n")
	n := 0
	for _, p := range board(t).Panels {
		if p.Type != "row" && (len(p.Targets) == 0 || p.Description == "") {
			t.Errorf("%s asks for nothing, or doesn't say what it shows", p.Title)
		}
		for _, target := range p.Targets {
			n++
			expr := strings.NewReplacer("$__rate_interval", "5m", "$__range", "6h", "$job", ".*").Replace(target.Expr)
			fmt.Fprintf(&b, "      - record: panel:%d\n        expr: %q\n", n, expr)
		}
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "panels.yml"), []byte(b.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	tool(t, dir, "check", "rules", "panels.yml")
}

// exposition returns the /metrics response of a new server.
func exposition(t *testing.T) string {
	t.Helper()
	a := apptest.StartWithEveryMetric(t)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+a.Addr.String()+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatal(resp.StatusCode, err)
	}
	return string(body)
}

// labelNames returns the label names of each series in an exposition.
func labelNames(body string) map[string][]string {
	out := map[string][]string{}
	sample := regexp.MustCompile(`(?m)^([a-z_]+)(?:\{(.*)\})? \S+$`)
	for _, m := range sample.FindAllStringSubmatch(body, -1) {
		labels := out[m[1]]
		for _, l := range label.FindAllStringSubmatch(m[2], -1) {
			if !slices.Contains(labels, l[1]) {
				labels = append(labels, l[1])
			}
		}
		out[m[1]] = labels
	}
	return out
}

var (
	label    = regexp.MustCompile(`([a-z_]+)(?:=|!=|=~|!~)"`)
	selector = regexp.MustCompile(`(?:^|[^"\w])((?:webhook|outbox|store|surehook)_[a-z_]+)(?:\{([^}]*)\})?`)
	grouping = regexp.MustCompile(`\bby \(([^)]*)\)`)
)

// asked gives what an expression asks for: metrics, with the labels that they are
// to have.
func asked(expr string) map[string][]string {
	out := map[string][]string{}
	var by []string
	for _, m := range grouping.FindAllStringSubmatch(expr, -1) {
		by = append(by, strings.Split(strings.ReplaceAll(m[1], " ", ""), ",")...)
	}
	for _, m := range selector.FindAllStringSubmatch(grouping.ReplaceAllString(expr, ""), -1) {
		out[m[1]] = append(out[m[1]], by...)
		for _, l := range label.FindAllStringSubmatch(m[2], -1) {
			out[m[1]] = append(out[m[1]], l[1])
		}
	}
	return out
}

// Whatever the dashboard and the rules ask for, a running server has.
func TestMetricsExist(t *testing.T) {
	exposed := labelNames(exposition(t))
	check := func(where, expr string) {
		names := asked(expr)
		if len(names) == 0 {
			t.Errorf("%s asks for no metric: %s", where, expr)
		}
		for name, labels := range names {
			has, ok := exposed[name]
			if !ok {
				t.Errorf("%s: the server has no %s", where, name)
			}
			for _, l := range labels {
				if !slices.Contains(has, l) && l != "job" && l != "instance" { // Prometheus adds these
					t.Errorf("%s: %s has no label %s", where, name, l)
				}
			}
		}
	}
	eachQuery(t, check)
}

// eachQuery visits the query of every alert and panel.
func eachQuery(t *testing.T, visit func(where, expr string)) {
	for _, r := range rules(t) {
		visit(r.Alert, r.Expr)
	}
	for _, p := range board(t).Panels {
		for _, target := range p.Targets {
			visit(p.Title, target.Expr)
		}
	}
}

// Prometheus 2 stores the labels le and quantile as they are exposed, such as "30".
// Prometheus 3 stores whole numbers as "30.0".
func TestQueriesSelectTheSameBucketsOnPrometheus2And3(t *testing.T) {
	body := exposition(t)
	matcher := regexp.MustCompile(`\b(le|quantile)\s*(=~|!~|!=|=)\s*"([^"]*)"`)
	eachQuery(t, func(where, expr string) {
		for _, series := range selector.FindAllStringSubmatch(expr, -1) {
			for _, m := range matcher.FindAllStringSubmatch(series[2], -1) {
				name, operator, pattern := m[1], m[2], m[3]
				if !strings.HasSuffix(operator, "~") {
					pattern = regexp.QuoteMeta(pattern)
				}
				matches := regexp.MustCompile("^(?:" + pattern + ")$").MatchString
				exposed := regexp.MustCompile(`(?m)^` + series[1] + `\{.*\b` + name + `="([^"]*)"`)
				found := false
				for _, sample := range exposed.FindAllStringSubmatch(body, -1) {
					v2, v3 := sample[1], sample[1]
					if !strings.ContainsAny(v2, ".eI") {
						v3 += ".0"
					}
					if matches(v2) != matches(v3) {
						t.Fatalf("%s: %s matches only one of %q and %q", where, m[0], v2, v3)
					}
					found = found || matches(v2)
				}
				if !found {
					t.Errorf("%s: %s matches no series of %s", where, m[0], series[1])
				}
			}
		}
	})
}

// The page of metrics has each one, with its labels; and none that isn't there.
func TestMetricsAreDocumented(t *testing.T) {
	body := exposition(t)
	labels := labelNames(body)
	rows := []string{"| Metric | Description |", "|---|---|"}
	for _, m := range regexp.MustCompile(`# HELP (\w+) (.*)\n# TYPE \w+ (\w+)`).FindAllStringSubmatch(body, -1) {
		name, help, kind := m[1], m[2], m[3]
		if !selector.MatchString(name) {
			continue // go_* and process_*
		}
		// The page states the types by a rule instead of listing them.
		if strings.HasSuffix(name, "_total") != (kind == "counter") {
			t.Errorf("%s is a %s, but the manual says that exactly the counters end in _total", name, kind)
		}
		if kind != "counter" && kind != "gauge" {
			help = "(" + kind + ") " + help
		}
		if names := slices.Concat(labels[name], labels[name+"_count"]); len(names) > 0 {
			name += "{" + strings.Join(names, ",") + "}"
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s |", name, help))
	}
	testkit.DocSection(t, metricsPage, "metrics", strings.Join(rows, "\n"))
}
