package expr

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
)

const order = ` {"total":150,"price":9.5,"order":"A<1>","id":9007199254740993,"max":18446744073709551615,"huge":123456789012345678901234567890,
"note":null,"private":"hunter2","items":[{"sku":"a","n":1.10},{"sku":"b"}],"tags":{"z":1,"a":2,"z":3}} `

func event(data string) *surehook.Event {
	return &surehook.Event{ID: "evt_1", Type: "order.paid", Tenant: "acme", Subjects: []string{"eu"}, OccurredAt: time.UnixMilli(1500), CreatedAt: time.Now(), Data: []byte(data)}
}

func try(t testing.TB, kind Kind, source, data string) Result {
	t.Helper()
	result, err := NewEvaluator().Try(t.Context(), kind, &surehook.Endpoint{Filter: source, Transform: source}, event(data))
	if err != nil {
		t.Fatalf("%.80s: %v", source, err)
	}
	return result
}

func TestFilterVerdicts(t *testing.T) {
	for source, want := range map[string]bool{
		`event.data.total > 100`:                                        true,
		`event.data.total > 150.5`:                                      false,
		`event.data.total == 150.0 && event.data.price < 10`:            true,
		`event.data.price * 2 == 19 && event.data.total * 0.5 == 75.0`:  true,
		`event.data.id == 9007199254740993`:                             true,
		`event.data.id == 9007199254740992`:                             false,
		`event.data.max > event.data.id && 5 < event.data.huge`:         true,
		`event.data.huge == event.data.huge && event.data.huge != 1`:    true,
		`event.id == "evt_1" && event.tenant_id == "acme"`:              true,
		`"eu" in event.subjects && event.type.matches("^order\\.")`:     true,
		`event.timestamp > timestamp(1)`:                                true,
		`event.timestamp.getHours("+02:00") == 2`:                       true,
		`event.data.items.exists(i, i.sku == "b")`:                      true,
		`event.data.items.all(i, i.n > 0)`:                              false,
		`event.data.tags == {"a": 2, "z": 3} && "a" in event.data.tags`: true,
		`event.data.note == null && has(event.data.note)`:               true,
		`type(event.data.items) == list && size(event.data.tags) == 2`:  true,
		`event.data.absent > 1`:                                         false,
		`event.data.absent != 1`:                                        false,
		`event.data.note.text == "x"`:                                   false,
		`event.data.absent > 1 || event.data.total > 1`:                 true,
		`!has(event.data.absent) && event.data.?absent.orValue(1) == 1`: true,
	} {
		if got := try(t, Filter, source, order); got.Matched != want || got.Failure != nil {
			t.Errorf("%s = %+v, want %v", source, got, want)
		}
	}
}

func TestFailuresNameTheCauseWithoutEventData(t *testing.T) {
	for kind, cases := range map[Kind]map[string]string{Filter: {
		`event.data.private > 1`:                          "line 1, column 20: cannot apply > to string and int",
		`event.data.note > 1 || event.data.private > 1`:   "cannot apply > to string and int",
		`event.data.absent || event.data.private`:         "true or false",
		`event.data.absent || event.data.items[5] == 1`:   "index is out of range",
		`event.data.private`:                              "true or false, not string",
		`event.data.total / 0 == 1`:                       "division by zero",
		`event.data.items[5] == 1`:                        "index is out of range",
		`event.data.private.all(x, true)`:                 "wrong type",
		`event.data.items.sku == "a"`:                     "a list has no fields",
		`timestamp(event.data.private) > event.timestamp`: "timestamp(string) has an invalid argument",
	}, Transform: {
		"{\n'a': event.data.absent}":     `line 2, column 16: the field "absent" is missing`,
		`event.data[event.data.private]`: "is missing",
		`"Paid: " + event.data.total`:    "cannot apply + to string and int",
		`event.data.huge + 1`:            "beyond 64 bits",
		`1.0 / 0.0`:                      "infinity",
		`{1: 2}`:                         "must be strings",
		`type(1)`:                        "cannot represent",
		`"x"` + strings.Repeat(`.replace("x", "xxxxxxxxxx")`, 5): "output is larger",
	}} {
		for source, want := range cases {
			if got := fmt.Sprint(try(t, kind, source, order).Failure); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
				t.Errorf("%s: got %q, want %q", source, got, want)
			}
		}
	}
}

