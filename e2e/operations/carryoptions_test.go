package operations

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// restoration is a node whose store is backed up and restored, without the carry-over.
type restoration struct {
	*nodetest.Node
	t        *testing.T
	dsn      string
	files    *backups
	receiver *receivertest.Receiver
	from     []string // the flags that name the replaced store
}

func newRestoration(t *testing.T, dsn string) *restoration {
	t.Helper()
	r := &restoration{Node: nodetest.New(t, dsn), t: t, dsn: dsn, files: newBackups(t), receiver: receivertest.New(t, nil)}
	r.Start()
	return r
}

func (r *restoration) backUp() {
	if r.dsn == "" {
		r.Run("backup", "--data", r.Data, filepath.Join(r.files.dir, "backup.db"))
	} else {
		r.files.run(r.dsn, r.files.dump)
	}
}

// restore needs the node stopped.
func (r *restoration) restore() {
	if r.dsn != "" {
		r.files.run(r.dsn, r.files.setAside+"\n"+r.files.load)
		r.from = []string{"--from-schema", "surehook_replaced"}
		return
	}
	out, _, _ := r.command("restore", "--json", "--force", filepath.Join(r.files.dir, "backup.db"))
	r.from = []string{"--from", gjson.Get(out, "kept").Str}
}

func (r *restoration) command(args ...string) (stdout, stderr string, ok bool) {
	cmd := exec.CommandContext(r.t.Context(), testkit.Binary(r.t), append(args, "--data", r.Data)...)
	var out, errs bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = r.Env, &out, &errs
	err := cmd.Run()
	return out.String(), errs.String(), err == nil
}

// carry runs the carry-over, and compares some members of its result.
func (r *restoration) carry(flags, members, want string) (stderr string) {
	r.t.Helper()
	out, stderr, ok := r.command(slices.Concat([]string{"carry-over", "--json"}, r.from, strings.Fields(flags))...)
	if got := gjson.Get(out, members).Raw; !ok || got != want {
		r.t.Fatalf("carry-over %s: %s is %s, want %s\n%s%s", flags, members, got, want, out, stderr)
	}
	return stderr
}

func (r *restoration) refuse(cause string, flags ...string) {
	r.t.Helper()
	if _, stderr, ok := r.command(append([]string{"carry-over"}, flags...)...); ok || !strings.Contains(stderr, cause) {
		r.t.Errorf("carry-over %v said %q, want a failure with %q", flags, stderr, cause)
	}
}

func (r *restoration) endpoint(tenant, more string) string {
	return r.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"tenant_id":%q,"url":%q%s}`, tenant, r.receiver.URL, more)).Get("id").Str
}

func (r *restoration) publish(tenant string, ids ...string) {
	for _, id := range ids {
		publish(r.t, r.Node, fmt.Sprintf(`{"id":%q,"type":"a.b","tenant_id":%q,"owner":"o","data":"private"}`, id, tenant))
	}
}

// expectSent waits for the last event, and compares all requests after the first skip.
func (r *restoration) expectSent(skip int, want ...string) {
	r.t.Helper()
	var got []string
	testkit.WaitFor(r.t, patience, "the last event", func() bool {
		got = nil
		for _, request := range r.receiver.Requests()[skip:] {
			got = append(got, request.ID())
		}
		return slices.Contains(got, want[len(want)-1])
	})
	if !slices.Equal(got, want) {
		r.t.Errorf("the receiver got %v, want %v", got, want)
	}
}

func TestACarryOverCanBeTriedLeftOutAndRepeated(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRestoration(t, dsn)
		acme := r.endpoint("acme", `,"ordering":"sequence"`)
		r.Call("PUT", "/v1/tenants/leaving", `{}`)
		for _, id := range []string{acme, r.endpoint("leaving", "")} {
			r.Call("PATCH", "/v1/webhooks/"+id, `{"paused":true}`)
		}
		r.publish("acme", "canceled", "erased", "old")
		r.publish("leaving", "deleted")
		r.backUp()

		r.Call("POST", "/v1/deliveries/cancel", `{"ids":["canceled"]}`)
		r.Call("POST", "/v1/erasures", `{"ids":["erased"]}`)
		r.Call("POST", "/v1/tenants/leaving/offboard", "")
		r.Call("POST", "/v1/erasures", `{"tenant_id":"leaving"}`)
		r.Call("DELETE", "/v1/tenants/leaving", "")
		r.endpoint("globex", "")
		r.publish("globex", "delivered")
		testkit.WaitFor(t, patience, "a delivery", func() bool { return r.Call("GET", "/v1/events?status=succeeded", "").Get("items.#").Int() == 1 })
		r.publish("acme", "republished", "new", "withdrawn")
		r.Call("POST", "/v1/deliveries/cancel", `{"ids":["withdrawn"]}`)
		r.publish("leaving", "deleted") // a deleted event's ID is free
		r.Stop()
		r.restore()

		// A server that starts too early accepts events, which must stay the newest of their owner.
		r.Start()
		r.publish("acme", "newest", "withdrawn", "republished")
		if dsn != "" {
			r.refuse("stop every node", r.from...)
		}
		r.Stop()

		const counts = `[erased_events,canceled_deliveries,endpoints.#,events,pending_deliveries,republished_events,offboarded_endpoints]`
		r.carry("--dry-run", counts, `[2,2,1,3,1,2,1]`)
		r.carry("--skip endpoints,events,erasures", counts, `[0,2,0,0,0,0,1]`)
		r.carry("", counts, `[2,0,1,3,1,2,0]`)
		r.carry("", counts, `[0,0,0,0,0,2,0]`)
		r.carry("", `other_changes.#.action`, `["tenant.put","tenant.offboard","tenant.delete"]`)

		r.Start()
		r.Call("PATCH", "/v1/webhooks/"+acme, `{"paused":false}`)
		resume(t, r.Node)
		r.publish("acme", "last")
		r.expectSent(1, "old", "republished", "new", "newest", "last")

		r.Stop()
		r.refuse("is not paused", r.from...)
		r.Start()
		r.Call("POST", "/v1/pause", "")
		r.Stop()
		r.refuse("after an earlier restore", r.from...)
	})
}

