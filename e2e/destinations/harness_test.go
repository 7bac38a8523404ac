// Package destinations tests the surehook binary against moto, which checks the signature
// and the IAM policy of every request.
package destinations

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/motoserver"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/receiver"
)

const patience = time.Minute

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

// TestDestinations runs all tests with one moto, which takes seconds to start.
func TestDestinations(t *testing.T) {
	moto := motoserver.StartWithAuth(t)
	for name, test := range map[string]func(*testing.T, *motoserver.Server){
		"SQS bodies":               testSQSBodies,
		"SQS dead letters":         testSQSDeadLetters,
		"S3 prefixes":              testS3Prefixes,
		"EventBridge":              testEventBridge,
		"EventBridge bus check":    testBusCheck,
		"Svix edits":               testSvixEditsKeepTheHold,
		"errors":                   testErrors,
		"setup policies":           testSetupPolicies,
		"unprotected roles":        testUnprotectedRoles,
		"changed trust policy":     testChangedTrustPolicy,
		"another owner's role":     testAnotherOwnersRole,
		"server identity":          testServerIdentity,
		"no server identity":       testNoServerIdentity,
		"guarded STS":              testGuardedSTS,
		"tenant-destinations flag": testTenantDestinations,
		"migrate-store":            testMigrateStore,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, moto)
		})
	}
	for name, test := range map[string]func(*testing.T, *motoserver.Server, string){
		"FIFO order":          testFIFOOrder,
		"FIFO deduplication":  testFIFODeduplication,
		"S3 keys":             testS3Keys,
		"S3 replay":           testS3Replay,
		"secrets":             testSecrets,
		"master key rotation": testMasterKeyRotation,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) { test(t, moto, dsn) })
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from %s", part, text)
		}
	}
}

// exactly returns items, and ends the test unless there are n.
func exactly[T any](t *testing.T, n int, items []T) []T {
	t.Helper()
	if len(items) != n {
		t.Fatalf("got %d items, want %d: %.2000v", len(items), n, items)
	}
	return items
}

// object is a JSON object.
type object map[string]any

// with returns the union of two objects.
func (o object) with(more object) object {
	union := object{}
	maps.Copy(union, o)
	maps.Copy(union, more)
	return union
}

func startNode(t *testing.T, dsn string, env ...string) *nodetest.Node {
	t.Helper()
	n := nodetest.New(t, dsn)
	n.Env = append(n.Env, env...)
	n.Start()
	return n
}

// identity returns the environment of a server that may assume roles, and do nothing else.
func identity(t *testing.T, moto *motoserver.Server) []string {
	t.Helper()
	return moto.NewUser(t, motoserver.Allow("sts:AssumeRole")).Env(moto.Addr)
}

// api calls a node's REST API with one key.
type api struct {
	t         *testing.T
	node      *nodetest.Node
	key       string
	owner     object // the key's; nil for the admin
	responses *testkit.Buffer
}

func admin(t *testing.T, n *nodetest.Node) *api {
	return &api{t: t, node: n, key: nodetest.AdminKey, responses: new(testkit.Buffer)}
}

// in returns the same caller for a subtest.
func (a *api) in(t *testing.T) *api {
	caller := *a
	caller.t = t
	return &caller
}

// as returns a caller with a new key for an owner, given as tenant_id or partner_id.
func (a *api) as(owner object) *api {
	a.t.Helper()
	caller := *a
	caller.owner = owner
	caller.key = a.call(http.MethodPost, "/v1/keys", owner.with(object{"permissions": []string{"webhooks:manage", "read"}})).Get("key").Str
	return &caller
}

func (a *api) tenant(id string) *api {
	a.t.Helper()
	return a.as(object{"tenant_id": id})
}

func (a *api) request(method, path string, body object) (int, gjson.Result) {
	a.t.Helper()
	var text []byte
	if body != nil {
		var err error
		text, err = json.Marshal(body)
		check(a.t, err)
	}
	status, out, err := a.node.Request(a.key, method, path, string(text))
	check(a.t, err)
	_, _ = a.responses.Write([]byte(out.Raw)) // it cannot fail
	return status, out
}

func (a *api) call(method, path string, body object) gjson.Result {
	a.t.Helper()
	status, out := a.request(method, path, body)
	if status >= http.StatusMultipleChoices {
		a.t.Fatalf("%s %s: %s", method, path, out.Raw)
	}
	return out
}

func (a *api) get(path string) gjson.Result {
	a.t.Helper()
	return a.call(http.MethodGet, path, nil)
}

// refused checks that a request is invalid, with an error that has the given parts.
func (a *api) refused(method, path string, body object, parts ...string) {
	a.t.Helper()
	status, out := a.request(method, path, body)
	equal(a.t, "status", status, http.StatusBadRequest)
	contains(a.t, out.Raw, parts...)
}

func (a *api) publish(event object) string {
	a.t.Helper()
	return a.call(http.MethodPost, "/v1/events", object{"type": "order.paid", "data": object{"total": 150}}.with(event)).Get("id").Str
}

// target is a queue, a bucket or a bus.
type target struct {
	url         string
	destination object // without credentials
	// received returns the new messages of a queue or a bus, or all objects of a bucket.
	received func(*testing.T) []motoserver.Message
}

func queueTarget(q *motoserver.Queue) target {
	return target{url: q.URL, destination: object{"type": "sqs"}, received: q.Drain}
}

func bucketTarget(b *motoserver.Bucket, escapedPrefix string) target {
	return target{url: b.URL + escapedPrefix, destination: object{"type": "s3"}, received: b.Objects}
}

