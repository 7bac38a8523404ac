package overview

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/shell"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
)

// The guide's examples.
const (
	sampleTenant = "acme"
	sampleType   = "order.paid"
	sampleData   = `{"order":"A-17"}`
)

// commands are the guide's shell commands, which run as they are.
type commands struct {
	Tenant   string // empty for an endpoint of the platform
	Receiver string // the suggested endpoint's URL

	Connect string
	Create  string
	Listen  string // empty unless `surehook listen` can be the endpoint's receiver
	Publish string
	Body    string // the same event for curl, quoted
}

// commandsFor returns the commands that reach an endpoint. If it is nil, they reach the one that Create makes.
func commandsFor(v *session.Visit, e *display.Endpoint) (commands, error) {
	server := v.APIURL()
	c := commands{Tenant: cmp.Or(v.Key.Tenant, sampleTenant), Receiver: "http://127.0.0.1:9000/hook"}
	if strings.HasSuffix(server, ":9000") {
		c.Receiver = "http://127.0.0.1:9001/hook"
	}
	c.Connect = "export SUREHOOK_URL=" + shell.Arg(server) + "; printf 'API key: '; read -rs SUREHOOK_KEY; export SUREHOOK_KEY; echo"
	c.Create = "surehook endpoints create " + c.Receiver + " --tenant " + shell.Arg(c.Tenant)
	if e == nil {
		e = &display.Endpoint{URL: c.Receiver, EventTypes: []string{"*"}}
	} else {
		c.Tenant = string(e.TenantID)
	}
	c.Listen = e.ListenCommand()
	event, err := sampleEvent(v, e)
	if err != nil {
		return c, err
	}
	event.Tenant = c.Tenant
	c.Publish = event.command()
	body, err := json.Marshal(event)
	c.Body = shell.Arg(string(body))
	return c, err
}

// publishableTypes returns an endpoint's subscriptions, without the types that only the server may publish.
func publishableTypes(e display.Endpoint) []string {
	return slices.DeleteFunc(slices.Clone(e.EventTypes), surehook.IsOperational)
}

// sample is an event in the form of the API.
type sample struct {
	Tenant   string          `json:"tenant_id,omitempty"`
	Type     string          `json:"type"`
	Subjects []string        `json:"subjects,omitempty"`
	Data     json.RawMessage `json:"data"`
}

// sampleEvent returns an event that an endpoint subscribes to. It prefers a type of the catalog
// with its example, because the catalog may refuse other data.
func sampleEvent(v *session.Visit, e *display.Endpoint) (sample, error) {
	event := sample{Type: sampleType, Data: json.RawMessage(sampleData)}
	if len(e.Subjects) > 0 {
		event.Subjects = []string{strings.Replace(e.Subjects[0], "*", "1", 1)}
	}
	if !accept.MatchesType(e.EventTypes, sampleType) {
		event.Type = strings.Replace(publishableTypes(*e)[0], "*", "created", 1)
	}
	catalog, err := display.EventTypes(v)
	for _, t := range catalog {
		if !accept.MatchesType(e.EventTypes, t.Name) {
			continue
		}
		event.Type = t.Name
		if example, invalid := json.Marshal(json.RawMessage(t.ExampleData())); invalid == nil && string(example) != "null" { // Marshal compacts it
			event.Data = example
		}
		break
	}
	return event, err
}

func (e sample) command() string {
	command := "surehook events publish"
	if e.Tenant != "" {
		command += " --tenant " + shell.Arg(e.Tenant)
	}
	command += " --type " + shell.Arg(e.Type)
	if len(e.Subjects) > 0 { // it has one at most
		command += " --subject " + shell.Arg(e.Subjects[0])
	}
	return command + " --data " + shell.Arg(string(e.Data))
}
