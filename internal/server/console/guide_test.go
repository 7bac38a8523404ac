package console_test

import (
	"fmt"
	"html"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// follow runs one of the guide's commands after the one that connects a terminal, and returns its output.
func (b *tab) follow(t *testing.T, command string) string {
	t.Helper()
	out, code := paste(t, nodetest.AdminKey, b.text("#guide-connect"), command)
	if code != 0 {
		t.Fatalf("%s exited with %d, want 0:\n%s", command, code, out)
	}
	return out
}

func TestBrowserGuideLeadsToADeliveredEvent(t *testing.T) {
	findBrowser(t)
	t.Parallel()
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		node := nodetest.New(t, dsn)
		node.Env = slices.DeleteFunc(node.Env, func(v string) bool { return strings.HasPrefix(v, "SUREHOOK_ALLOW_NETWORKS=") })
		node.Start()
		b := tabOn(t, node)
		b.see("one of your customers")
		b.see("This server refuses local addresses")
		b.looks("the guide", "console-guide", true)

		flags := strings.Fields(b.text("#guide .note code.nowrap"))
		node.Stop()
		node.Args = append(node.Args, flags...)
		node.Start()
		b.wait(`!document.querySelector("#guide .note")`)

		address := testkit.FreeAddr(t) // the suggested port may be in use on this machine
		created := b.follow(t, strings.Replace(b.text("#guide-create"), "127.0.0.1:9000", address, 1))
		b.wait(`document.querySelector("#guide li.done")`)

		var received testkit.Buffer
		listen := terminal(t, regexp.MustCompile(`whsec_\S+`).FindString(created), strings.Replace(b.text("#guide-listen"), "surehook listen", "exec surehook listen", 1))
		listen.Stdout = &received
		listen.Stderr = &received
		if err := listen.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = listen.Wait() }) // the test's context has killed it
		testkit.WaitFor(t, waitTimeout, "the receiver to listen", func() bool { return strings.Contains(received.String(), address) })

		curl := b.text("#guide-connect") + "\n" + b.text("#guide-curl")
		b.follow(t, b.text("#guide-publish"))
		b.see("Your first event was delivered")
		b.see("95% within")
		b.accessible("the finished guide", allRules)
		if out, _ := paste(t, nodetest.AdminKey, curl); !strings.Contains(out, `"deliveries":1`) {
			t.Errorf("curl printed %s, want one delivery", out)
		}
		testkit.WaitFor(t, waitTimeout, "both events to arrive", func() bool { return strings.Count(received.String(), "A-17") == 2 })
		if strings.Contains(received.String(), "unchecked") {
			t.Errorf("the receiver should verify signatures, but printed:\n%s", received.String())
		}

		b.open("/console/")
		if ask[bool](b, `!!document.querySelector("#guide")`) {
			t.Error("the overview still has the guide after a delivery")
		}
	})
}

// guideCommand returns the text of one of the guide's commands, or "".
func guideCommand(page answer, id string) string {
	m := regexp.MustCompile(`<pre id="guide-` + id + `">([^<]*)</pre>`).FindStringSubmatch(page.Body)
	if m == nil {
		return ""
	}
	return html.UnescapeString(m[1])
}

func TestTheGuidesEventFitsTheEndpoint(t *testing.T) {
	const order = ` --data '{"order":"A-17"}'`
	for name, c := range map[string]struct{ endpoint, catalog, want string }{
		"a tenant":        {endpoint: `"tenant_id":"globex"`, want: `--tenant globex --type order.paid` + order},
		"the platform":    {endpoint: `"description":"all"`, want: `--type order.paid` + order},
		"shell syntax":    {endpoint: `"tenant_id":"o'neil$(id)"`, want: `--tenant 'o'\''neil$(id)' --type order.paid` + order},
		"a reserved type": {endpoint: `"event_types":["surehook:endpoint.failing","user.deleted"]`, want: `--type user.deleted` + order},
		"another type":    {endpoint: `"event_types":["user.deleted"]`, want: `--type user.deleted` + order},
		"a wildcard":      {endpoint: `"event_types":["user.*"]`, want: `--type user.created` + order},
		"a subject":       {endpoint: `"subjects":["repo:*"]`, want: `--type order.paid --subject repo:1` + order},
		"a strict type": {endpoint: `"event_types":["user.*"]`, want: `--type user.invited --data '{"seats":3}'`,
			catalog: `{"example":{"seats": 3},"schema":{"type":"object","required":["seats"]},"validate":true}`},
	} {
		t.Run(name, func(t *testing.T) {
			s := lite(t)
			if c.catalog != "" {
				s.rest("PUT", "/v1/event-types/user.invited", c.catalog)
			}
			s.hook(`{"url":"` + receivertest.New(t, nil).URL + `",` + c.endpoint + `}`)
			page := s.signIn(adminKey).get("/console/")
			if got, want := guideCommand(page, "publish"), "surehook events publish "+c.want; got != want {
				t.Errorf("the command is\n%s, want\n%s", got, want)
			}
			_, quoted, _ := strings.Cut(guideCommand(page, "curl"), " -d ")
			body := strings.ReplaceAll(strings.Trim(quoted, "'"), `'\''`, "'")
			if got := s.rest("POST", "/v1/events", body)["deliveries"]; got != 1.0 {
				t.Errorf("%s got %v deliveries, want 1", body, got)
			}
		})
	}
}

