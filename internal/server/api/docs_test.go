package api_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit"
)

func TestErrorCodesAreDocumented(t *testing.T) {
	requests := []string{"| Code | Status | Meaning | What to do |", "|---|---|---|---|"}
	for _, c := range api.RequestCodes {
		requests = append(requests, fmt.Sprintf("| `%s` | %d | %s | %s |", c.Name, c.Status, c.Meaning, c.Action))
	}
	deliveries := []string{"| Code | Meaning | What to do |", "|---|---|---|"}
	for _, c := range api.DeliveryCodes {
		deliveries = append(deliveries, fmt.Sprintf("| `%s` | %s | %s |", c.Name, c.Meaning, c.Action))
	}
	testkit.DocSection(t, "../../../docs/errors.md", "request-errors", strings.Join(requests, "\n"))
	testkit.DocSection(t, "../../../docs/errors.md", "delivery-errors", strings.Join(deliveries, "\n"))
}

func TestEveryDeclaredCodeHasAnAnchorInTheReference(t *testing.T) {
	page := string(open(t).do("", "GET", "/docs", "").Raw)
	for file, prefix := range map[string]string{"../../../errors.go": "", "../httperror/problem.go": "", "../../sentinel/errors.go": "", "../../../outcome.go": "delivery-"} {
		source, err := os.ReadFile(file)
		codes := regexp.MustCompile(`Code = "(\w+)"`).FindAllStringSubmatch(string(source), -1)
		if len(codes) == 0 {
			t.Fatalf("no codes in %s: %v", file, err)
		}
		for _, code := range codes {
			if n := strings.Count(page, ` id="`+prefix+code[1]+`"`); n != 1 {
				t.Errorf("%s has %d anchors", code[1], n)
			}
		}
	}
}

func TestExamplesMatchTheirSchemas(t *testing.T) {
	s := open(t)
	check := func(content gjson.Result, at string) {
		for media, body := range content.Map() {
			if example := body.Get("example"); example.Exists() {
				if err := s.doc.schema(t, at+pointer("content", media, "schema")).Validate(example.Value()); err != nil {
					t.Error(err)
				}
			}
		}
	}
	for path, item := range gjson.GetBytes(s.do("", "GET", "/openapi.json", "").Raw, "paths").Map() {
		for method, o := range item.Map() {
			if body := o.Get("requestBody.content"); body.Exists() && !body.Get("application/json.example").Exists() {
				t.Errorf("%s %s has no example", method, path)
			}
			check(o.Get("requestBody.content"), pointer("paths", path, method, "requestBody"))
			for status, response := range o.Get("responses").Map() {
				check(response.Get("content"), pointer("paths", path, method, "responses", status))
			}
		}
	}
}

func TestReferenceAssetsAreCompressedOnRequestAndCached(t *testing.T) {
	s := open(t)
	const path = "/docs/swagger-ui.css"
	plain, zipped := s.do("", "GET", path, ""), s.do("", "GET", path, "", "Accept-Encoding", "br, gzip")
	if !strings.Contains(string(plain.Raw), ".swagger-ui") || zipped.Header.Get("Content-Encoding") != "gzip" || len(zipped.Raw) >= len(plain.Raw) {
		t.Errorf("plain: %v; compressed: %v", plain.Header, zipped.Header)
	}
	if a := s.do("", "GET", path, "", "Accept-Encoding", "gzip", "If-None-Match", zipped.Header.Get("ETag")); a.Status != 304 {
		t.Errorf("status %d", a.Status)
	}
}
