package svix_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// shop is the application "shop" with the endpoint "main" and its receiver.
type shop struct {
	site
	receiver          *receivertest.Receiver
	appID, endpointID string
}

const (
	shopEndpoints = "app/shop/endpoint"
	mainEndpoint  = shopEndpoints + "/main"
)

func newShop(t *testing.T, dsn string) shop {
	s := shop{site: newSite(t, dsn), receiver: receivertest.New(t, nil)}
	s.appID = s.call(201, "POST", "app", `{"name":"Shop","uid":"shop"}`).Get("id").Str
	s.endpointID = s.call(201, "POST", shopEndpoints, s.withURL(`"uid":"main"`)).Get("id").Str
	return s
}

func (s shop) withURL(fields string) string { return `{"url":"` + s.receiver.URL + `",` + fields + `}` }

// deliver publishes an event and returns the next request.
func (s shop) deliver() receivertest.Request {
	n := len(s.receiver.Requests())
	s.call(202, "POST", "/v1/events", `{"type":"order.paid","tenant_id":"`+s.appID+`","data":{"b": 1.0,  "a":2}}`)
	return s.receiver.Wait(s.T, n+1)[n]
}

func TestApplicationLifecycle(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		s.call(409, "POST", "app", `{"name":"B","uid":"shop"}`)
		s.has(s.call(200, "POST", "app?get_if_exists=true", `{"name":"B","uid":"shop"}`), "name", `"Shop"`, "metadata", "{}")
		for _, bad := range []string{`{"name":null}`, `{"uid":""}`, `{"uid":"app_x"}`, `{"uid":"a b"}`, `{"rateLimit":0}`, `{"name":"\u0000"}`} {
			s.call(422, "PATCH", "app/shop", bad)
		}
		s.call(200, "PATCH", "app/shop", `{"uid":"store","rateLimit":5,"metadata":{"a":""}}`)
		s.call(404, "GET", "app/shop", "")
		s.call(200, "PUT", "/v1/tenants/"+s.appID, `{"name":"Native","events_days":9}`)
		s.has(s.call(200, "GET", "app/store", ""), "throttleRate", "5", "metadata", `{"a":""}`)
		s.has(s.call(200, "PUT", "app/store", `{"name":"C","uid":"shop"}`), "rateLimit", "null", "metadata", "{}")
		s.has(s.call(200, "GET", "/v1/tenants/"+s.appID, ""), "events_days", "9", "uid", `"shop"`)
		s.has(s.call(201, "PUT", "app/missing", `{"name":"D"}`), "uid", "null")

		s.call(204, "DELETE", "app/shop", "")
		s.call(404, "GET", "/v1/webhooks/"+s.endpointID, "")
		imported := `{"name":"E","surehookImport":{"id":"` + s.appID + `","createdAt":"2020-01-02T03:04:05Z"}}`
		s.has(s.call(201, "POST", "app", imported), "id", `"`+s.appID+`"`, "createdAt", `"2020-01-02T03:04:05.000Z"`)
		s.call(409, "POST", "app", imported)
		s.call(201, "POST", "app", `{"name":"F","uid":"shop"}`)
		s.has(s.call(200, "GET", shopEndpoints, ""), "data", "[]")
	})
}

func TestApplicationsAndEndpointsPageBothWays(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		for i := range 24 { // more than the native limit of endpoints
			for _, path := range []string{"app", shopEndpoints} {
				s.call(201, "POST", path, s.withURL(fmt.Sprintf(`"name":"n","uid":"%d"`, i)))
			}
		}
		for query, second := range map[string]string{"app?": `["1","2"]`, "app?order=descending&": `["21","20"]`,
			shopEndpoints + "?": `["21","20"]`, shopEndpoints + "?order=ascending&": `["1","2"]`} {
			page := func(iterator string) gjson.Result { return s.call(200, "GET", query+"limit=2&iterator="+iterator, "") }
			first := page("")
			next := page(first.Get("iterator").Str)
			s.has(next, "data.#.uid", second, "done", "false")
			s.has(page(next.Get("prevIterator").Str), "data", first.Get("data").Raw, "done", "true")
		}
		s.call(422, "GET", "app?order=up", "")
	})
}

func TestConcurrentApplicationChanges(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		race := func(method, path, fields string) string {
			var wg sync.WaitGroup
			statuses := make([]int, 4)
			for i := range statuses {
				wg.Go(func() { statuses[i], _, _ = s.send(method, path, s.withURL(fields)) })
			}
			wg.Wait()
			slices.Sort(statuses)
			return fmt.Sprint(statuses)
		}
		for _, path := range []string{"app", shopEndpoints} {
			got := race("POST", path, `"name":"n","uid":"a"`) + race("PUT", path+"/b", `"name":"n","uid":"b"`)
			if got != "[201 409 409 409][200 200 200 201]" {
				s.Errorf("%s: %s", path, got)
			}
		}
		created := make(chan string, 1)
		go func() { created <- race("POST", shopEndpoints, `"uid":null`) }()
		s.call(204, "DELETE", "app/shop", "")
		if got := <-created; strings.Contains(got, "50") {
			s.Error(got)
		}
		s.has(s.call(200, "GET", "/v1/webhooks", ""), "items.#", "0")
	})
}
