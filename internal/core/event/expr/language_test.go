package expr

import (
	"fmt"
	"strings"
	"testing"
)

const mixed = `{"n":null,"zero":0,"no":false,"empty":"","s":"héllo","amt":9.5,"int":7,"id":9007199254740993,
"l":[3,1.5,2,3],"holes":[1,null],"o":{"z":1,"secret":"hunter2","a":{"b":1.10}},"items":[{"k":2,"v":"a"},{"k":1,"v":"b"},{"k":2,"v":"c"}]}`

func TestAFilterThatNeedsANullFieldDoesNotMatch(t *testing.T) {
	for field, sources := range map[string][]string{"n": {
		`event.data.n > 1`, `1 < event.data.n`, `!(event.data.n > 1)`, `event.data["n"] + 1 == 2`, `-event.data.n < 0`,
		`has(event.data.n) && event.data.n.contains("a")`, `event.data.s.startsWith(event.data.n)`, `event.data.n.matches("a")`,
		`event.data.n`, `!event.data.n`, `event.data.n && true`, `false || event.data.n`, `event.data.n ? true : true`,
		`event.data.n.exists(x, true)`, `event.data.n.all(k, v, true)`, `size(event.data.n.map(x, x)) == 0`, `"a" in event.data.n`,
		`size(event.data.n) == 0`, `int(event.data.n) == 0`, `timestamp(event.data.n) < event.timestamp`, `event.data.n.getHours() == 0`,
		`event.data.l[event.data.n] == 1`, `event.data.o[event.data.n] == 1`, `event.data.?n.orValue(2) > 1`,
		`event.data.n > 1 || event.data.absent > 1`, `math.round(event.data.n) == 1`, `[event.data.n].join("") == ""`,
		`event.data.n.lowerAscii() == ""`, `event.data.n.hasAny([1])`, `event.data.n.flatten() == []`, `event.data.n.first().hasValue()`,
	}, "holes": {`math.greatest(event.data.holes) > 0`, `event.data.holes.sort() == []`,
		`event.data.holes[event.data.zero + 1]`, `event.data.holes[event.data.zero + 1].all(x, true)`},
		"x": {`event.data.holes.all(x, x > 0)`}, "0": {`event.data.n[0] == 1`}} {
		for _, source := range sources {
			if got := try(t, Filter, source, mixed); !got.Rejected() || got.MissingField != field {
				t.Errorf("%s = %+v", source, got)
			}
		}
	}
}

func TestANullFieldDoesNotPreventAMatch(t *testing.T) {
	for _, source := range []string{`event.data.n == null`, `event.data.s != null`, `event.data.n != 1`, `event.data.n > 1 || event.data.int > 1`,
		`event.data.holes.exists(x, x > 0)`, `event.data.n in [null]`, `[[true]][event.data.zero][event.data.zero]`,
		`[[1]][?event.data.zero].value().all(x, x == 1)`, `event.data.l[[0][event.data.zero]] == 3`, `default(event.data.n, 2) > 1`, `(event.data.no ? event.data.n : event.data.o).z == 1`} {
		if got := try(t, Filter, source, mixed); !got.Matched {
			t.Errorf("%s = %+v", source, got)
		}
	}
}

