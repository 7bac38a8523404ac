package receiving

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
)

const (
	maxFindings       = 20 // in each list of a tenant
	maxNamedEndpoints = 5  // for each obstacle in the text; --json has all
)

var (
	unrecordedObstacle = client.Obstacle{Kind: "unrecorded", Message: "no request was recorded",
		Hint: "only a request proves an endpoint's secret; have the old sender send one"}
	unassignedObstacle = client.Obstacle{Kind: "unassigned", Message: "a failed request may be this tenant's",
		Hint: "import or correct its endpoint, or remove the line if no customer needs it"}
	unreadableObstacle = client.Obstacle{Kind: "unassigned", Message: "an unreadable line may be this tenant's", Hint: "correct or remove the line"}
)

// tenantReadiness says whether a tenant can switch to Surehook.
type tenantReadiness struct {
	TenantID  string   `json:"tenant_id"` // empty for the endpoints without a tenant
	Ready     bool     `json:"ready"`
	Endpoints int      `json:"endpoints"`
	Obstacles findings `json:"obstacles,omitempty"`
	Cautions  findings `json:"cautions,omitempty"` // do not prevent a switch
	Disabled  []string `json:"disabled,omitempty"` // and without a recorded request
}

// finding is an obstacle or a caution, with the places where it applies.
type finding struct {
	client.Obstacle
	Endpoints []string `json:"endpoints,omitempty"` // the uid of each, or else its ID
	FirstLine int      `json:"first_line,omitempty"`

	listed map[string]bool
}

type findings []*finding

// add groups findings by their message. endpoint and line may be zero.
func (list *findings) add(o client.Obstacle, endpoint string, line int) {
	same := func(other *finding) bool { return other.Message == o.Message }
	if len(*list) >= maxFindings && !slices.ContainsFunc(*list, same) {
		o = client.Obstacle{Kind: "other", Message: "further findings"}
	}
	i := slices.IndexFunc(*list, same)
	if i < 0 {
		i = len(*list)
		*list = append(*list, &finding{Obstacle: o, FirstLine: line, listed: map[string]bool{}})
	}
	if found := (*list)[i]; endpoint != "" && !found.listed[endpoint] {
		found.listed[endpoint] = true
		found.Endpoints = append(found.Endpoints, endpoint)
	}
}

// readiness adds up the server's verdicts on requests and endpoints by tenant.
type readiness struct {
	tenants   map[string]*tenantReadiness
	everyone  findings                     // the obstacles whose tenant is unknown
	endpoints map[string]*recordedEndpoint // by ID
	types     map[string]bool              // of the recorded requests
	patterns  map[string]bool              // caches recordedType
}

type recordedEndpoint struct {
	matched  bool
	doubtful int // the first line that has only the endpoint's address, and not its signature
}

func newReadiness() *readiness {
	return &readiness{tenants: map[string]*tenantReadiness{}, endpoints: map[string]*recordedEndpoint{}, types: map[string]bool{}, patterns: map[string]bool{}}
}

func (r *readiness) tenant(id string) *tenantReadiness {
	if r.tenants[id] == nil {
		r.tenants[id] = &tenantReadiness{TenantID: id}
	}
	return r.tenants[id]
}

func (r *readiness) endpoint(id string) *recordedEndpoint {
	if r.endpoints[id] == nil {
		r.endpoints[id] = &recordedEndpoint{}
	}
	return r.endpoints[id]
}

func (r *readiness) addLine(line *comparedLine) {
	if line.Error != "" {
		r.everyone.add(unreadableObstacle, "", line.Line)
		return
	}
	r.types[line.EventType] = true
	var affected []*tenantReadiness
	if line.WebhookID != "" {
		r.addRecorded(line)
	}
	if line.WebhookID+line.TenantID != "" {
		affected = append(affected, r.tenant(line.TenantID))
	}
	if line.Ready {
		return
	}
	if line.EventTenantID != "" {
		affected = append(affected, r.tenant(line.EventTenantID))
	} else if line.TenantID == "" {
		r.everyone.add(unassignedObstacle, "", line.Line)
	}
	for _, t := range affected {
		for _, o := range line.obstacles() {
			t.Obstacles.add(o, cmp.Or(line.UID, line.WebhookID), line.Line)
		}
	}
}

// obstacles returns at least one reason why a request is not ready.
func (line *comparedLine) obstacles() []client.Obstacle {
	switch {
	case len(line.Differences) > 0:
		return append([]client.Obstacle{{Kind: "different", Message: line.Differences[0].Message}}, line.Obstacles...)
	case len(line.Obstacles) == 0:
		return []client.Obstacle{{Kind: "unchecked", Message: "the server gave no reason why the request is not ready"}}
	}
	return line.Obstacles
}

// addRecorded notes that an endpoint has a request. If its address also gets requests with
// another secret or uid, those may be for a hook of any tenant that was not imported.
func (r *readiness) addRecorded(line *comparedLine) {
	for _, id := range line.AlsoProves {
		r.endpoint(id).matched = true
	}
	e := r.endpoint(line.WebhookID)
	e.matched = e.matched || line.Matches
	byAddress := line.EventTenantID == "" && !strings.Contains(line.FoundBy, "uid")
	for _, d := range line.Differences {
		switch {
		case !byAddress:
		case d.Kind == string(recorded.NoMatch):
			e.doubtful = cmp.Or(e.doubtful, line.Line)
		case strings.Contains(d.Expected, string(profiles.Endpoint)):
			r.everyone.add(unassignedObstacle, "", line.Line)
		}
	}
	if e.matched && e.doubtful > 0 {
		r.everyone.add(unassignedObstacle, "", e.doubtful)
	}
}

