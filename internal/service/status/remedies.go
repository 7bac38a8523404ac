package status

import (
	"fmt"
	"strings"

	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// runbookPath is where the server serves the runbook. It has a section for each code, which is also its anchor.
const runbookPath = "/docs/alerts.md"

// sourceName stands for the source's name in a remedy.
const sourceName = "NAME"

// remedies has the first step for each code. The runbook has the others.
var remedies = map[string]string{
	ProblemPaused: `Run "surehook resume" when deliveries should continue.`,
	ProblemDiskFull: `Enlarge the volume, or free space. Find the largest tenants with "surehook usage --top 10 --sort bytes --since 30d" or on the console's Usage page, ` +
		`and follow "Recover from a full disk" in the manual.`,
	ProblemStoreFailing:      "Check that the database is running, that the node can reach it, and that nothing locks it. The node's log has the database's own message.",
	ProblemNoDeliveringNode:  "Start a node without --deliver=false.",
	ProblemEmailFailing:      "Repair the SMTP server, or correct the email settings and restart.",
	ProblemSourceFailing:     "Correct what the error names. If you have removed the source on purpose, retire it.",
	ProblemRefusalsAtRisk:    `Correct the source, restart the nodes if you changed the sources file, and run "surehook sources reprocess NAME". Delete unwanted messages with "surehook sources discard NAME".`,
	ProblemOutboxRowsRefused: `Correct or delete the rows, which the source's page and "surehook sources refusals NAME" list. Then select Retry there, or run "surehook sources reprocess NAME".`,
	ProblemEnqueuedRefused: `The log has each event's ID and the reason. If the tenant is missing, run "UPDATE surehook.outbox SET tenant = 'TENANT', retry_at = 0 WHERE refused > 0 AND event_id = 'ID'", ` +
		`or set platform = true instead if the event belongs to no customer.`,
	ProblemJobFailing:        "Correct the cause, which the node's log has in full. Surehook keeps retrying the jobs.",
	ProblemClockUntrusted:    fmt.Sprintf("Check the time now. If it is right, as after downtime, do nothing: a steady clock is trusted within %.0f minutes, unless it differs from the database's.", clock.Settle.Minutes()),
	ProblemSettingsDiffer:    "Restart the nodes with the same settings, and set any retention period that is missing. For a stopped node, see the runbook.",
	ProblemDeliveriesStalled: "Fix any other problem first, and read the log of each delivering node.",
	ProblemEndpointDamaged:   "Set those settings again and replay the missed events, or delete the endpoints.",

	ProblemSecretUnavailable:   "Restart the node with every master key in use. Otherwise rotate the endpoint's secret, and set its URL, headers and credentials again.",
	ProblemResolverUnreachable: "Check the node's name servers.",
	ProblemProxyUnreachable:    "Check the egress proxy.",
	ProblemDestinationUnknown:  "Upgrade the node.",
	ProblemProfileMissing:      "Create the profile again.",
}

// StatusProblem is a current failure that needs the operator, with its remedy.
type StatusProblem struct { //nolint:revive // the API has a schema named Problem already
	Code       string              `json:"code" doc:"One of the codes of GET /v1/problems."`
	Cause      string              `json:"cause" doc:"What fails, and why. The wording may change."`
	Remedy     string              `json:"remedy" doc:"What to do first. The wording may change."`
	Source     apitypes.NullString `json:"source" doc:"The source's name, if the problem is a source's."`
	Node       apitypes.NullString `json:"node" doc:"The node that has the problem, unless it is the one that served the request."`
	RunbookURL string              `json:"runbook_url" doc:"The runbook's section on this code, on this server."`

	partial bool // only single tenants or endpoints are affected
}

// newProblem takes a cause without a final period. RunbookURL is only a path, because the
// server's address depends on the request.
func newProblem(code, cause string) StatusProblem {
	remedy, known := remedies[code]
	if !known { // a node of a later release has reported it
		remedy = "See that node's log."
	}
	return StatusProblem{Code: code, Cause: strings.TrimSuffix(cause, ".") + ".", Remedy: remedy, RunbookURL: runbookPath + "#" + code}
}

func newSourceProblem(code, source, cause string) StatusProblem {
	p := newProblem(code, cause)
	p.Source = apitypes.NullString(source)
	p.Remedy = strings.ReplaceAll(p.Remedy, sourceName, source)
	return p
}

// Message returns the cause and the remedy as one text.
func (p StatusProblem) Message() string { return p.Cause + " " + p.Remedy }
