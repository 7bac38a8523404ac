package destination_test

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire/destination"
)

const (
	queueURL  = "https://sqs.us-east-1.amazonaws.com/123456789012/orders"
	bucketURL = "https://events.s3.us-east-1.amazonaws.com"
	busURL    = "https://events.us-east-1.amazonaws.com/"
)

var (
	sqs = &surehook.Destination{Type: surehook.DestinationSQS, Region: "us-east-1"}
	s3  = &surehook.Destination{Type: surehook.DestinationS3, Region: "us-east-1"}
	bus = &surehook.Destination{Type: surehook.DestinationEventBridge, Region: "us-east-1", EventBus: "orders"}

	occurredAt = time.Now()
)

func message(body string) *destination.Message {
	return &destination.Message{
		EndpointID: "whk_1",
		Event:      &surehook.Event{ID: "evt_1", Type: "order.paid", Tenant: "acme", OccurredAt: occurredAt},
		Header: []egress.Field{
			{Name: "webhook-id", Value: "evt_1"},
			{Name: "webhook-signature", Value: "v1,c2ln"},
			{Name: "Surehook-Tenant", Value: "acme"},
			{Name: "svix-id", Value: "evt_1"},
			{Name: "Content-Type", Value: "application/json"},
			{Name: "User-Agent", Value: "Surehook"},
		},
		Body: []byte(body),
	}
}

func request(t *testing.T, d *surehook.Destination, endpointURL string, m *destination.Message) *destination.Request {
	t.Helper()
	req, err := destination.NewRequest(d, endpointURL, m)
	if err != nil {
		t.Fatal(err)
	}
	return req
}

type sqsMessage struct {
	MessageBody       string
	GroupID           string `json:"MessageGroupId"`
	DeduplicationID   string `json:"MessageDeduplicationId"`
	MessageAttributes map[string]struct{ DataType, StringValue string }
}

func decode[T any](t *testing.T, req *destination.Request) (out T) {
	t.Helper()
	if err := json.Unmarshal(req.Body, &out); err != nil {
		t.Fatal(err)
	}
	return out
}

// name draws from few pieces, so that names often differ only in where a separator is.
func name(random *rand.Rand, pieces ...string) string {
	var b strings.Builder
	for range random.IntN(4) {
		b.WriteString(pieces[random.IntN(len(pieces))])
	}
	return b.String()[:min(b.Len(), 200)]
}

func tenant(random *rand.Rand) string {
	return name(random, "a", "/", ".", "!", "2F", "%", ":", "1:", "?", "#", "platform", strings.Repeat("/", 70), strings.Repeat("a", 199))
}

func eventID(random *rand.Rand) string {
	return "e" + name(random, "a", ":", "-", "3A", strings.Repeat(":", 66), strings.Repeat("a", 99))
}

// distinct fails if two different inputs give the same output, or one input gives two.
type distinct struct{ inputs, outputs map[string]string }

func newDistinct() distinct { return distinct{map[string]string{}, map[string]string{}} }

func (d distinct) add(t *testing.T, output string, input ...string) {
	t.Helper()
	key := fmt.Sprintf("%q", input)
	if other, seen := d.inputs[output]; seen && other != key {
		t.Fatalf("%s and %s both give %s", other, key, output)
	}
	if other, seen := d.outputs[key]; seen && other != output {
		t.Fatalf("%s gives %s and %s", key, other, output)
	}
	d.inputs[output] = key
	d.outputs[key] = output
}

func TestFIFOIdentifiersAreValidAndDistinct(t *testing.T) {
	valid := regexp.MustCompile(`^[!-~]{1,128}$`)
	random := rand.New(rand.NewPCG(1, 2))
	groups, deduplications := newDistinct(), newDistinct()
	for range 5000 {
		m := message(`{}`)
		m.EndpointID = "whk_" + name(random, "a", "1:")
		m.Event.Tenant = tenant(random)
		m.Event.Owner = name(random, "a", " ", "é", "1:", strings.Repeat("x", 150))
		m.Event.ID = eventID(random)
		sent := decode[sqsMessage](t, request(t, sqs, queueURL+".fifo/", m))
		if !valid.MatchString(sent.GroupID) || !valid.MatchString(sent.DeduplicationID) {
			t.Fatalf("%+v", sent)
		}
		groups.add(t, sent.GroupID, m.EndpointID, m.Event.Tenant, m.Event.Owner)
		deduplications.add(t, sent.DeduplicationID, m.EndpointID, m.Event.Tenant, m.Event.ID)
	}
	if sent := decode[sqsMessage](t, request(t, sqs, queueURL, message(`{}`))); sent.GroupID+sent.DeduplicationID != "" {
		t.Errorf("a standard queue got %+v", sent)
	}
}

func TestObjectKeysAreValidAndDistinct(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	prefix := "/" + strings.Repeat("p", 250) + "/a%20b+c%3Ad%25"
	keys := newDistinct()
	for range 5000 {
		m := message(`{}`)
		m.Event.Tenant = tenant(random)
		m.Event.ID = eventID(random)
		req := request(t, s3, bucketURL+prefix, m)
		u, err := url.Parse(req.URL)
		if err != nil {
			t.Fatal(err)
		}
		parts := strings.Split(u.Path[1:], "/")
		if len(parts) != 5 || parts[1] != "a b+c:d%" || len(u.Path) > 1024 || len(req.URL) > egress.MaxURL {
			t.Fatalf("tenant %q: %s", m.Event.Tenant, req.URL)
		}
		if slices.ContainsFunc(parts, func(part string) bool { return part[0] == '.' || len(part) > 255 }) {
			t.Fatalf("tenant %q: %s", m.Event.Tenant, req.URL)
		}
		keys.add(t, u.Path, m.Event.Tenant, m.Event.ID)
	}
}

