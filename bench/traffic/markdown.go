package traffic

import (
	"fmt"
	"slices"
	"strings"
)

// publishedFigure is a row of the Markdown table.
type publishedFigure struct{ metric, label string }

// publishedScenario holds the rows of one scenario. Its label describes the default parameters.
type publishedScenario struct {
	name, label string
	figures     []publishedFigure
}

var (
	deliveriesRow = publishedFigure{"delivered_per_s", "Deliveries/s"}
	p50Row        = publishedFigure{"p50_ms", "p50, ms"}
	p99Row        = publishedFigure{"p99_ms", "p99, ms"}
	memoryRow     = publishedFigure{"peak_rss_mb", "Peak memory, MB"}
)

// published lists the figures that the READMEs show.
var published = []publishedScenario{
	{"realistic", "JSON of 10 KB to one instant receiver, full load", []publishedFigure{deliveriesRow, p99Row, memoryRow}},
	{"burst", "1 KB events to one instant receiver, full load", []publishedFigure{deliveriesRow, p99Row}},
	{"fleet", "1,000 tenants whose receivers take about 100 ms, full load", []publishedFigure{deliveriesRow, p99Row, memoryRow}},
	{"stalled", "A healthy tenant while 2,000 others never respond", []publishedFigure{p50Row, p99Row}},
	{"flaky", "150 events/s to a receiver that takes 200 ms and fails 5% of first attempts", []publishedFigure{p50Row}},
	{"flood", "A quiet tenant while another publishes at full load", []publishedFigure{
		p50Row,
		p99Row,
		{"flooding_accepted_per_s", "The other tenant's events/s"},
	}},
	{"aged", "100,000 endpoints and a million pending retries", []publishedFigure{
		{"start_s", "Time to start a node, s"},
		{"ready_rss_mb", "Its memory when ready, MB"},
		{"first_retries_s", "Time to send the retries that were due, s"},
		{"p50_ms", "A healthy tenant's p50 afterwards, ms"},
		{"p99_ms", "Its p99, ms"},
		memoryRow,
	}},
}

var storeTitles = map[string]string{
	storeSQLite:   "SQLite",
	storePostgres: "PostgreSQL",
	storeCluster:  "Two nodes",
	storeCluster4: "Four nodes",
	storeLimit:    "The limit",
}

// markdown returns a table of the working tree's published figures, with one column for each
// store, and an empty line after it. It returns "" if the report has no such figures.
func (r Report) markdown() string {
	var rows strings.Builder
	var columns []Result
	for _, scenario := range published {
		results := slices.DeleteFunc(slices.Clone(r.Results), func(result Result) bool { return result.Scenario != scenario.name })
		if len(results) == 0 {
			continue
		}
		columns = results // every scenario of a report has the same stores
		scenario.writeRows(&rows, results)
	}
	if columns == nil {
		return ""
	}
	header := []string{"Traffic", "Figure"}
	for _, result := range columns {
		header = append(header, storeTitles[result.Store])
	}
	return markdownRow(header) + strings.Repeat("|---", len(header)) + "|\n" + rows.String() + "\n"
}

func (s publishedScenario) writeRows(rows *strings.Builder, results []Result) {
	label := fmt.Sprintf("%s (`%s`)", s.label, s.name)
	if results[0].customized {
		label = fmt.Sprintf("`%s` with other parameters", s.name)
	}
	for _, figure := range s.figures {
		cells := []string{label, figure.label}
		for _, result := range results {
			cells = append(cells, result.metric(figure.metric).Format(withCommas))
		}
		rows.WriteString(markdownRow(cells))
		label = ""
	}
}

func markdownRow(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// withCommas separates the thousands of a value.
func withCommas(v Value) string {
	text := v.String()
	if !v.finite() || v < 100 {
		return text
	}
	for end := len(text) - 3; end > 0; end -= 3 {
		text = text[:end] + "," + text[end:]
	}
	return text
}