func TestTransformBodiesAreExactAndRepeatable(t *testing.T) {
	for source, want := range map[string]string{
		`{"text": "Paid: " + event.data.order}`:                                     `{"text":"Paid: A<1>"}`,
		`[event.data.id, event.data.max, event.data.huge]`:                          `[9007199254740993,18446744073709551615,123456789012345678901234567890]`,
		`[string(event.data.huge), string(1234567.5)]`:                              `["123456789012345678901234567890","1234567.5"]`,
		`event.data.items[0]`:                                                       `{"sku":"a","n":1.10}`,
		`event.data.tags.map(k, k)`:                                                 `["z","a"]`,
		`{"c": 1, "a": 2, "b": 3}.map(k, k).join("")`:                               `"abc"`,
		`{"t": event.timestamp, ?"x": event.data.?absent, "b": [], "a": {}}`:        `{"a":{},"b":[],"t":"1970-01-01T00:00:01.5Z"}`,
		`event.data.items.map(i, i.sku) + event.subjects`:                           `["a","b","eu"]`,
		`"%s: %.2f, %.2f".format([event.type, event.data.price, event.data.total])`: `"order.paid: 9.50, 150.00"`,
		`cel.bind(d, event.data, json.encode({"id": d.id}))`:                        `"{\"id\":9007199254740993}"`,
		`[base64.encode(b"a"), event.data.?absent, true]`:                           `["YQ==",null,true]`,
	} {
		for range 10 {
			if got := try(t, Transform, source, order); string(got.Body) != want {
				t.Errorf("%s = %s (%v), want %s", source, got.Body, got.Failure, want)
				break
			}
		}
	}
}

func TestWideObjectsKeepEveryField(t *testing.T) {
	for _, n := range []int{maxLinearSearch - 1, maxLinearSearch, 200} {
		data := []byte(`{"0":"replaced"`)
		for i := n - 1; i >= 0; i-- {
			data = fmt.Appendf(data, `,"%d":%d`, i, i)
		}
		if got := try(t, Transform, `event.data.filter(k, event.data[k] == int(k)).size()`, string(data)+"}"); string(got.Body) != strconv.Itoa(n) {
			t.Errorf("found %s of %d fields: %v", got.Body, n, got.Failure)
		}
	}
}

func TestInvalidExpressionsAreRejected(t *testing.T) {
	for source, want := range map[string]string{
		"true &&\n  event.data.total >":     "line 2, column 21: Syntax error: the expression is incomplete",
		`data.total > 1`:                    "line 1, column 1: undeclared reference to 'data'",
		`event.tenant == "a"`:               `event has no field "tenant"`,
		`event.type > 1`:                    "line 1, column 12: cannot apply > to (string, int)",
		`event.data.n = 1`:                  "use == to compare",
		`slack`:                             "write slack(event)",
		`event.type`:                        "true or false",
		`event.type.matches("(")`:           "line 1, column 19: error parsing regexp",
		`event.type.matches(event.id)`:      "string literal",
		`event.type.matches("(abc){1000}")`: "too complex",
		`google.protobuf.Struct{} == {}`:    "not supported",
		"'\x00' == ''":                      "U+0000",
		strings.Repeat("(", 99) + "true":    "recursion",
		strings.Repeat(" ", MaxBytes+1):     "at most 4096 bytes",
	} {
		if _, err := compile(Filter, source); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.40s: got %v, want %q", source, err, want)
		}
	}
}

func FuzzExpression(f *testing.F) {
	f.Add(`{"a": event.data.items.map(i, i.?n), "b": event}`, order)
	f.Add(`slack(event)`, `"\ud800"`)
	f.Fuzz(func(t *testing.T, source, data string) {
		if _, err := compile(Transform, source); err != nil || !json.Valid([]byte(data)) {
			return
		}
		first, second := try(t, Transform, source, data), try(t, Transform, source, data)
		if string(first.Body) != string(second.Body) || (first.Failure == nil) != json.Valid(first.Body) {
			t.Errorf("got %+v, then %+v", first, second)
		}
	})
}
