package modeltest

import (
	"strings"
	"testing"

	"github.com/tidwall/gjson"
)

// command runs the CLI, which must succeed.
func (w *world) command(args ...string) (result gjson.Result, stderr string) {
	w.t.Helper()
	code, stdout, stderr := w.admin.run("", args...)
	if code != 0 {
		w.t.Fatalf("%q: exit code %d: %s", args, code, stderr)
	}
	return gjson.Parse(stdout), stderr
}

func TestEveryTenantThatCanBeCreatedCanBeManaged(t *testing.T) {
	w := newWorld(t, "", *firstSeed)
	for _, id := range []string{".", "..", "...", "/", "//", "/a", "a/", "a/../b", "%2e%2e", "%", "?#", `\`, "+"} {
		w.command("endpoints", "create", w.receiver.url+"/0", "--tenant", id)
		w.admin.call("POST", "/v1/events", `{"type":"a","tenant_id":%q,"data":1}`, id)
		w.command("tenants", "put", id, "--status", "suspended")
		if got, _ := w.command("tenants", "get", id); got.Get("id").Str != id || got.Get("status").Str != "suspended" {
			t.Errorf("suspending %s: %s", id, got.Raw)
		}
		if got, _ := w.command("tenants", "offboard", id, "--yes"); got.Get("endpoints_deleted").Int() != 1 {
			t.Errorf("offboarding %s: %s", id, got.Raw)
		}
		if got, _ := w.command("events", "erase", "--tenant", id, "--yes"); got.Get("events").Int() != 1 {
			t.Errorf("erasing %s: %s", id, got.Raw)
		}
		w.command("tenants", "delete", id)
	}
}

func TestCreatingAnEndpointWarnsOfItsEnvelope(t *testing.T) {
	w := newWorld(t, "", *firstSeed)
	for flags, want := range map[string]string{
		"--platform":                   "",
		"--tenant acme":                "",
		"--partner partner-a":          "",
		"--tenant acme --profile svix": "",

		"--tenant acme --profile svix --envelope standard": "receives the payload envelope",
	} {
		_, stderr := w.command(append([]string{"endpoints", "create", w.receiver.url + "/0"}, strings.Fields(flags)...)...)
		if warns := strings.Contains(strings.ToLower(stderr), "warning"); warns != (want != "") || !strings.Contains(stderr, want) {
			t.Errorf("%s: got %q, want the warning %q", flags, stderr, want)
		}
	}
}
