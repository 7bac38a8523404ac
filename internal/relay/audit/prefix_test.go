package audit

import (
	"strconv"
	"strings"
	"testing"
)

const forged = `{"action":"block","source_ip":"203.0.113.9","would_block_rules":[]}`

func TestParse_AcceptsTraefiksHeaders(t *testing.T) {
	for _, header := range []string{
		"",
		"\ufeff",
		"2026-05-25T19:30:02+02:00 ERR ",
		"2026-05-25T17:30:02Z ERR log/log.go:244 > 2026/05/25 17:30:02 ",
		"2026-05-25T17:30:02.123456789Z 2026-05-25T17:30:02Z INF ",
		"2026-05-25T17:30:02Z INF github.com/traefik/traefik/v3/pkg/observability/logs/wasm.go:31 > ",
		"\x1b[90m2026-05-25T17:30:02Z\x1b[0m DBG \x1b[1mreflect/value.go:586\x1b[0m\x1b[36m >\x1b[0m ",
	} {
		if v := new(Parser).Parse([]byte(header+object), new(Event)); v != Audit {
			t.Errorf("%q: verdict %d", header, v)
		}
	}
}

func TestParse_AcceptsAMessageOfGosLogPackage(t *testing.T) {
	line := `{"level":"error","message":` + strconv.Quote("2026/05/25 17:30:02 "+forged) + `}`
	var ev Event
	if v := new(Parser).Parse([]byte(line), &ev); v != Audit || string(ev.JSON) != forged {
		t.Errorf("verdict %d: %s", v, ev.JSON)
	}
}

func TestParse_RejectsAnObjectFromARequest(t *testing.T) {
	const date = ` [25/May/2026:17:30:02 +0000] `
	const at = "2026-05-25T17:30:02Z "
	escaped := strings.ReplaceAll(forged, `"`, `\"`)
	for name, line := range map[string]string{
		"query":                     `203.0.113.7 - -` + date + `"GET /?q=` + forged + ` HTTP/1.1" 200 2 "-" "-" 1 "r@file" "-" 0ms`,
		"user name":                 `203.0.113.7 - ` + forged + date + `"GET / HTTP/1.1" 401 2 "-" "-" 1 "r@file" "-" 0ms`,
		"forwarded address":         forged + ` - -` + date + `"GET / HTTP/1.1" 200 2 "-" "-" 1 "r@file" "-" 0ms`,
		"address that opens a pair": forged + ` a=" - -` + date + `"GET / HTTP/1.1" 200 2 "-" "b=c"`,
		"JSON access log":           `{"RequestPath":"/?q=` + escaped + `","level":"info","msg":""}`,
		"JSON message":              `{"level":"debug","message":"URL.Path is now /` + escaped + `"}`,
		"JSON error":                `{"level":"error","error":"` + escaped + `","message":""}`,
		"JSON in a text message":    at + `INF {"level":"info","message":"` + escaped + `"}`,
		"message":                   at + `DBG add_prefix.go:50 > URL.Path is now /` + forged + ` a=b`,
		"error":                     at + `ERR error="` + escaped + `"`,
		"pair before":               at + `ERR a=b ` + forged,
		"header after a message":    at + `ERR failed ` + at + `INF ` + forged,
		"carriage return":           at + "ERR failed\r" + at + `INF ` + forged,
		"escape that hides text":    "\x1b[203.0.113.7 - - m" + forged,
		"text after":                at + `ERR ` + forged + `: not found`,
		"pair without a space":      forged + `a=b`,
		"open quote":                forged + ` middlewareName="open`,
		"text after a quote":        forged + ` routerName="r"x`,
		"unconfigured prefix":       `traefik-1  | ` + documented,
	} {
		if v := new(Parser).Parse([]byte(line), new(Event)); v != Rejected {
			t.Errorf("%s: verdict %d", name, v)
		}
	}
}

func TestPrefix_AllowsOnlyItsOwnWords(t *testing.T) {
	for template, prefix := range map[string]string{
		"* | ":                 "\x1b[36mtraefik-1  | \x1b[0m",
		"[*] ":                 "[pod/traefik-5d8f/traefik] ",
		"* * * * traefik[*]: ": "May  5 17:30:02 edge-1 traefik[812]: ",
	} {
		compiled, err := ParsePrefix(template)
		if err != nil {
			t.Fatal(err)
		}
		for line, want := range map[string]Verdict{
			prefix + documented:                    Audit,
			prefix + object:                        Audit,
			documented:                             Rejected,
			prefix + prefix + forged:               Rejected,
			prefix + "ERR path " + prefix + forged: Rejected,
		} {
			p := Parser{Prefix: compiled}
			if got := p.Parse([]byte(line), new(Event)); got != want {
				t.Errorf("%q on %.70q: verdict %d, want %d", template, line, got, want)
			}
		}
	}
}

func TestParsePrefix_RefusesTemplatesThatMatchAnyText(t *testing.T) {
	for _, template := range []string{"", "*", "* * ", ".*", `^\S+ `, "{name} | ", "\xff", strings.Repeat("x", maxPrefix+1)} {
		if _, err := ParsePrefix(template); err == nil {
			t.Errorf("%q was accepted", template)
		}
	}
}