func TestAnObjectHasItsMetadataAndChecksum(t *testing.T) {
	m := message(`<a/>`)
	m.Header[4].Value = "application/xml"
	m.Header = append(m.Header, egress.Field{Name: "X-Amz-Storage-Class", Value: "GLACIER_IR"})
	req := request(t, s3, bucketURL+"/in/", m)
	sum := md5.Sum(m.Body)
	want := []egress.Field{
		{Name: "Content-Type", Value: "application/xml"},
		{Name: "x-amz-meta-webhook-id", Value: "evt_1"},
		{Name: "x-amz-meta-webhook-signature", Value: "v1,c2ln"},
		{Name: "x-amz-meta-surehook-tenant", Value: "acme"},
		{Name: "X-Amz-Storage-Class", Value: "GLACIER_IR"},
		{Name: "Content-MD5", Value: base64.StdEncoding.EncodeToString(sum[:])},
	}
	if !slices.Equal(req.Header, want) {
		t.Errorf("got %v", req.Header)
	}
	if want := bucketURL + "/in/acme/" + occurredAt.UTC().Format(time.DateOnly) + "/evt_1.xml"; req.URL != want {
		t.Errorf("got %s, want %s", req.URL, want)
	}
}

func codeOf(err error) surehook.Code {
	if rejection, ok := errors.AsType[*destination.Rejection](err); ok {
		return rejection.Code
	}
	return surehook.OK
}

func TestSQSGetsExactlyTheBodiesThatItAccepts(t *testing.T) {
	for _, r := range []rune{0, 8, 9, 10, 11, 13, 0x1F, ' ', '<', 0x7F, 0x2028, 0xD7FF, 0xE000, 0xFFFD, 0xFFFE, 0xFFFF, 0x10000, 0x10FFFF} {
		accepted := !slices.Contains([]rune{0, 8, 11, 0x1F, 0xFFFE, 0xFFFF}, r)
		body := "a" + string(r)
		req, err := destination.NewRequest(sqs, queueURL, message(body))
		if (codeOf(err) != surehook.MessageRejected) != accepted {
			t.Fatalf("%U: %v", r, err)
		}
		if accepted && decode[sqsMessage](t, req).MessageBody != body {
			t.Errorf("%U was changed: %s", r, req.Body)
		}
	}
	for _, body := range []string{"", "caf\xe9", "\xed\xa0\x80"} {
		if _, err := destination.NewRequest(sqs, queueURL, message(body)); codeOf(err) != surehook.MessageRejected {
			t.Errorf("%q: %v", body, err)
		}
	}
}

func TestTheSizeOfAnSQSMessageIncludesItsAttributes(t *testing.T) {
	room := 1 << 20
	for key, attribute := range decode[sqsMessage](t, request(t, sqs, queueURL, message("a"))).MessageAttributes {
		room -= len(key) + len(attribute.DataType) + len(attribute.StringValue)
	}
	request(t, sqs, queueURL, message(strings.Repeat(`"`, room)))
	if _, err := destination.NewRequest(sqs, queueURL, message(strings.Repeat("a", room+1))); codeOf(err) != surehook.PayloadTooLarge {
		t.Error(err)
	}
}

func TestAnSQSMessageHasAtMostTenAttributes(t *testing.T) {
	m := message("a")
	for i := range 12 {
		m.Header = append(m.Header, egress.Field{Name: fmt.Sprint("Surehook-", i), Value: "x"})
	}
	attributes := decode[sqsMessage](t, request(t, sqs, queueURL, m)).MessageAttributes
	if len(attributes) != 10 || attributes["webhook-signature"].StringValue != "v1,c2ln" {
		t.Errorf("%v", attributes)
	}
}

func TestAnSQSMessageHasTracestateOnlyIfThereIsRoom(t *testing.T) {
	for extra, want := range map[int]string{5: "a=1", 6: ""} {
		m := message("a")
		m.Header = append(m.Header, egress.Field{Name: "tracestate", Value: "a=1"})
		for i := range extra {
			m.Header = append(m.Header, egress.Field{Name: fmt.Sprint("Surehook-", i), Value: "x"})
		}
		attributes := decode[sqsMessage](t, request(t, sqs, queueURL, m)).MessageAttributes
		if attributes["tracestate"].StringValue != want || attributes["content-type"].StringValue == "" {
			t.Errorf("with %d more headers: %v", extra, attributes)
		}
	}
}

func TestEventBridgeGetsOnlyObjectsWithinItsLimits(t *testing.T) {
	for body, want := range map[string]surehook.Code{
		`{"a":1}`: surehook.OK,
		`[{}]`:    surehook.MessageRejected,
		`"{}"`:    surehook.MessageRejected,
		`{a}`:     surehook.MessageRejected,
		``:        surehook.MessageRejected,
		`{"a":"` + strings.Repeat("x", 1<<20-20) + `"}`: surehook.PayloadTooLarge,
	} {
		if _, err := destination.NewRequest(bus, busURL, message(body)); codeOf(err) != want {
			t.Errorf("%.20s: %v", body, err)
		}
	}
	m := message(`{}`)
	m.Event.Type = strings.Repeat("t", 200)
	sent := decode[struct {
		Entries []struct {
			EventBusName, Source, DetailType string
			Resources                        []string
		}
	}](t, request(t, bus, busURL, m)).Entries[0]
	if sent.EventBusName != "orders" || sent.Source != "surehook" || len(sent.DetailType) != 128 {
		t.Errorf("%+v", sent)
	}
	if !slices.Equal(sent.Resources, []string{"webhook-id=evt_1", "surehook-tenant=acme"}) {
		t.Errorf("%v", sent.Resources)
	}
}
