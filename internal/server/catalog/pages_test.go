package catalog_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func TestATypesPage(t *testing.T) {
	s := publicSite(t)
	s.put("order.paid", `{"description":"An order was **paid**. <b>Really</b>","tags":["billing"],"deprecated":true,"examples":{"Refund":{"total":-5}},
		"example":{"total":9007199254740993},"schema":{"required":["total"],"properties":{
			"total":{"type":"integer","minimum":-9,"description":"In *cents* <i>"},
			"at":{"type":"string","format":"date-time","deprecated":true},
			"parent":{"$ref":"#"},
			"lines":{"type":"array","items":{"properties":{"state":{"enum":["open","closed"]}}}}}}}`)
	s.sees("/catalog/order.paid", "deprecated billing", "An order was paid. <b>Really</b>", "totalinteger requiredIn cents <i>Minimum: -9",
		"atstring · date-time deprecated", "Recursive: the same fields as data", `linesarray of object1 fieldstatestringOne of: "open" "closed"`,
		"webhook-signature: v1,", `"type": "order.paid"`, `"total": 9007199254740993`, "!too large", "!generated", "!Source addresses")
	s.sees("/catalog/order.paid?example=Refund", `"total": -5`)
	for _, query := range []string{"example=absent", "at=/absent", "from=4", "download=absent"} {
		if w := s.get("/catalog/order.paid?" + query); w.Code != http.StatusNotFound {
			t.Errorf("%s: %d", query, w.Code)
		}
	}

	s.put("order.sent", `{"schema":{"properties":{"mail":{"type":"string","format":"email"}}}}`)
	s.sees("/catalog/order.sent", `"mail": "user@example.com"`, "generated from the schema")
	s.put("order.lost", `{}`)
	s.sees("/catalog/order.lost", "has no schema", "has no example")
}

func TestGroupsAndSearch(t *testing.T) {
	s := publicSite(t)
	s.sees("/catalog/", "No event types have been documented yet")
	s.put("ping", `{}`)
	s.put("order.paid", `{"description":"The money arrived."}`)
	s.put("order.sent", `{}`)
	s.put("invoice.due", `{"group":"Billing","tags":["Money"]}`)
	s.put("user.created", `{"tags":["Accounts"]}`)
	s.sees("/catalog/", "Accountsuser.created\nBillinginvoice.due\norderorder.paidThe money arrived.order.sent\nOtherping")
	s.sees("/catalog/?search=MONEY", "invoice.due", "order.paid", "!order.sent")
	s.sees("/catalog/?search=arrived+order", "1 event type found")
	s.sees("/catalog/?group=order", "order.sent", "!ping")
}

// Each page keeps to the console's size limit, and links make up for what it leaves out.
func TestEverythingInALargeCatalogCanBeReached(t *testing.T) {
	testkit.SkipUnderRace(t, "it reads one page at a time")
	s := publicSite(t)
	var want, definitions, wide, values []string
	for i := range 12 {
		var fields []string
		for j := range 40 {
			want = append(want, fmt.Sprintf("<th>f%d_%d</th>", i, j))
			fields = append(fields, fmt.Sprintf(`"f%d_%d":{"description":"%s"}`, i, j, strings.Repeat("word ", 60)))
		}
		definitions = append(definitions, fmt.Sprintf(`"%d":{"properties":{%s,"a":{"$ref":"#/$defs/%d"},"b":{"anyOf":[{"type":"string"},{"$ref":"#/$defs/%d"}]}}}`,
			i, strings.Join(fields, ","), (i+1)%12, (i+5)%12))
	}
	for i := range 2000 {
		want = append(want, fmt.Sprintf("<th>w%d</th>", i))
		wide = append(wide, fmt.Sprintf(`"w%d":{"type":"string"}`, i))
	}
	for i := range 300 {
		values = append(values, fmt.Sprint(1000+i))
	}
	s.put("deep", `{"schema":{"$ref":"#/$defs/0","$defs":{`+strings.Join(definitions, ",")+`}},"example":[`+strings.Repeat(`"item",`, 20_000)+`"last"]}`)
	s.put("wide", `{"full_description":"`+strings.Repeat("word ", 6400)+`","schema":{"properties":{"code":{"enum":[`+strings.Join(values, ",")+`]},`+strings.Join(wide, ",")+`}}}`)
	s.sees("/catalog/deep", "too large for one page", "This example is shortened")
	s.sees("/catalog/wide", "Showing fields 1 to", "Shortened.")
	bodies := s.crawl()
	for path, body := range bodies {
		if strings.HasPrefix(body, "<!doctype") && len(body) > 100<<10 {
			t.Errorf("%s has %d bytes", path, len(body))
		}
	}
	found := map[string]bool{}
	all := strings.Join(slices.Collect(maps.Values(bodies)), "")
	for cell := range strings.SplitSeq(all, "<th>") {
		name, _, _ := strings.Cut(cell, "</th>")
		found["<th>"+name+"</th>"] = true
	}
	for _, text := range want {
		if !found[text] {
			t.Fatalf("no page has %s", text)
		}
	}
	if !strings.Contains(all, "<code>1299</code>") {
		t.Error("no page has the last value of the enum")
	}
}
