// Package source describes where events come from besides the API: broker
// subscriptions, outbox tables and inbound webhooks. It reads their configuration and tracks
// their status. Packages broker and inbound in internal/server receive the messages.
package source

import (
	"crypto/tls"

	"github.com/surehook/surehook/internal/core/event/expr"
)

// The types of sources.
const (
	TypeWebhook  = "webhook"
	TypeKafka    = "kafka"
	TypeRabbitMQ = "rabbitmq"
	TypeSQS      = "sqs"
	TypeOutbox   = "outbox"
)

// Config is one entry of the sources file. Exactly one of the last five fields is set.
type Config struct {
	Name      string
	Type      string
	Tenant    string        // of every event; empty: each message names its own
	Platform  bool          // events without a tenant are platform events, as those of a webhook always are
	Transform *expr.Mapping // nil: a broker's messages are events already, and a provider's rules apply to a webhook

	ForwardHeaders HeaderPatterns // webhooks only

	Webhook  *Webhook
	Kafka    *Kafka
	RabbitMQ *RabbitMQ
	SQS      *SQS
	Outbox   *OutboxTable
}

// Secret is a value from a variable or a file. It prints as a placeholder.
type Secret string

// String hides the secret from formatted output.
func (Secret) String() string { return "[hidden]" }

// Where a Kafka source that has no position starts.
const (
	StartEarliest = "earliest"
	StartLatest   = "latest"
)

// Kafka is a consumer group's subscription to a topic.
type Kafka struct {
	Brokers         []string
	Topic           string
	Group           string
	Start           string      // StartEarliest, StartLatest or empty; it applies only where no position is stored
	DeadLetterTopic string      // empty: bad messages are only listed
	TLS             *tls.Config // nil: plain text
	SASL            *SASL
}

// SASL is a Kafka login.
type SASL struct {
	Mechanism string // plain, scram-sha-256 or scram-sha-512
	Username  string
	Password  Secret
}

// RabbitMQ is a consumer of a queue.
type RabbitMQ struct {
	URL   Secret // amqp:// or amqps://, with the login and the virtual host
	Queue string
	TLS   *tls.Config // for amqps; nil: the system's roots
}

// SQS is a consumer of a queue. Credentials come from the AWS SDK's default chain.
type SQS struct {
	QueueURL string
	Region   string
}