func TestTheGuideIgnoresEndpointsThatItsEventWouldMiss(t *testing.T) {
	s := lite(t)
	for _, setting := range []string{`"partner_id":"north"`, `"filter":"event.data.total > 5"`, `"event_types":["surehook:endpoint.failing"]`} {
		s.hook(`{"url":"http://127.0.0.1:9/in",` + setting + `}`)
	}
	if got := guideCommand(s.signIn(adminKey).get("/console/"), "create"); got == "" {
		t.Error("the guide has no command to create an endpoint, want one")
	}
}

func TestTheGuideHasTheAddressOfTheAPI(t *testing.T) {
	public := &url.URL{Scheme: "http", Host: "hooks.example.com"}
	for want, change := range map[string]func(*console.Options){
		"http://hooks.example.com": func(o *console.Options) { o.Public = public },
		"http://127.0.0.1:7001":    func(o *console.Options) { o.API = &net.TCPAddr{IP: net.IPv6unspecified, Port: 7001} },
		"http://10.1.2.3:7002": func(o *console.Options) {
			o.Public = public // it leads to the console
			o.API = &net.TCPAddr{IP: net.IPv4(10, 1, 2, 3), Port: 7002}
		},
	} {
		got := guideCommand(lite(t, change).signIn(adminKey).get("/console/"), "connect")
		if !strings.HasPrefix(got, "export SUREHOOK_URL="+want+";") {
			t.Errorf("the command is %q, want the URL %s", got, want)
		}
	}
}

func TestTheGuideStaysUntilAnEventIsDelivered(t *testing.T) {
	s := lite(t)
	tenant := s.signIn(s.key("globex", "read", "webhooks:manage"))
	tenant.sees(tenant.get("/console/"), http.StatusOK, "--tenant globex", "--allow-networks", "events:write")
	portal := s.portal("globex", "read", "webhooks:manage")
	portal.lacks(portal.get("/portal/"), "Send your first event", "Surehook is")

	id := s.hook(fmt.Sprintf(`{"url":%q,"tenant_id":"globex"}`, receivertest.New(t, nil).URL))
	s.rest("POST", "/v1/webhooks/"+id+"/test", "")
	b := s.signIn(adminKey)
	page := b.get("/console/")
	b.sees(page, http.StatusOK, "Waiting for an event")
	poll := html.UnescapeString(regexp.MustCompile(`/console/guide\?seen=\w+`).FindString(page.Body))
	if got := b.get(poll).Status; got != http.StatusNoContent {
		t.Errorf("polling an unchanged guide has status %d, want 204", got)
	}

	lost := s.publish(`{"type":"order.paid","platform":true,"data":{}}`)
	if got := b.get(poll).Body; !strings.Contains(got, "has not been delivered") || !strings.Contains(got, "/console/events/"+lost) {
		t.Errorf("after an event without a tenant, the guide is %s, want a link to the reason", got)
	}

	s.publish(`{"type":"order.paid","tenant_id":"globex","data":{}}`)
	s.until("the guide ends", func() bool { return strings.Contains(b.get(poll).Body, "Your first event was delivered") })
	b.lacks(b.get("/console/"), `id="guide"`)
}

func TestTheGuidesReceiverAsksForTheSecret(t *testing.T) {
	if got := guideCommand(lite(t).signIn(adminKey).get("/console/"), "listen"); !strings.Contains(got, "read -r SUREHOOK_SECRET") {
		t.Errorf("the command is %q, want it to read the secret", got)
	}
}
