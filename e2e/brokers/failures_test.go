package brokers

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/alerttest"
	"github.com/surehook/surehook/internal/testkit/motoserver"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

func (n *node) metrics() string { return alerttest.Metrics(n.t, n.Addr) }

// expectAlerts evaluates the shipped rules on the node's metrics.
func (n *node) expectAlerts(alerts ...string) {
	n.t.Helper()
	alerttest.Expect(n.t, []string{n.Addr}, alerts...)
}

const failingAlert = "SurehookSourceFailing"

// awaitFailure waits until the source's status, the metrics and the log all name a cause.
func (n *node) awaitFailure(state, reason, cause string) {
	n.t.Helper()
	logsCause := func(line string) bool {
		return strings.Contains(line, fmt.Sprintf(`"reason":%q`, reason)) && strings.Contains(line, cause)
	}
	var missing string
	if !testkit.Eventually(patience, func() bool {
		<-time.After(100 * time.Millisecond)
		switch status := n.Call(http.MethodGet, "/v1/sources", "").Get("items.0"); {
		case status.Get("state").Str != state, !strings.Contains(status.Get("last_error").Str, cause):
			missing = "the status " + status.Raw
		case !strings.Contains(n.metrics(), fmt.Sprintf(`surehook_source_failure{reason=%q,source="in"} 1`, reason)):
			missing = "the metrics"
		case !slices.ContainsFunc(strings.Split(n.Log.String(), "\n"), logsCause):
			missing = "the log"
		default:
			return true
		}
		return false
	}) {
		n.t.Fatalf("%s, %s and %q are not in %s", state, reason, cause, missing)
	}
}

const (
	rightTransform = `, transform: '{"type": body.type, "data": body.data}'`
	wrongTransform = `, transform: '{"type": body.tpye, "data": body.data}'`
)

// testTransformTypo corrects a transform, and expects the messages that it had refused.
// Only the first few can be missing, because they look like ordinary bad messages.
func testTransformTypo(t *testing.T, q queue, count int) {
	const maxMissing = 9
	messages := make([]message, count)
	for i := range messages {
		messages[i] = message{id: strconv.Itoa(i), body: fmt.Sprintf(`{"type":"n%d","data":{}}`, i)}
	}
	q.send(t, messages...)
	wrong := newNode(t, "", q, wrongTransform)
	wrong.awaitFailure("blocked", "transform", "tpye")
	wrong.expectAlerts(failingAlert)
	listed := wrong.all("/v1/sources/in/refusals", "body")
	wrong.Stop()

	right := newNode(t, "", q, rightTransform)
	var stored []string
	awaitSlowly(t, "the refused messages", func() bool {
		stored = right.all("/v1/events", "type")
		unlisted := func(m message) bool { return !slices.Contains(stored, "n"+m.id) && !slices.Contains(listed, m.body) }
		return len(stored) >= count-maxMissing && !slices.ContainsFunc(messages, unlisted)
	})
	right.await("state", "running")
	right.await("lag", "0")
}

func testKafkaTransformTypo(t *testing.T, s *kafkaServer) {
	testTransformTypo(t, s.create(t, "typo", kafkaPartitions), 1500)
}

// testKafkaFlood sends many bad records. They must not block good ones while the list has room.
func testKafkaFlood(t *testing.T, s *kafkaServer) {
	const bad = source.MaxRefusals + 200
	q := s.create(t, "flood", 1)
	q.send(t, slices.Repeat([]message{{body: "bad"}}, bad)...)
	q.send(t, numbered(0, 1)...)
	n := newNode(t, "", q, "")
	n.awaitFailure("blocked", "messages", "flood/0/0")
	n.await("accepted", "1")
	n.await("refused", strconv.Itoa(bad))
	if listed := n.all("/v1/sources/in/refusals", "id"); len(listed) != bad {
		t.Errorf("%d records are listed, want all %d", len(listed), bad)
	}
	q.send(t, numbered(1, 20)...)
	n.await("state", "running")
	n.await("lag", "0")
}

// testSQSHost has no endpoint in the AWS configuration. A proxy that is not listening
// keeps a request for AWS on this machine.
func testSQSHost(t *testing.T, s *sqsServer) {
	q := s.create(t, "host", map[string]string{})
	q.environment = slices.DeleteFunc(q.environment, func(variable string) bool { return strings.HasPrefix(variable, "AWS_ENDPOINT_URL=") })
	q.environment = append(q.environment, "HTTPS_PROXY=http://"+testkit.FreeAddr(t), "AWS_USE_FIPS_ENDPOINT=true")
	q.send(t, numbered(0, 1)...)
	newNode(t, "", q, "").await("accepted", "1")
}