// addEndpoint must follow all lines.
func (r *readiness) addEndpoint(e *client.ComparedEndpoint) {
	t := r.tenant(e.TenantID)
	t.Endpoints++
	name := cmp.Or(e.UID, e.WebhookID)
	for _, o := range e.Obstacles {
		t.Obstacles.add(o, name, 0)
	}
	switch {
	case r.endpoints[e.WebhookID] != nil:
	case e.Disabled:
		t.Disabled = append(t.Disabled, name)
		return
	default:
		t.Obstacles.add(unrecordedObstacle, name, 0)
	}
	unknown := slices.DeleteFunc(e.UnknownTypes, r.recordedType)
	if len(unknown) > 0 {
		t.Obstacles.add(client.Obstacle{Kind: "subscription", Message: "no type in the catalog or the recording matches " + usertext.FirstFew(unknown, 5),
			Hint: "correct the endpoint's event_types, or add the type to the catalog"}, name, 0)
	}
	needsNoCaution := func(pattern string) bool { return r.recordedType(pattern) || slices.Contains(unknown, pattern) }
	if unproven := slices.DeleteFunc(e.EventTypes, needsNoCaution); len(unproven) > 0 {
		t.Cautions.add(client.Obstacle{Kind: "subscription", Message: "no recorded request has the type " + usertext.FirstFew(unproven, 5),
			Hint: "record one, to prove that the old sender's requests name the type as its subscriptions do"}, name, 0)
	}
	if e.PreviousSecretExpiresAt != "" {
		t.Cautions.add(client.Obstacle{Kind: "secret", Message: "the previous secret stops signing at " + kit.Moment(e.PreviousSecretExpiresAt),
			Hint: "its receiver must have the current secret by then; if it does not, import a later previous_secret_expires_at in time"}, name, 0)
	}
}

// recordedType reports whether an entry of event_types matches the type of any recorded request.
func (r *readiness) recordedType(pattern string) bool {
	found, ok := r.patterns[pattern]
	if !ok {
		for name := range r.types {
			found = found || accept.MatchesType([]string{pattern}, name)
		}
		r.patterns[pattern] = found
	}
	return found
}

// finish reads the server's endpoints, and returns the verdicts in the order of the tenants' IDs.
// onlyTenant may be empty.
func (r *readiness) finish(ctx context.Context, api client.Profiles, in *client.ComparisonInput, onlyTenant string) ([]*tenantReadiness, error) {
	if onlyTenant != "" {
		maps.DeleteFunc(r.tenants, func(id string, _ *tenantReadiness) bool { return id != onlyTenant })
	}
	allTenants := in.WebhookID+in.UID == ""
	for e, err := range api.ComparedEndpoints(ctx, cmp.Or(in.TenantID, onlyTenant)) {
		if err != nil {
			return nil, err
		}
		if allTenants || r.tenants[e.TenantID] != nil {
			r.addEndpoint(&e)
		}
	}
	tenants := slices.SortedFunc(maps.Values(r.tenants), func(a, b *tenantReadiness) int { return cmp.Compare(a.TenantID, b.TenantID) })
	for _, t := range tenants {
		t.Obstacles = append(t.Obstacles, r.everyone...)
		t.Ready = len(t.Obstacles) == 0
	}
	return tenants, nil
}

func countReady(tenants []*tenantReadiness) (ready int) {
	for _, t := range tenants {
		if t.Ready {
			ready++
		}
	}
	return ready
}

// printReadiness ends with one line for each tenant.
func printReadiness(out *kit.Output, tenants []*tenantReadiness) {
	if len(tenants) == 0 {
		return
	}
	printRemedies(out, tenants)
	out.Line("\n%d of %s can switch, once surehook endpoints check passes:", countReady(tenants), kit.Plural(len(tenants), "tenant", "tenants"))
	for _, t := range tenants {
		verdict := out.Paint(kit.Red, "not ready")
		var parts []string
		if t.Ready {
			verdict = out.Paint(kit.Green, "ready")
			parts = append(parts, kit.Plural(t.Endpoints, "endpoint", "endpoints"))
		}
		for _, o := range t.Obstacles {
			parts = append(parts, o.Message+" ("+o.place()+")")
		}
		for _, o := range t.Cautions {
			parts = append(parts, "caution: "+o.Message+" ("+o.place()+")")
		}
		if len(t.Disabled) > 0 {
			parts = append(parts, "disabled and not recorded: "+usertext.FirstFew(t.Disabled, maxNamedEndpoints))
		}
		out.Line("  %s is %s: %s", cmp.Or(t.TenantID, "(no tenant)"), verdict, strings.Join(parts, "; "))
	}
}

// printRemedies prints each hint once, under the first finding that has it.
func printRemedies(out *kit.Output, tenants []*tenantReadiness) {
	printed := map[string]bool{}
	for _, t := range tenants {
		for _, o := range slices.Concat(t.Obstacles, t.Cautions) {
			if o.Hint == "" || printed[o.Hint] {
				continue
			}
			if len(printed) == 0 {
				out.Line("\n%s", out.Paint(kit.Bold, "Before the switch:"))
			}
			printed[o.Hint] = true
			out.Line("  %s\n    %s", o.Message, out.Paint(kit.Dim, o.Hint))
		}
	}
}

func (o *finding) place() string {
	var parts []string
	if o.FirstLine > 0 {
		parts = append(parts, fmt.Sprintf("line %d", o.FirstLine))
	}
	if len(o.Endpoints) > 0 {
		parts = append(parts, "endpoint "+usertext.FirstFew(o.Endpoints, maxNamedEndpoints))
	}
	return strings.Join(parts, ", ")
}
