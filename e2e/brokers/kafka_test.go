package brokers

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/kafkaserver"
)

const kafkaPartitions = 4

func TestKafka(t *testing.T) {
	t.Parallel()
	s := startKafka(t)
	// These mostly wait, so they run together, and end before the broker's restart.
	var cases sync.WaitGroup
	for name, test := range map[string]func(*testing.T, *kafkaServer){
		"logins":                 testKafkaLogins,
		"connection errors":      testKafkaErrors,
		"takeover":               testKafkaTakeover,
		"transactions":           testKafkaTransactions,
		"start latest":           testKafkaStartLatest,
		"no start":               testKafkaWithoutStart,
		"forgotten offsets":      testKafkaForgottenOffsets,
		"recreated topic":        testKafkaRecreatedTopic,
		"deleted records":        testKafkaDeletedRecords,
		"dead letters":           testKafkaDeadLetters,
		"compression":            testKafkaCompression,
		"held batch":             testKafkaHeldBatch,
		"read ahead":             testKafkaReadAhead,
		"lost offsets":           testKafkaLostOffsets,
		"a transform's typo":     testKafkaTransformTypo,
		"a flood of bad records": testKafkaFlood,
		"a full list":            testKafkaFullList,
		"changes":                testKafkaChanges,
	} {
		cases.Go(func() { t.Run(name, func(t *testing.T) { test(t, s) }) })
	}
	cases.Wait()
	testBroker(t, s, crashTest{messages: 5000, chunk: 1000, ordered: true})
}

func testKafkaLogins(t *testing.T, s *kafkaServer) {
	for _, mechanism := range []string{"none", "plain", "scram-sha-256", "scram-sha-512"} {
		t.Run(mechanism, func(t *testing.T) {
			q := s.create(t, "login-"+mechanism, 1)
			q.addr = s.TLSAddr
			extra := fmt.Sprintf(", tls: {ca_file: %q}", s.CAFile)
			if mechanism != "none" {
				extra += q.login(mechanism, kafkaserver.Password)
			}
			q.send(t, numbered(0, 1)...)
			newNode(t, "", q, extra).await("accepted", "1")
		})
	}
}

func testKafkaErrors(t *testing.T, s *kafkaServer) {
	expect := func(q *kafkaTopic, extra, reason, cause string) *node {
		n := newNode(t, "", q, extra)
		n.awaitFailure("disconnected", reason, cause)
		status := n.Call(http.MethodGet, "/v1/sources", "").Raw
		if strings.Contains(status+n.Log.String(), "s3cret") {
			t.Errorf("the password is shown: %s", status)
		}
		return n
	}
	q := s.create(t, "denied", 1)
	expect(q, fmt.Sprintf(", tls: {ca_file: %q}", s.CAFile)+q.login("plain", "wrong-s3cret"), "credentials", "SASL_AUTHENTICATION_FAILED").Kill()
	q.addr = testkit.FreeAddr(t)
	unreachable := expect(q, "", "broker", "connection refused")
	unreachable.expectAlerts(failingAlert)
	unreachable.Kill()

	// Everything in a topic that appears after the start is new, even with start: latest.
	q = s.topic("missing")
	q.start = "latest"
	n := expect(q, "", "not_found", "UNKNOWN_TOPIC")
	s.create(t, "missing", 1).send(t, numbered(0, 3)...) // fails if the node has created the topic
	n.await("accepted", "3")
}

// testKafkaTakeover has no endpoint, because a killed node's deliveries wait for its database lease.
func testKafkaTakeover(t *testing.T, s *kafkaServer) {
	q := s.create(t, "takeover", kafkaPartitions)
	dsn := enginetest.Database(t)
	first := newNode(t, dsn, q, "")
	second := newNode(t, dsn, q, "")
	q.awaitMembers(t, 2)
	q.send(t, numbered(0, 50)...)
	awaitStored(t, first, 50)
	second.Kill()
	q.send(t, numbered(50, 100)...)
	awaitStored(t, first, 100)
}

type kafkaServer struct {
	*kafkaserver.Server
	client  *kgo.Client
	admin   *kadm.Client
	service *service.Parts // of the consumers in the test's process
}

