package profiles

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/surehook/surehook"
)

func parse(t *testing.T, text string) (*surehook.ProfileDefinition, error) {
	t.Helper()
	var d surehook.ProfileDefinition
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		t.Fatal(err)
	}
	return Normalize(&d)
}

func TestAnInvalidDefinitionNamesItsField(t *testing.T) {
	for text, want := range map[string]string{
		`{"envelope":"sentinel"}`:                                         "envelope: must be",
		`{"secret_prefix":"a b"}`:                                         "secret_prefix: must be",
		`{"headers":{"X A":"1"}}`:                                         "headers.X A: must be a header name",
		`{"headers":{"Host":"a"}}`:                                        "headers.Host: is a reserved",
		`{"headers":{"X-A":"1","x-a":"2"}}`:                               "headers.x-a: duplicates",
		`{"headers":{"X-A":"a\r\nX-B: b"}}`:                               "headers.X-A: must be UTF-8 without control",
		`{"headers":{"X-A":"{event_id}"}}`:                                `headers.X-A: has the unknown placeholder "{event_id}"`,
		`{"headers":{"X-A":"{attempt}"}}`:                                 "headers.X-A: has the unknown",
		`{"headers":{"X-A":"{{id}}"}}`:                                    "headers.X-A: has the unknown",
		`{"headers":{"X-A":"{id"}}`:                                       "headers.X-A: can have braces only",
		`{"headers":{"X-A":"}{id}"}}`:                                     "headers.X-A: can have braces only",
		`{"headers":{"X-A":"{body}"}}`:                                    "headers.X-A: cannot have {body}",
		`{"headers":{"X-A":"{signature}"}}`:                               "headers.X-A: cannot have {signature}",
		`{"headers":{"X-A":"` + strings.Repeat("a", 513) + `"}}`:          "headers.X-A: must be at most 512",
		`{"headers":{"Authorization":"Bearer abc"}}`:                      "headers.Authorization: must have {secret}",
		`{"headers":{"User-Agent":"{secret}"}}`:                           "headers.User-Agent: cannot have {secret}",
		`{"signatures":[{}]}`:                                             "signatures[0].header: must be a header name",
		`{"signatures":[{"header":"Accept"}]}`:                            "signatures[0].header: is a reserved",
		`{"headers":{"S":"1"},"signatures":[{"header":"s"}]}`:             "signatures[0].header: duplicates",
		`{"signatures":[{"header":"S","content":"{id}"}]}`:                "signatures[0].content: must contain {body} exactly once",
		`{"signatures":[{"header":"S","content":"{body}{body}"}]}`:        "signatures[0].content: must contain {body} exactly once",
		`{"signatures":[{"header":"S","content":"{secret}{body}"}]}`:      "signatures[0].content: cannot have {secret}",
		`{"signatures":[{"header":"S","value":"{secret}{signature}"}]}`:   "signatures[0].value: cannot have {secret}",
		`{"signatures":[{"header":"S","value":"v1"}]}`:                    "signatures[0].value: must contain {signature}",
		`{"signatures":[{"header":"S","separator":"\n"}]}`:                "signatures[0].separator: must be UTF-8",
		`{"signatures":[{"header":"S","separator":",t={timestamp}"}]}`:    "signatures[0].separator: cannot have placeholders",
		`{"signatures":[{"header":"S","algorithm":"md5"}]}`:               "signatures[0].algorithm: must be",
		`{"signatures":[{"header":"S","encoding":"base32"}]}`:             "signatures[0].encoding: must be",
		`{"body_timestamp":{}}`:                                           "body_timestamp.field: is required",
		`{"body_timestamp":{"field":"t","value":"{id}"}}`:                 "body_timestamp.value: must be",
		`{"limits":{"waits_ms":[0]}}`:                                     "limits.waits_ms: must be",
		`{"limits":{"waits_ms":[18446744073710]}}`:                        "limits.waits_ms: must be",
		`{"limits":{"timeout_ms":-1}}`:                                    "limits.timeout_ms: must be",
		`{"success_statuses":[99]}`:                                       "success_statuses[0]: must be",
		`{"disable":{"failures":-1}}`:                                     "disable.failures: must be",
		`{"disable":{"hours":1e9}}`:                                       "disable.hours: must be",
		`{"signatures":[` + strings.Repeat(`{"header":"S"},`, 8) + `{}]}`: "signatures: must have at most 8",
	} {
		_, err := parse(t, text)
		refused, ok := errors.AsType[*surehook.Error](err)
		if !ok || !strings.HasPrefix(refused.Fields[0].Path+": "+refused.Fields[0].Message, want) {
			t.Errorf("%.80s: got %v, want %s", text, err, want)
		}
	}
}

func TestAnOverlapNeedsRoomInEveryHeader(t *testing.T) {
	for text, want := range map[string]bool{
		`{}`:                              false,
		`{"signatures":[{"header":"A"}]}`: false,
		`{"signatures":[{"header":"A","separator":" "}]}`:                            true,
		`{"signatures":[{"header":"A","separator":" "},{"header":"B"}]}`:             false,
		`{"signatures":[{"header":"A","separator":" "}],"headers":{"T":"{secret}"}}`: false,
	} {
		d, err := parse(t, text)
		if err != nil {
			t.Fatal(err)
		}
		if got := New("acme", d).OverlapMax > 0; got != want {
			t.Errorf("%s allows an overlap: %t", text, got)
		}
	}
}

// Stored profiles and attempts have these IDs, so a new field must leave them as they are.
func TestTheIDOfAFormatIsStable(t *testing.T) {
	const format = `"envelope":"payload","headers":{"X-Id":"{id}"},"signatures":[{"header":"S","separator":","}],"body_timestamp":{"field":"t"}`
	for _, rest := range []string{``, `,"limits":{"attempts":2},"secret_prefix":"a_","success_statuses":[409],"disable":{}`} {
		d, err := parse(t, `{`+format+rest+`}`)
		if err != nil {
			t.Fatal(err)
		}
		if got := FormatID(d); got != "e827c0d65e17ac4e" {
			t.Errorf("%s: the ID is %s", rest, got)
		}
	}
}
