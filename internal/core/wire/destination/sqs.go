package destination

import (
	"crypto/md5" //nolint:gosec // SQS's integrity check
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

const (
	maxSQSMessage    = 1 << 20 // bytes of the body and the attributes
	maxSQSAttributes = 10

	queueURLForm = "the queue's URL, such as https://sqs.us-east-1.amazonaws.com/123456789012/orders"
)

var queueName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,80}(\.fifo)?$`)

func checkQueueURL(u *url.URL) error {
	path := segments(u)
	if len(path) < 2 {
		return wrongURL(queueURLForm)
	}
	if !queueName.MatchString(path[len(path)-1]) {
		return wrongURL(queueURLForm)
	}
	return nil
}

type sqsAttribute struct {
	DataType    string
	StringValue string
}

type sendMessageInput struct {
	QueueURL        string `json:"QueueUrl"`
	Body            string `json:"MessageBody"`
	GroupID         string `json:"MessageGroupId,omitempty"`
	DeduplicationID string `json:"MessageDeduplicationId,omitempty"`

	Attributes map[string]sqsAttribute `json:"MessageAttributes"`
}

func sendMessage(_ *surehook.Destination, u *url.URL, m *Message) (*Request, error) {
	input := sendMessageInput{
		QueueURL:   origin(u) + strings.TrimSuffix(u.EscapedPath(), "/"),
		Body:       string(m.Body),
		Attributes: map[string]sqsAttribute{},
	}
	if err := checkSQSText(input.Body); err != nil {
		return nil, err
	}
	size := len(m.Body)
	for _, f := range sqsAttributes(m) {
		attribute := sqsAttribute{DataType: "String", StringValue: f.Value}
		input.Attributes[f.Name] = attribute
		size += len(f.Name) + len(attribute.DataType) + len(f.Value)
	}
	if size > maxSQSMessage {
		return nil, tooLarge("SQS", size, maxSQSMessage)
	}
	if strings.HasSuffix(input.QueueURL, ".fifo") {
		input.GroupID = digest(m.EndpointID, m.Event.Tenant, m.Event.Owner)
		input.DeduplicationID = digest(m.EndpointID, m.Event.Tenant, m.Event.ID)
	}
	return jsonRequest(u, "1.0", "AmazonSQS.SendMessage", input)
}

func sqsAttributes(m *Message) []egress.Field {
	attributes := attributesOf(m.Header)
	if contentType := m.header("Content-Type"); contentType != "" {
		attributes = append(attributes, egress.Field{Name: "content-type", Value: contentType})
	}
	if len(attributes) > maxSQSAttributes {
		attributes = slices.DeleteFunc(attributes, func(f egress.Field) bool { return f.Name == "tracestate" })
	}
	return attributes[:min(len(attributes), maxSQSAttributes)]
}

// checkSQSText refuses a body that has characters outside those of XML 1.0.
func checkSQSText(body string) error {
	if body == "" {
		return rejected("the body is empty, which SQS does not accept; change the transform")
	}
	if !utf8.ValidString(body) {
		return rejected("the body is not UTF-8 text, which SQS requires; use charset=utf-8")
	}
	for _, r := range body {
		if !allowedInSQS(r) {
			return rejected("the body contains the character %U, which SQS does not accept; escape or remove it", r)
		}
	}
	return nil
}

func allowedInSQS(r rune) bool {
	switch r {
	case '\t', '\n', '\r':
		return true
	case 0xFFFE, 0xFFFF:
		return false
	}
	return r >= ' '
}

// digest returns 64 hexadecimal digits that differ for different lists of parts.
func digest(parts ...string) string {
	var text []byte
	for _, part := range parts {
		text = fmt.Appendf(text, "%d:%s", len(part), part)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// sendMessageFailure requires a message ID, and the right checksum if the response has one.
// Names must match exactly, because another API could respond with a messageId.
func sendMessageFailure(m *Message, res *egress.Result) *serviceError {
	if !gjson.ValidBytes(res.Body) {
		return &serviceError{}
	}
	if gjson.GetBytes(res.Body, "MessageId").Str == "" {
		return &serviceError{}
	}
	stored := gjson.GetBytes(res.Body, "MD5OfMessageBody").Str
	sent := md5.Sum(m.Body) //nolint:gosec // see the import
	if stored != "" && !strings.EqualFold(stored, hex.EncodeToString(sent[:])) {
		return &serviceError{code: checksumMismatch}
	}
	return nil
}

func queueARN(d *surehook.Destination, u *url.URL) string {
	path := segments(u)
	if len(path) < 2 {
		path = []string{"ACCOUNT", "QUEUE"}
	}
	return regionalARN("sqs", d.Region, path[len(path)-2], path[len(path)-1])
}