func TestAWebhookSourceWithTheWrongSecret(t *testing.T) {
	t.Parallel()
	n := &node{Node: nodetest.New(t, ""), t: t}
	sources := filepath.Join(t.TempDir(), "sources.yaml")
	check(t, os.WriteFile(sources, []byte("sources: [{name: in, type: webhook, provider: hmac, header: X-Sig, secret_env: SECRET}]"), 0o600))
	n.Args = append(n.Args, "--sources", sources)
	n.Env = append(n.Env, "SECRET=the-configured-secret")
	n.Start()
	post := func(secret string, want int) {
		const body = `{"type":"a"}`
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(body))
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.Addr+"/inbound/in", strings.NewReader(body))
		check(t, err)
		req.Header.Set("X-Sig", hex.EncodeToString(mac.Sum(nil)))
		res, err := http.DefaultClient.Do(req)
		check(t, err)
		check(t, res.Body.Close())
		if res.StatusCode != want {
			t.Fatalf("the status is %d, want %d", res.StatusCode, want)
		}
	}
	for range 5 {
		post("another-secret", http.StatusUnauthorized)
	}
	n.awaitFailure("blocked", "signature", "check the source's secret")
	n.expectAlerts(failingAlert)

	for range 5 {
		post("the-configured-secret", http.StatusOK)
		post("a-strangers-secret", http.StatusUnauthorized)
	}
	n.expectAlerts()
}

func TestSQSAccess(t *testing.T) {
	t.Parallel()
	moto := motoserver.StartWithAuth(t)
	s := &sqsServer{client: sqs.NewFromConfig(moto.Config()), proxy: newProxy(t, moto.Addr)}
	start := func(t *testing.T, keys motoserver.Keys) *node {
		q := s.create(t, motoserver.NewName(), map[string]string{})
		q.environment = keys.Env(s.proxy.addr)
		q.send(t, numbered(0, 3)...)
		return newNode(t, "", q, "")
	}
	allowExcept := func(action string) string {
		return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"sqs:*","Resource":"*"},{"Effect":"Deny","Action":%q,"Resource":"*"}]}`, action)
	}
	t.Run("no key", func(t *testing.T) {
		start(t, motoserver.Keys{}).awaitFailure("disconnected", "credentials", "finding AWS credentials")
	})
	t.Run("an unknown key", func(t *testing.T) {
		start(t, motoserver.Keys{ID: "AKIAUNKNOWN", Secret: "s3cret"}).awaitFailure("disconnected", "credentials", "InvalidClientTokenId")
	})
	t.Run("a wrong secret", func(t *testing.T) {
		keys := moto.NewUser(t, motoserver.Allow("sqs:*"))
		keys.Secret = "s3cret"
		n := start(t, keys)
		n.awaitFailure("disconnected", "credentials", "SignatureDoesNotMatch")
		n.expectAlerts(failingAlert)
	})
	t.Run("may not receive", func(t *testing.T) {
		start(t, moto.NewUser(t, allowExcept("sqs:ReceiveMessage"))).awaitFailure("disconnected", "permission", "allow sqs:ReceiveMessage")
	})
	t.Run("may not delete", func(t *testing.T) {
		n := start(t, moto.NewUser(t, allowExcept("sqs:DeleteMessage*")))
		n.awaitFailure("disconnected", "permission", "allow sqs:DeleteMessage")
		n.expectAlerts(failingAlert)
		duplicates := func() int64 { return n.Call(http.MethodGet, "/v1/sources", "").Get("items.0.duplicate").Int() }
		before := duplicates()
		awaitSlowly(t, "the messages to return twice", func() bool { return duplicates() >= before+6 })
		log := n.Log.String()
		if _, after, _ := strings.Cut(log, "allow sqs:DeleteMessage"); strings.Contains(after, "consuming from a source") {
			t.Error("the source seemed to recover")
		}
	})
	t.Run("may not read attributes", func(t *testing.T) {
		n := start(t, moto.NewUser(t, allowExcept("sqs:GetQueueAttributes")))
		n.await("accepted", "3")
		n.await("warning", "cannot read the queue's lag and redrive policy: allow sqs:GetQueueAttributes")
		n.await("state", "running")
	})
}