func TestACarriedMessageKeepsItsUniqueKeys(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRestoration(t, dsn)
		r.Call("POST", "/api/v1/app", `{"name":"Acme","uid":"acme"}`)
		r.backUp()
		const message = `{"eventType":"a.b","eventId":"own-id","tags":["t"],"payload":{"a": 1}}`
		r.Call("POST", "/api/v1/app/acme/msg", message)
		before := r.Call("GET", "/api/v1/app/acme/msg/own-id", "").Raw
		r.Stop()
		r.restore()
		r.carry("", "events", "1")
		r.Start()
		if after := r.Call("GET", "/api/v1/app/acme/msg/own-id", "").Raw; after != before {
			t.Errorf("the message is %s, want %s", after, before)
		}
		if status, _, _ := r.Request(nodetest.AdminKey, "POST", "/api/v1/app/acme/msg", message); status != http.StatusConflict {
			t.Errorf("sending its eventId again returned %d, want 409", status)
		}
	})
}

func TestACarryOverRevokesEvenTheLastAdminKeyAndKeepsTheLongerRetention(t *testing.T) {
	t.Parallel()
	r := newRestoration(t, "")
	first := r.Call("GET", "/v1/keys", "").Get("items.0.id").Str
	r.backUp()
	r.Stop()
	r.Args = append(r.Args, "--retain", "90d")
	r.Start()
	second := r.Call("POST", "/v1/keys", `{"platform":true,"permissions":["admin"]}`).Get("key").Str
	_, _, err := r.Request(second, "DELETE", "/v1/keys/"+first, "")
	check(t, err)
	r.Stop()
	r.Args = r.Args[:len(r.Args)-2]
	r.restore()
	r.refuse("is itself a backup", "--from", filepath.Join(r.files.dir, "backup.db"))
	r.refuse("that is the restored store", "--from", r.Data)
	if stderr := r.carry("", `[revoked_keys,other_changes.#.action]`, `[1,["key.create"]]`); !strings.Contains(stderr, "recover-admin-key") {
		t.Errorf("the command said %q, want it to name recover-admin-key", stderr)
	}
	r.refuse("no store at", "--from", filepath.Join(r.Data, "missing.db"))
	r.refuse("is not one of", append(r.from, "--skip", "keys")...)
	before := len(r.Log.String())
	r.Launch() // Start needs the revoked key
	testkit.WaitFor(t, patience, "the longer retention period", func() bool { return strings.Contains(r.Log.String()[before:], `"retain":"90d"`) })
}

func TestACarryOverCopiesEnqueuedEventsAndRefusesAnotherStore(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	r := newRestoration(t, dsn)
	r.endpoint("acme", `,"ordering":"sequence"`)
	r.Stop()
	r.enqueue("acme", "routed-since")
	r.backUp()
	r.Start()
	r.expectSent(0, "routed-since")
	r.Stop()
	r.enqueue("acme", "enqueued")
	r.restore()

	otherStore := pgserver.Database(t)
	other := nodetest.New(t, otherStore)
	other.Start()
	r.refuse("not taken of that store", "--from", otherStore)
	r.carry("", "events", "2")
	r.carry("", "events", "0")
	r.Start()
	resume(t, r.Node)
	r.expectSent(0, "routed-since", "enqueued")
}