func busTarget(moto *motoserver.Server, b *motoserver.Bus) target {
	return target{url: moto.URL(), destination: object{"type": "eventbridge", "event_bus": b.Name}, received: b.Target.Drain}
}

// newTargets returns a target of each type.
func newTargets(t *testing.T, moto *motoserver.Server) map[string]target {
	t.Helper()
	return map[string]target{
		"sqs":         queueTarget(moto.NewQueue(t)),
		"s3":          bucketTarget(moto.NewBucket(t), "/events"),
		"eventbridge": busTarget(moto, moto.NewBus(t)),
	}
}

// input returns the body of a request that creates or updates an endpoint.
func (to target) input(credentials object) object {
	return object{"url": to.url, "destination": object{"region": motoserver.Region}.with(to.destination).with(credentials)}
}

func keys(k motoserver.Keys) object {
	return object{"access_key_id": k.ID, "secret_access_key": k.Secret}
}

func role(r *motoserver.Role) object { return object{"role_arn": r.ARN} }

// fullAccess returns the keys of a new user who may do everything.
func fullAccess(t *testing.T, moto *motoserver.Server) object {
	t.Helper()
	return keys(moto.NewUser(t, motoserver.Allow("*")))
}

// setup returns the caller's external ID and policies for a target.
func (a *api) setup(to target) gjson.Result {
	a.t.Helper()
	query := url.Values{"url": {to.url}}
	for name, value := range to.destination {
		query.Set(name, value.(string))
	}
	return a.get("/v1/destination-setup?" + query.Encode())
}

// newRole creates a role that the caller's endpoints can use for any target.
func (a *api) newRole(moto *motoserver.Server) *motoserver.Role {
	a.t.Helper()
	return moto.NewRole(a.t, a.trustPolicy(), motoserver.Allow("*"))
}

func (a *api) trustPolicy() string {
	a.t.Helper()
	return a.get("/v1/destination-setup").Get("trust_policy").Str
}

type endpoint struct {
	*api
	id     string
	path   string
	secret string
}

// scoped gives a new endpoint the caller's scope, unless it names its owner.
func (a *api) scoped(input object) object {
	switch {
	case input["tenant_id"] != nil || input["partner_id"] != nil:
		return input
	case a.owner != nil:
		return input.with(a.owner)
	}
	return input.with(object{"platform": true})
}

func (a *api) create(input object) *endpoint {
	a.t.Helper()
	out := a.call(http.MethodPost, "/v1/webhooks", a.scoped(input))
	id := out.Get("id").Str
	return &endpoint{api: a, id: id, path: "/v1/webhooks/" + id, secret: out.Get("secret").Str}
}

// testSucceeds sends a test delivery, and returns its warning.
func (e *endpoint) testSucceeds() string {
	e.t.Helper()
	result := e.call(http.MethodPost, e.path+"/test", object{})
	if result.Get("status").Str != "succeeded" {
		e.t.Fatalf("the test failed: %s", result.Raw)
	}
	return result.Get("warning").Str
}

// testFails sends a test delivery, and checks its error code and its message.
func (e *endpoint) testFails(code string, message ...string) {
	e.t.Helper()
	result := e.call(http.MethodPost, e.path+"/test", object{})
	equal(e.t, "error", result.Get("error").Str, code)
	contains(e.t, result.Get("message").Str, message...)
}

// awaitList returns the items of a list once it has n.
func (a *api) awaitList(path string, n int) []gjson.Result {
	a.t.Helper()
	var items []gjson.Result
	if !testkit.Eventually(patience, func() bool {
		<-time.After(20 * time.Millisecond)
		items = a.get(path).Get("items").Array()
		return len(items) >= n
	}) {
		a.t.Fatalf("%s has %d items, want %d: %v", path, len(items), n, items)
	}
	return items
}

// awaitAttempts returns the endpoint's attempts once it has n, the newest first.
func (e *endpoint) awaitAttempts(n int) []gjson.Result {
	e.t.Helper()
	return e.awaitList(e.path+"/attempts?limit=200", n)
}

// awaitDelivered waits for n attempts, which must all succeed.
func (e *endpoint) awaitDelivered(n int) {
	e.t.Helper()
	for _, attempt := range exactly(e.t, n, e.awaitAttempts(n)) {
		if attempt.Get("status").Str != "succeeded" {
			e.t.Fatalf("an attempt failed: %s", attempt.Raw)
		}
	}
}

// expectDeadLetter checks that the endpoint's only event became a dead letter after one attempt.
func (e *endpoint) expectDeadLetter(code string, message ...string) {
	e.t.Helper()
	letter := exactly(e.t, 1, e.awaitList("/v1/dead-letters?webhook_id="+e.id, 1))[0]
	equal(e.t, "error", letter.Get("error").Str, code)
	equal(e.t, "attempts", letter.Get("attempts").Int(), 1)
	contains(e.t, exactly(e.t, 1, e.awaitAttempts(1))[0].Get("message").Str, message...)
}

// verify checks a message's signature as a consumer would, with the attributes as headers.
func (e *endpoint) verify(m motoserver.Message) receiver.Message {
	e.t.Helper()
	rc, err := receiver.New(receiver.Standard(e.secret), receiver.NoDedupe)
	check(e.t, err)
	req := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(m.Body))
	for name, value := range m.Attributes {
		req.Header.Set(name, value)
	}
	verified, err := rc.Verify(nil, req)
	check(e.t, err)
	return verified
}
