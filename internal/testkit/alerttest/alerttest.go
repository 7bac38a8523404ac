// Package alerttest evaluates the shipped alert rules on the metrics of running servers.
package alerttest

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// minutes is longer than any rule waits.
const minutes = 30

var (
	sample     = regexp.MustCompile(`(?m)^((?:surehook|webhook|outbox|store)_\w+)(?:\{(.*)\})? (\S+)$`)
	cumulative = regexp.MustCompile(`_(total|bucket|count|sum)$`)
)

// Metrics returns the /metrics response of the server at a host and port.
func Metrics(t testing.TB, address string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// Expect fails the test unless exactly the named alerts fire if the servers stay as they are for
// half an hour: gauges keep their values, and counters grow by their present values each minute.
func Expect(t testing.TB, addresses []string, alerts ...string) {
	t.Helper()
	ExpectAmong(t, addresses, "", alerts...)
}

// ExpectAmong is Expect for the alerts that a label matcher selects, such as severity="critical".
func ExpectAmong(t testing.TB, addresses []string, matcher string, alerts ...string) {
	t.Helper()
	root := testkit.Root(t)
	var file strings.Builder
	fmt.Fprintf(&file, "rule_files: [%q]\ntests:\n- interval: 1m\n  input_series:\n", filepath.Join(root, "deploy/prometheus/rules.yml"))
	for _, address := range addresses {
		for _, m := range sample.FindAllStringSubmatch(Metrics(t, address), -1) {
			name, labels, value := m[1], m[2], m[3]
			if cumulative.MatchString(name) {
				value = "0+" + value
			}
			fmt.Fprintf(&file, "  - {series: '%s{instance=%q,%s}', values: '%sx%d'}\n", name, address, labels, value, minutes)
		}
	}
	fmt.Fprintf(&file, "  promql_expr_test:\n  - expr: group by (alertname) (ALERTS{alertstate=\"firing\",%s})\n    eval_time: %dm\n    exp_samples:\n", matcher, minutes)
	for _, alert := range alerts {
		fmt.Fprintf(&file, "    - {labels: '{alertname=%q}', value: 1}\n", alert)
	}
	path := filepath.Join(t.TempDir(), "alerts.yml")
	if err := os.WriteFile(path, []byte(file.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	promtool := testkit.Program(t, "promtool")
	out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", path).CombinedOutput() //nolint:gosec // the test's own file
	if err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
