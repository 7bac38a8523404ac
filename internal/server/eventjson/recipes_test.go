package eventjson

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/motoserver"
)

const recipeData = `{"order":9007199254740993}`

// recipe loads the manual's sources file for a source, after replacing pairs of texts in it.
func recipe(t *testing.T, name string, replacements ...string) *source.Config {
	t.Helper()
	manual, err := os.ReadFile("../../../docs/sources.md")
	if err != nil {
		t.Fatal(err)
	}
	text := regexp.MustCompile("sources:\n  - name: " + name + "\n[^`]*").Find(manual)
	path := filepath.Join(t.TempDir(), "sources.yaml")
	if err := os.WriteFile(path, []byte(strings.NewReplacer(replacements...).Replace(string(text))), 0o600); err != nil {
		t.Fatal(err)
	}
	sources, err := source.Load(path, func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	return &sources[0]
}

func validEvent(t *testing.T, c *source.Config, m *source.Message) sources.SourceEvent {
	t.Helper()
	events, err := FromSource(c, m, 1<<20)
	if err != nil {
		t.Fatalf("%s: %v", m.Body, err)
	}
	checked := events[0].Event
	if err := accept.Event(&checked, accept.Bounds{Bytes: 1 << 20}, time.Now(), nil); err != nil {
		t.Errorf("%s: %v", m.Body, err)
	}
	return events[0]
}

// recipeEvent returns a message's event, which must be valid, and have recipeData and a stable ID.
func recipeEvent(t *testing.T, c *source.Config, m *source.Message) surehook.Event {
	t.Helper()
	out := validEvent(t, c, m)
	ev := out.Event
	if out.RandomID || strings.ReplaceAll(string(ev.Data), " ", "") != recipeData {
		t.Errorf("%s became %s with %s", m.Body, ev.ID, ev.Data)
	}
	return ev
}

func TestAWSRecipes(t *testing.T) {
	moto := motoserver.Start(t)
	expect := func(name string, q *motoserver.Queue, wantType string) {
		t.Helper()
		messages := q.Drain(t)
		if len(messages) != 1 {
			t.Fatalf("%s delivered %d messages", name, len(messages))
		}
		ev := recipeEvent(t, recipe(t, name), &source.Message{Body: []byte(messages[0].Body)})
		if ev.Type != wantType || ev.OccurredAt.IsZero() {
			t.Errorf("%s became %s at %v", messages[0].Body, ev.Type, ev.OccurredAt)
		}
	}
	topic := moto.NewTopic(t)
	topic.Publish(t, recipeData, map[string]string{"type": "order.paid"})
	expect("sns", topic.Target, "order.paid")
	topic.Publish(t, recipeData, nil)
	expect("sns", topic.Target, topic.Name)
	bus := moto.NewBus(t)
	bus.Put(t, "com.shop", "Order State-change Notification", recipeData)
	expect("eventbridge", bus.Target, "com.shop.Order_State-change_Notification")
}

func TestDebeziumOutboxRecipe(t *testing.T) {
	const id = "406c07f3-26f0-4eea-a50c-109940064b8f"
	envelope := source.Envelope{Key: []byte("42"), Headers: map[string]string{"id": id, "eventType": "OrderCreated"}}
	for body, replacements := range map[string][]string{
		`{"schema":{"type":"string","optional":true,"name":"io.debezium.data.Json","version":1},"payload":` + strconv.Quote(recipeData) + `}`: nil,
		`{"schema":{"type":"struct","fields":[{"type":"int64","optional":true,"field":"order"}]},"payload":` + recipeData + `}`:               {"json.decode", ""},
		strconv.Quote(recipeData): {"body.payload", "body"},
		recipeData:                {"body.payload", "body", "json.decode", ""},
	} {
		ev := recipeEvent(t, recipe(t, "outbox", replacements...), &source.Message{Envelope: envelope, Body: []byte(body)})
		if ev.ID != id || ev.Type != "OrderCreated" || ev.Owner != "42" {
			t.Errorf("%s became %+v", body, ev)
		}
	}
	for _, replacements := range [][]string{nil, {"json.decode", ""}} {
		empty := &source.Message{Envelope: envelope, Body: []byte(`{"schema":{"type":"string","optional":true},"payload":null}`)}
		if ev := validEvent(t, recipe(t, "outbox", replacements...), empty).Event; string(ev.Data) != "null" {
			t.Errorf("a row without a payload became %+v", ev)
		}
	}
	if ev, err := FromSource(recipe(t, "outbox"), &source.Message{Envelope: envelope}, 1); ev != nil || err != nil {
		t.Errorf("a tombstone became %+v, %v", ev, err)
	}
}

func TestDebeziumRowsOfOneStatementAreSeparateEvents(t *testing.T) {
	const record = `{"id":"name:shop;file:binlog.000003;pos:484","source":"/debezium/mysql/shop","specversion":"1.0","type":"io.debezium.mysql.datachangeevent",` +
		`"time":%q,"iodebeziumop":"u","iodebeziumtable":"orders","iodebeziumrow":"%d","data":%s}`
	ids := map[string]bool{}
	for row := range 3 {
		body := fmt.Appendf(nil, record, time.Now().Format(time.RFC3339), row, recipeData)
		ev := recipeEvent(t, recipe(t, "rows"), &source.Message{Envelope: source.Envelope{Identity: strconv.Itoa(row)}, Body: body})
		if ev.Type != "orders.u" || ids[ev.ID] {
			t.Errorf("row %d became %+v", row, ev)
		}
		ids[ev.ID] = true
	}
}

func TestAnSNSEnvelopeWithoutATransformPointsToTheRecipe(t *testing.T) {
	_, err := fromSource(nil, "", `{"Type":"Notification","MessageId":"1","TopicArn":"arn:aws:sns:us-east-1:1:a","Message":"{}"}`, nil)
	if err == nil || !strings.Contains(err.Error(), "Recipes") {
		t.Errorf("got %v", err)
	}
}

func TestAnSNSSubscriptionConfirmationIsNamed(t *testing.T) {
	_, err := fromSource(nil, "", `{"Type":"SubscriptionConfirmation","TopicArn":"arn:aws:sns:us-east-1:1:a","Token":"t"}`, nil)
	if err == nil || !strings.Contains(err.Error(), "SNS subscription confirmation") {
		t.Errorf("got %v, want a refusal that names SNS", err)
	}
}