func TestReshaping(t *testing.T) {
	for source, want := range map[string]string{
		`[default(event.data.n, 1), default(event.data.x, 2), default(event.data.n.a.b, 3), default(event.data.?n, 4), default(event.data.?x, 5)]`: `[1,2,3,4,5]`,
		`[default(event.data.zero, 1), default(event.data.no, true), default(event.data.empty, "a"), default(event.data.?int, 1)]`:                 `[0,false,"",7]`,

		`"a" + default(event.data.n, default(event.data.x, "none"))`:      `"anone"`,
		`event.data.?n.orValue("none")`:                                   `null`,
		`event.data.o.transformMap(k, v, k != "secret", v)`:               `{"a":{"b":1.10},"z":1}`,
		`event.data.o.transformMap(k, v, v).a.b`:                          `1.1`,
		`event.data.o.transformMap(k, v, 1).transformList(k, v, k)`:       `["a","secret","z"]`,
		`event.data.items.transformMapEntry(i, x, {x.v: i})`:              `{"a":0,"b":1,"c":2}`,
		`event.data.l.exists(i, v, i == v)`:                               `true`,
		`event.data.o.merge({"b": 1, "secret": null})`:                    `{"a":{"b":1.10},"b":1,"secret":null,"z":1}`,
		`{"a": 1}.merge({}).merge({"b": "c"})`:                            `{"a":1,"b":"c"}`,
		`[event.data.l.slice(1, 3), event.subjects.slice(0, 1)]`:          `[[1.5,2],["eu"]]`,
		`[event.data.l.sort(), event.data.l.distinct().reverse()]`:        `[[1.5,2,3,3],[2,1.5,3]]`,
		`event.data.items.sortBy(x, x.k).map(x, x.v)`:                     `["b","a","c"]`,
		`[event.data.l, lists.range(2)].flatten()`:                        `[3,1.5,2,3,0,1]`,
		`[event.data.l.first(), event.data.l.slice(0, 0).last()]`:         `[3,null]`,
		`[sets.contains(event.data.l, [2, 3]), event.data.l.hasAny([9])]`: `[true,false]`,
		`[math.round(event.data.int * 100) / 1000, event.data.int * 2 + 0.5, math.ceil(event.data.amt * 0 + 1), (event.data.int + 1) / 2]`: `[0.7,14.5,1,4]`,
		`[math.round(event.data.amt), math.floor(event.data.int)]`:                                                                         `[10,7]`,
		`[math.round(event.data.id), math.round(event.data.int) / 2]`:                                                                      `[9007199254740993,3.5]`,
		`[math.least(event.data.l), math.greatest(event.data.amt, 3, 1)]`:                                                                  `[1.5,9.5]`,
		`[math.abs(-event.data.int), math.isNaN(event.data.int)]`:                                                                          `[7,false]`,
		`[0, 2, 5, 80].map(n, event.data.s.truncate(n))`:                                                                                   `["","hé","héllo","héllo"]`,
		`event.data.s.reverse()`: `"olléh"`,
	} {
		for range 10 {
			if got := try(t, Transform, source, mixed); string(got.Body) != want {
				t.Errorf("%s = %s (%v), want %s", source, got.Body, got.Failure, want)
				break
			}
		}
	}
}

func TestFailuresSayWhatToWrite(t *testing.T) {
	for source, want := range map[string]string{
		`"a" + event.data.?n.orValue("none")`:            "column 5: cannot apply + to string and null; write default(",
		`event.data.n.map(x, x)`:                         "cannot loop over null; write default(",
		`event.data.absent`:                              "is missing; write default(",
		`default(event.data.s > 1, true)`:                "cannot apply > to string and int",
		`event.data.s.substring(0, 80)`:                  "truncate(n)",
		`event.data.s.truncate(-1)`:                      "invalid argument",
		`event.data.o + event.data.o`:                    "a.merge(b)",
		`event.data.o.merge(event.data.l)`:               "cannot apply merge to map and list",
		`[event.data.o.secret, 1].sortBy(x, x)`:          "sortBy(list, list) has an invalid argument",
		`[1, 2].transformMapEntry(i, v, {"hunter2": v})`: "transformMapEntry(map, map) has an invalid argument",
		`{type: 1}`: "put a key in quotes",
	} {
		if got := fmt.Sprint(try(t, Transform, source, mixed).Failure); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}

func TestCompileErrorsSayWhatToWrite(t *testing.T) {
	for source, want := range map[string]string{
		`event.data.a and event.data.b`:        "line 1, column 14: use && instead of and",
		"('é and' == event.data.or\n OR true)": "line 2, column 2: use || instead of OR",
		`not event.data.a`:                     "use ! instead of not",
		`not(event.data.a)`:                    "use ! instead of not",
		`event.data.a == None`:                 "use null instead of None",
		`event.data.a !== 1`:                   "use != instead of !==",
		`event.data.a ?? 1`:                    "use default(",
		`event.type == “a”`:                    "column 15: use straight quotes",
		`event.type == ‘a’`:                    "use straight quotes",
		"1 +\u00a02":                           "column 4: use an ordinary space",
		"1 +\u200b2":                           "remove the invisible character U+200B",
		`{text: "a"}`:                          "put a key in quotes",
		`event.data.o + {"b": 1}`:              "a.merge(b)",
		`event.data.o.mapValues(k, v, v)`:      "'mapValues'; no function",
		`math.pow(2, 3)`:                       "'pow'; no function",
		`""` + strings.Repeat(` + "a: " + event.data.a`, 20): "format([a, b])",
	} {
		if _, err := compile(Transform, source); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.40s: got %v, want %q", source, err, want)
		}
	}
}
