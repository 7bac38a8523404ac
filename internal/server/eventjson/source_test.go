package eventjson

import (
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

func fromSource(transform *expr.Mapping, key, body string, headers map[string]string) (*sources.SourceEvent, error) {
	m := &source.Message{Body: []byte(body), Envelope: source.Envelope{Key: []byte(key), Headers: headers}}
	events, err := FromSource(&source.Config{Name: "in", Transform: transform}, m, 1<<20)
	if err != nil {
		return nil, err
	}
	return &events[0], nil
}

func mapping(t *testing.T, text string) *expr.Mapping {
	t.Helper()
	m, err := expr.CompileMapping(text)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestAPlatformSourceMarksOnlyEventsWithoutATenant(t *testing.T) {
	for body, want := range map[string]bool{`{"type":"a","data":1}`: true, `{"type":"a","tenant_id":"acme","data":1}`: false} {
		events, err := FromSource(&source.Config{Name: "in", Platform: true}, &source.Message{Body: []byte(body)}, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if got := events[0].Event.Platform; got != want {
			t.Errorf("%s: Platform is %v, want %v", body, got, want)
		}
	}
}

func TestSchemaRegistryFramingIsRemoved(t *testing.T) {
	for _, frame := range []string{"\x00\x00\x00\x00\x01", "\x00\x00\x01\x86\xa1", "\x00\x00\xfe\xff{"} {
		for _, transform := range []*expr.Mapping{nil, mapping(t, `body.merge({"type": json.decode(key)})`)} {
			ev, err := fromSource(transform, frame+`"order.paid"`, frame+`{"type":"order.paid","data":{"n":1}}`, nil)
			if err != nil {
				t.Fatalf("%q: %v", frame, err)
			}
			if ev.Event.Type != "order.paid" || string(ev.Event.Data) != `{"n":1}` {
				t.Errorf("%q: %+v", frame, ev.Event)
			}
		}
	}
	ev, err := fromSource(mapping(t, `{"type": "raw", "data": size(body)}`), "", "\x00\x00\x00\x00\x00123", nil)
	if err != nil {
		t.Fatal(err)
	}
	if string(ev.Event.Data) != "8" {
		t.Errorf("a binary body has %s bytes left", ev.Event.Data)
	}
}

// The Avro and Protobuf messages are the output of the serializers in confluent-kafka 2.16.2.
func TestRefusalsNameTheFormat(t *testing.T) {
	const schemaID = "\x01wO\xb7A\x992H\xc1\xb4\xb2\x92\xe31\x8bdY"
	for _, c := range []struct{ body, header, want string }{
		{"\x00\x00\x00\x00\x02\x0e\x08paid", "", "Avro with a schema registry's ID 2"},
		{"\x00\x00\x00\x00\x03\x00\x02\x08paid", "", "Avro"},
		{"\x00\x00\x00\x00\x04\x00\x08\x07\x10\x01", "", "Protobuf with a schema registry's ID 4"},
		{"\x00\x00\x00\x00\x05\x02\x0e\n\x04paid", "", "Protobuf"},
		{"\x0e\x08paid", schemaID, "Avro"},
		{"\x00\x02\x08paid", schemaID, "Avro,"},
		{"\x08\x07\x10\x01", schemaID + "\x00", "Protobuf,"},
		{"\n\x04paid", schemaID + "\x02\x0e", "Protobuf"},
		{"\x00\x00\x00\x00\x01{\"type\":", "", "malformed JSON"},
		{"\x00{\x00\"\x00a\x00\"", "", "text in UTF-16"},
	} {
		for _, transform := range []*expr.Mapping{nil, mapping(t, `body.event`)} {
			_, err := fromSource(transform, "", c.body, map[string]string{schemaHeader: c.header})
			if err == nil || !strings.Contains(err.Error(), "appears to be "+c.want) {
				t.Errorf("%q: %v", c.body, err)
			}
		}
	}
}

// The headers are the output of Kafka.binary in cloudevents 10.0.0 for JavaScript.
func TestCloudEventOfTheJavaScriptSDK(t *testing.T) {
	headers := map[string]string{"content-type": "text/plain", "ce_id": "1", "ce_time": "2020-12-27T12:02:14.828Z", "ce_type": "a",
		"ce_source": "/s", "ce_specversion": "1.0", "ce_datacontenttype": "text/plain"}
	for range 2 {
		ev, err := fromSource(nil, "", "hi", headers)
		if err != nil {
			t.Fatal(err)
		}
		if attributes, _ := ev.Event.CloudEvent(); attributes.DataContentType != "text/plain" || string(ev.Event.Content()) != `"hi"` {
			t.Errorf("%v: %s", headers, ev.Event.Data)
		}
		delete(headers, "content-type")
	}
}

func TestCloudEventOfDebezium(t *testing.T) {
	const start = `{"id":"name:shop;lsn:33227720;txId:578","source":"/debezium/postgresql/shop","specversion":"1.0","type":"io.debezium.postgresql.datachangeevent",`
	for members, want := range map[string]string{
		`"iodebeziumtxId":"578"`:                          "578",
		`"iodebeziumtxId":"578","iodebeziumtxid":null`:    "578",
		`"iodebeziumtxId":"578","iodebeziumtxid":"578:1"`: "578:1",
		`"iodebeziumtxid":"578:1","iodebeziumtxId":"578"`: "578:1",
	} {
		ev, err := fromSource(nil, "", start+members+`,"iodebeziumtxnNumber":null,"data":{}}`, nil)
		if err != nil {
			t.Fatalf("%s: %v", members, err)
		}
		if attributes, _ := ev.Event.CloudEvent(); attributes.Extensions["iodebeziumtxid"] != want {
			t.Errorf("%s: %s", members, ev.Event.Data)
		}
	}
	if _, err := fromSource(nil, "", start+`"tenantId":"acme"}`, nil); err == nil {
		t.Error("a misspelled tenantid was accepted")
	}
}

func TestATransformsFailureSaysIfTheBodyIsNotJSON(t *testing.T) {
	for body, malformed := range map[string]bool{`{"a":1,}`: true, "": true, "\ufeff{}": false} {
		_, err := fromSource(mapping(t, `body.event`), "", body, nil)
		if err == nil || strings.Contains(err.Error(), "not valid JSON") != malformed {
			t.Errorf("%q: %v", body, err)
		}
	}
}

func TestAListKeepsItsIDsWhenAnEventIsSkipped(t *testing.T) {
	ids := func(transform string) (out []string) {
		t.Helper()
		m := &source.Message{Body: []byte(`[1,2,3]`), Envelope: source.Envelope{Identity: "orders/0/7"}}
		events, err := FromSource(&source.Config{Name: "in", Transform: mapping(t, transform)}, m, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		for _, ev := range events {
			out = append(out, ev.Event.ID)
		}
		return out
	}
	all := ids(`body.map(n, {"type": "a", "data": n})`)
	if len(slices.Compact(slices.Sorted(slices.Values(all)))) != 3 {
		t.Fatalf("the IDs are %v", all)
	}
	for transform, want := range map[string][]string{
		`body.map(n, n == 2 ? null : {"type": "a", "data": n})`: {all[0], all[2]},
		`{"type": "a", "data": body}`:                           {all[0]},
		`[]`:                                                    nil,
	} {
		if got := ids(transform); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", transform, got, want)
		}
	}
}

func TestABadListNamesTheCause(t *testing.T) {
	for transform, want := range map[string]string{
		`lists.range(1001).map(n, {"type": "a", "data": n})`: "more than 1000 items",
		`[null, {"typ": "a"}]`:                               "index 1 of the list",
		`[[{"type": "a", "data": 1}]]`:                       "must be an object",
	} {
		if _, err := fromSource(mapping(t, transform), "", "{}", nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", transform, err)
		}
	}
}
