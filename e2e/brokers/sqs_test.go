package brokers

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/motoserver"
)

func TestSQS(t *testing.T) {
	t.Parallel()
	moto := motoserver.Start(t)
	s := &sqsServer{client: sqs.NewFromConfig(moto.Config()), proxy: newProxy(t, moto.Addr)}
	// Moto's time per message grows with the queue, so the chunks are small.
	testBroker(t, s, crashTest{messages: 2000, chunk: 40})

	t.Run("a transform's typo", func(t *testing.T) { testTransformTypo(t, s.newQueue(t, "typo"), 20) })
	t.Run("a full list", func(t *testing.T) {
		testFullListStopsTheSource(t, s.create(t, "full", map[string]string{}))
		testFullListDoesNotStopDeadLetters(t, s.newQueue(t, "full-redrive"))
	})
	t.Run("the host of queue_url", func(t *testing.T) { testSQSHost(t, s) })
	t.Run("a queue without a redrive policy", func(t *testing.T) {
		q := s.create(t, "plain.fifo", map[string]string{"FifoQueue": "true"})
		n := newNode(t, "", q, "")
		r := n.subscribe()
		q.send(t, message{key: "k", body: "bad"})
		n.await("refused", "1")
		q.send(t, message{key: "k", body: `{"type":"good","data":1}`})
		r.await(t, 1)
		testkit.WaitFor(t, patience, "a warning", func() bool { return strings.Contains(n.Log.String(), "no redrive policy") })
	})
}

type sqsServer struct {
	client *sqs.Client
	proxy  *proxy
}

// restart only cuts the connections, because moto forgets its queues when it stops.
func (s *sqsServer) restart(*testing.T) { s.proxy.cut() }

type sqsQueue struct {
	server      *sqsServer
	url         string
	dlq         *sqsQueue
	dead        []string
	sequence    int
	environment []string
}

func (s *sqsServer) create(t *testing.T, name string, attributes map[string]string) *sqsQueue {
	attributes["VisibilityTimeout"] = "2"
	_, err := s.client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes})
	check(t, err)
	return &sqsQueue{server: s, url: "http://" + s.proxy.addr + "/" + motoserver.Account + "/" + name, environment: motoserver.Env(s.proxy.addr)}
}

func (s *sqsServer) newQueue(t *testing.T, name string) queue {
	attributes := map[string]string{}
	if name == "transform" { // only a FIFO queue's messages have a key
		name += ".fifo"
		attributes["FifoQueue"] = "true"
	}
	dlq := s.create(t, "dead-"+name, attributes)
	receives := 3
	if name != "formats" {
		receives = 100 // a killed node's messages are received again
	}
	attributes["RedrivePolicy"] = fmt.Sprintf(`{"deadLetterTargetArn":"arn:aws:sqs:%s:%s:dead-%s","maxReceiveCount":%d}`, motoserver.Region, motoserver.Account, name, receives)
	q := s.create(t, name, attributes)
	q.dlq = dlq
	return q
}

func (q *sqsQueue) source() string {
	return fmt.Sprintf("type: sqs, queue_url: %q, region: %s", q.url, motoserver.Region)
}

func (q *sqsQueue) env() []string { return q.environment }

func (q *sqsQueue) send(t *testing.T, messages ...message) {
	for chunk := range slices.Chunk(messages, 10) {
		var entries []types.SendMessageBatchRequestEntry
		for _, m := range chunk {
			q.sequence++
			entry := types.SendMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(q.sequence)), MessageBody: &m.body, MessageAttributes: map[string]types.MessageAttributeValue{}}
			for name, value := range m.headers {
				entry.MessageAttributes[name] = types.MessageAttributeValue{DataType: aws.String("String"), StringValue: &value}
			}
			if strings.HasSuffix(q.url, ".fifo") {
				entry.MessageGroupId = &m.key
				entry.MessageDeduplicationId = entry.Id
			}
			entries = append(entries, entry)
		}
		out, err := q.server.client.SendMessageBatch(t.Context(), &sqs.SendMessageBatchInput{QueueUrl: &q.url, Entries: entries})
		check(t, err)
		if len(out.Failed) > 0 {
			t.Fatal(aws.ToString(out.Failed[0].Message))
		}
	}
}

func (q *sqsQueue) deadLetters(t *testing.T) []string {
	out, err := q.server.client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &q.dlq.url, MaxNumberOfMessages: 10, VisibilityTimeout: 3600})
	check(t, err)
	for _, m := range out.Messages {
		q.dead = append(q.dead, aws.ToString(m.Body))
	}
	return q.dead
}