func startKafka(t *testing.T) *kafkaServer {
	testkit.Program(t, "java")
	testkit.Program(t, "mvn")
	server, err := kafkaserver.Start(t.Context())
	check(t, err)
	t.Cleanup(func() { check(t, server.Close()) })
	s := &kafkaServer{Server: server, service: service.New(service.Options{Engine: enginetest.New(t, engine.Options{})})}
	t.Cleanup(func() { s.service.Close(context.Background()) })
	s.client = s.newClient(t)
	s.admin = kadm.NewClient(s.client)
	return s
}

func (s *kafkaServer) newClient(t *testing.T, options ...kgo.Opt) *kgo.Client {
	client, err := s.Client(append(options, kgo.UnknownTopicRetries(-1))...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

func (s *kafkaServer) restart(t *testing.T) { check(t, s.Restart(t.Context())) }

func (s *kafkaServer) newQueue(t *testing.T, name string) queue {
	q := s.create(t, name, kafkaPartitions)
	q.dead = s.create(t, name+"-dead", 1).name
	return q
}

// kafkaTopic is a topic, with the settings of a source that reads it.
type kafkaTopic struct {
	server   *kafkaServer
	name     string
	group    string
	addr     string
	start    string
	dead     string
	password string
}

func (s *kafkaServer) topic(name string) *kafkaTopic {
	return &kafkaTopic{server: s, name: name, group: name, addr: s.Addr, start: "earliest"}
}

func (s *kafkaServer) create(t *testing.T, name string, partitions int32) *kafkaTopic {
	_, err := s.admin.CreateTopic(t.Context(), partitions, 1, nil, name)
	check(t, err)
	q := s.topic(name)
	testkit.WaitFor(t, patience, "the topic's partitions", func() bool {
		ends, err := s.admin.ListEndOffsets(t.Context(), name)
		if err != nil {
			return false
		}
		return ends.Error() == nil
	})
	return q
}

// login moves the source to the SASL listener, and returns its additional settings.
func (q *kafkaTopic) login(mechanism, password string) string {
	q.addr = q.server.SASLAddr
	q.password = password
	return fmt.Sprintf(", sasl: {mechanism: %s, username: %s, password_env: KAFKA_PASSWORD}", mechanism, kafkaserver.User)
}

func (q *kafkaTopic) source() string {
	settings := fmt.Sprintf("type: kafka, brokers: [%q], topic: %s, group: %s", q.addr, q.name, q.group)
	if q.start != "" {
		settings += ", start: " + q.start
	}
	if q.dead != "" {
		settings += ", dead_letter_topic: " + q.dead
	}
	return settings
}

func (q *kafkaTopic) env() []string { return []string{"KAFKA_PASSWORD=" + q.password} }

func (q *kafkaTopic) records(messages []message) []*kgo.Record {
	var records []*kgo.Record
	for _, m := range messages {
		r := &kgo.Record{Topic: q.name, Key: []byte(m.key), Value: []byte(m.body)}
		for name, value := range m.headers {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
		records = append(records, r)
	}
	return records
}

func produce(t *testing.T, client *kgo.Client, records []*kgo.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	check(t, client.ProduceSync(ctx, records...).FirstErr())
}

func (q *kafkaTopic) send(t *testing.T, messages ...message) {
	produce(t, q.server.client, q.records(messages))
}

// deadRecords returns the content of the dead-letter topic, which has one partition.
func (q *kafkaTopic) deadRecords(t *testing.T) []*kgo.Record {
	ends, err := q.server.admin.ListEndOffsets(t.Context(), q.dead)
	check(t, err)
	client := q.server.newClient(t, kgo.ConsumeTopics(q.dead))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var records []*kgo.Record
	for int64(len(records)) < ends[q.dead][0].Offset {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

func (q *kafkaTopic) deadLetters(t *testing.T) []string {
	var bodies []string
	for _, r := range q.deadRecords(t) {
		bodies = append(bodies, string(r.Value))
	}
	return bodies
}

// awaitMembers waits until the group has n members, and each has a partition.
func (q *kafkaTopic) awaitMembers(t *testing.T, n int) {
	t.Helper()
	idle := func(m kadm.DescribedGroupMember) bool {
		assigned, ok := m.Assigned.AsConsumer()
		return !ok || len(assigned.Topics) == 0
	}
	awaitSlowly(t, "the group's members", func() bool {
		groups, _ := q.server.admin.DescribeGroups(t.Context(), q.group) // the group may not exist yet
		group := groups[q.group]
		return group.State == "Stable" && len(group.Members) == n && !slices.ContainsFunc(group.Members, idle)
	})
}
