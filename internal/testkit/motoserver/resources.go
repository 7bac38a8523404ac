package motoserver

import (
	"encoding/xml"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/encoding/httpbinding"
)

// Message is an SQS message or an S3 object.
type Message struct {
	Body       string
	Attributes map[string]string // message attributes or object metadata, with content-type

	GroupID         string // of a message in a FIFO queue
	DeduplicationID string // of a message in a FIFO queue
	Key             string // of an object
}

// Queue is an SQS queue.
type Queue struct {
	URL    string
	arn    string
	client *sqs.Client
}

// NewQueue creates a standard queue.
func (s *Server) NewQueue(t *testing.T) *Queue {
	t.Helper()
	return s.NewQueueWith(t, nil)
}

// NewQueueWith creates a queue with attributes, such as FifoQueue.
func (s *Server) NewQueueWith(t *testing.T, attributes map[string]string) *Queue {
	t.Helper()
	name := NewName()
	if attributes["FifoQueue"] == "true" {
		name += ".fifo"
	}
	client := sqs.NewFromConfig(s.Config())
	_, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes})
	check(t, err)
	return &Queue{URL: s.URL() + "/" + Account + "/" + name, arn: "arn:aws:sqs:" + Region + ":" + Account + ":" + name, client: client}
}

// Drain removes and returns the messages that are in the queue now.
func (q *Queue) Drain(t *testing.T) []Message {
	t.Helper()
	var messages []Message
	for {
		out, err := q.client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
			QueueUrl:                    &q.URL,
			MaxNumberOfMessages:         10,
			VisibilityTimeout:           3600,
			MessageAttributeNames:       []string{"All"},
			MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll},
		})
		check(t, err)
		if len(out.Messages) == 0 {
			return messages
		}
		var received []types.DeleteMessageBatchRequestEntry
		for _, m := range out.Messages {
			messages = append(messages, fromSQS(m))
			received = append(received, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
		}
		_, err = q.client.DeleteMessageBatch(t.Context(), &sqs.DeleteMessageBatchInput{QueueUrl: &q.URL, Entries: received})
		check(t, err)
	}
}

func fromSQS(m types.Message) Message {
	attributes := map[string]string{}
	for name, value := range m.MessageAttributes {
		attributes[name] = aws.ToString(value.StringValue)
	}
	return Message{
		Body:            aws.ToString(m.Body),
		Attributes:      attributes,
		GroupID:         m.Attributes["MessageGroupId"],
		DeduplicationID: m.Attributes["MessageDeduplicationId"],
	}
}

// Bus is an EventBridge bus that forwards all events to a queue.
type Bus struct {
	Name   string
	ARN    string
	Target *Queue
	server *Server
}

// NewBus creates a bus with its rule and its target.
func (s *Server) NewBus(t *testing.T) *Bus {
	t.Helper()
	name := NewName()
	target := s.NewQueue(t)
	s.callEventBridge(t, "CreateEventBus", map[string]any{"Name": name})
	s.callEventBridge(t, "PutRule", map[string]any{"EventBusName": name, "Name": name, "EventPattern": `{"source":[{"prefix":""}]}`})
	s.callEventBridge(t, "PutTargets", map[string]any{"EventBusName": name, "Rule": name, "Targets": []map[string]string{{"Id": "queue", "Arn": target.arn}}})
	return &Bus{Name: name, ARN: "arn:aws:events:" + Region + ":" + Account + ":event-bus/" + name, Target: target, server: s}
}

// Put sends an event to the bus.
func (b *Bus) Put(t *testing.T, source, detailType, detail string) {
	t.Helper()
	entry := map[string]string{"EventBusName": b.Name, "Source": source, "DetailType": detailType, "Detail": detail}
	b.server.callEventBridge(t, "PutEvents", map[string]any{"Entries": []map[string]string{entry}})
}

// Topic is an SNS topic that delivers to a queue, without raw message delivery.
type Topic struct {
	Name   string
	Target *Queue
	arn    string
	server *Server
}

// NewTopic creates a topic with its subscription.
func (s *Server) NewTopic(t *testing.T) *Topic {
	t.Helper()
	name := NewName()
	topic := &Topic{Name: name, Target: s.NewQueue(t), arn: "arn:aws:sns:" + Region + ":" + Account + ":" + name, server: s}
	topic.call(t, url.Values{"Action": {"CreateTopic"}, "Name": {name}})
	topic.call(t, url.Values{"Action": {"Subscribe"}, "TopicArn": {topic.arn}, "Protocol": {"sqs"}, "Endpoint": {topic.Target.arn}})
	return topic
}

// Publish sends a message with string attributes.
func (p *Topic) Publish(t *testing.T, message string, attributes map[string]string) {
	t.Helper()
	form := url.Values{"Action": {"Publish"}, "TopicArn": {p.arn}, "Message": {message}}
	entries := 0
	for name, value := range attributes {
		entries++
		prefix := "MessageAttributes.entry." + strconv.Itoa(entries)
		form.Set(prefix+".Name", name)
		form.Set(prefix+".Value.DataType", "String")
		form.Set(prefix+".Value.StringValue", value)
	}
	p.call(t, form)
}

func (p *Topic) call(t *testing.T, form url.Values) {
	t.Helper()
	form.Set("Version", "2010-03-31")
	p.server.send(t, "sns", http.MethodPost, "/", http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, form.Encode())
}

// Bucket is an S3 bucket.
type Bucket struct {
	URL    string // in path style
	path   string
	server *Server
}

// NewBucket creates a bucket.
func (s *Server) NewBucket(t *testing.T) *Bucket {
	t.Helper()
	path := "/" + NewName()
	s.send(t, "s3", http.MethodPut, path, http.Header{}, "")
	return &Bucket{URL: s.URL() + path, path: path, server: s}
}

// Keys lists the bucket's keys in order.
func (b *Bucket) Keys(t *testing.T) []string {
	t.Helper()
	var keys []string
	query := url.Values{"list-type": {"2"}}
	for {
		var page struct {
			Keys []string `xml:"Contents>Key"`
			Next string   `xml:"NextContinuationToken"`
		}
		_, body := b.server.send(t, "s3", http.MethodGet, b.path+"?"+query.Encode(), http.Header{}, "")
		check(t, xml.Unmarshal(body, &page))
		keys = append(keys, page.Keys...)
		if page.Next == "" {
			return keys
		}
		query.Set("continuation-token", page.Next)
	}
}

// Objects returns the bucket's objects in the order of their keys.
func (b *Bucket) Objects(t *testing.T) []Message {
	t.Helper()
	var objects []Message
	for _, key := range b.Keys(t) {
		header, body := b.server.send(t, "s3", http.MethodGet, httpbinding.EscapePath(b.path+"/"+key, false), http.Header{}, "")
		attributes := map[string]string{"content-type": header.Get("Content-Type")}
		for name := range header {
			if attribute, found := strings.CutPrefix(strings.ToLower(name), "x-amz-meta-"); found {
				attributes[attribute] = header.Get(name)
			}
		}
		objects = append(objects, Message{Body: string(body), Attributes: attributes, Key: key})
	}
	return objects
}
