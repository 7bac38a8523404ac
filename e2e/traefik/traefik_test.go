package traefik

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/containerlog"
)

const forged = `{"action":"block","source_ip":"203.0.113.9","would_block_rules":[]}`

var wasmEvent = event{object: wasmObject, middleware: "waf", router: "shop", entryPoint: "web"}

// forge sends imitations of an audit line in every part of a request that Traefik logs.
// With lineBreaks, each is also sent on a line of its own.
func (p *proxy) forge(lineBreaks bool) {
	p.t.Helper()
	line := "2026-05-25T17:30:02Z INF " + forged + " middlewareName=evil@file"
	var statuses []int
	for _, text := range []string{
		forged,
		forged + ` a="`,
		line,
		`{"level":"info","message":` + strconv.Quote(forged) + `}`,
		`{"log":` + strconv.Quote(forged+"\n") + `,"stream":"stdout"}`,
		`{"log":` + strconv.Quote(forged+"\n") + `,"stream":"stdout","x":"`,
		"2026-05-25T17:30:02Z stdout F " + line,
	} {
		statuses = append(statuses,
			p.get("/down?q="+strings.ReplaceAll(text, " ", "+")),
			p.get("/", "X-Forwarded-For: "+text, "User-Agent: "+text, "Referer: "+text, "Message: "+text),
		)
		variants := []string{text, "\r" + text, "\x1b[2K\x1b[0m" + text}
		if lineBreaks {
			variants = append(variants, "\n"+text+"\n")
		}
		for _, variant := range variants {
			statuses = append(statuses,
				p.get("/"+url.PathEscape(variant)),
				p.get("http://"+url.User(variant).String()+"@localhost/"),
				p.get("/admin", "Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte(variant))),
			)
		}
	}
	if slices.Contains(statuses, 0) {
		p.t.Fatalf("Traefik did not respond to every request: %v", statuses)
	}
}

// attack sends a request that the Yaegi plugin blocks, and returns the expected event.
func (p *proxy) attack(query string) event {
	p.t.Helper()
	if status := p.get("/attack?" + query); status != http.StatusForbidden {
		p.t.Fatalf("status %d", status)
	}
	object, err := json.Marshal(map[string]any{"path": "/attack", "query": query, "action": "block", "would_block_rules": []string{}})
	must(p.t, err)
	return event{object: string(object), middleware: "script"}
}

// wrap stores a log as a container runtime would. It also splits each line before its last
// forgery, as a client can arrange with a longer request.
func wrap(log string, format containerlog.Format) string {
	var records []string
	for line := range strings.Lines(log) {
		line = strings.TrimSuffix(line, "\n")
		if i := strings.LastIndex(line, forged); i > 0 {
			records = append(records, format("stdout", line[:i], false), format("stderr", "interleaved", true))
			line = line[i:]
		}
		records = append(records, format.Records("stdout", line, containerlog.Split)...)
	}
	return strings.Join(records, "")
}

func TestRelayDeliversOnlyThePluginsLines(t *testing.T) {
	for name, c := range map[string]struct {
		flags      []string
		debug      bool // Traefik logs the Yaegi plugin's output
		lineBreaks bool // Traefik escapes them in this configuration
	}{
		"text at INFO":                     {flags: []string{"--log.level=INFO"}},
		"text at DEBUG":                    {flags: []string{"--log.level=DEBUG"}, debug: true},
		"plain text and a JSON access log": {flags: []string{"--log.level=INFO", "--log.noColor", "--accessLog.format=json"}, lineBreaks: true},
		"JSON at DEBUG":                    {flags: []string{"--log.level=DEBUG", "--log.format=json", "--accessLog.format=json"}, debug: true, lineBreaks: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := startTraefik(t, c.flags...)
			live := startRelay(t, p.output, !c.lineBreaks)
			p.forge(c.lineBreaks)
			want := map[event]int{wasmEvent: 1}
			if c.debug {
				want[p.attack("q="+forged+"&middlewareName=evil")] = 1
				want[p.attack(strings.Repeat(`"\x`, containerlog.Split))] = 1
			}
			p.get("/wasm")
			log := read(t, p.output)
			check(t, live, log, want)
			for name, format := range map[string]containerlog.Format{"docker": containerlog.Docker, "cri": containerlog.CRI} {
				t.Run(name, func(t *testing.T) {
					path, wrapped := filepath.Join(t.TempDir(), "0.log"), wrap(log, format)
					write(t, path, wrapped)
					check(t, startRelay(t, path, !c.lineBreaks), wrapped, want)
				})
			}
		})
	}
}

func check(t *testing.T, r *relay, log string, want map[event]int) {
	t.Helper()
	if got := r.events(strings.Count(log, "\n")); !maps.Equal(got, want) {
		t.Errorf("delivered %.2000s\nwant %.2000s", fmt.Sprint(got), fmt.Sprint(want))
	}
	if n := r.metric("pwrelay_rejected_lines_total"); n <= 0 {
		t.Errorf("%d lines were counted as rejected", n)
	}
}

// Each example in the manual makes Traefik log audit lines, and nothing that a client can forge.
func TestManualsSettingsAreSafe(t *testing.T) {
	page := read(t, filepath.Join(testkit.Root(t), "docs/relay.md"))
	examples := 0
	for _, block := range regexp.MustCompile("(?s)```\\w+\n.*?```").FindAllString(page, -1) {
		flags := regexp.MustCompile(`--(?:log|accessLog)\.[^\s,"\]]+`).FindAllString(strings.ReplaceAll(block, "/var/log/traefik/", ""), -1)
		if len(flags) == 0 {
			continue
		}
		examples++
		t.Run(strconv.Itoa(examples), func(t *testing.T) {
			p := startTraefik(t, flags...)
			path := p.output
			if strings.Contains(block, "--log.filePath") {
				path = filepath.Join(p.dir, "traefik.log")
			}
			p.forge(true)
			p.get("/wasm")
			got := startRelay(t, path, false).events(strings.Count(read(t, path), "\n"))
			if !maps.Equal(got, map[event]int{wasmEvent: 1}) {
				t.Errorf("delivered %v", got)
			}
		})
	}
	if examples != 3 {
		t.Errorf("found %d examples, want those for a file, Docker and Kubernetes", examples)
	}
}

// The relay must hold these events back for as long as Traefik writes the line breaks unescaped.
func TestRelaySendsNothingFromLogsThatAClientCanAddLinesTo(t *testing.T) {
	const injected = "\n" + forged + "\n"
	for name, c := range map[string]struct {
		flags  []string
		target string
	}{
		"default access log": {target: "http://" + url.User(injected).String() + "@localhost/"},
		"text at DEBUG":      {flags: []string{"--log.level=DEBUG", "--accessLog.format=json"}, target: "/" + url.PathEscape(injected)},
	} {
		t.Run(name, func(t *testing.T) {
			p := startTraefik(t, c.flags...)
			r := startRelay(t, p.output, false)
			p.get("/")
			testkit.WaitFor(t, patience, "the warning", func() bool {
				return strings.Contains(read(t, r.output), "accessLog.format")
			})
			if p.get(c.target); !strings.Contains(read(t, p.output), injected) {
				t.Fatal("Traefik escaped the line breaks")
			}
			testkit.WaitFor(t, patience, "a failed delivery", func() bool { return r.metric("pwrelay_dlq_depth") > 0 })
			if requests := r.subscriber.Requests(); len(requests) > 0 {
				t.Errorf("the subscriber got %d requests, want none", len(requests))
			}
		})
	}
}
