package destinations

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/motoserver"
)

// AWS enforces these rules, and moto does not.
var (
	validFIFOID        = regexp.MustCompile(`^[!-~]{1,128}$`)
	validAttributeName = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*$`)
)

const maxAttributes = 10

func checkAttributes(t *testing.T, m motoserver.Message) {
	t.Helper()
	if len(m.Attributes) > maxAttributes {
		t.Errorf("too many attributes: %v", m.Attributes)
	}
	for name, value := range m.Attributes {
		if !validAttributeName.MatchString(name) || value == "" {
			t.Errorf("SQS would refuse the attribute %q with the value %q", name, value)
		}
	}
}

func checkFIFOIDs(t *testing.T, m motoserver.Message) {
	t.Helper()
	for _, id := range []string{m.GroupID, m.DeduplicationID} {
		if !validFIFOID.MatchString(id) {
			t.Errorf("SQS would refuse the ID %q", id)
		}
	}
}

// request is what an ordinary endpoint receives.
type request struct {
	contentType string
	body        string
}

func newReceiver(t *testing.T) (url string, requests <-chan request) {
	received := make(chan request, 10)
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test compares it
		received <- request{contentType: r.Header.Get("Content-Type"), body: string(body)}
	}))
	t.Cleanup(s.Close)
	return s.URL, received
}

// A message has the body that an ordinary endpoint with the same settings gets.
func testSQSBodies(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, "", "SUREHOOK_CARRY_TRACEPARENT=true"))
	credentials := fullAccess(t, moto)
	for name, settings := range map[string]object{
		"standard":    {},
		"payload":     {"envelope": "payload"},
		"thin":        {"envelope": "thin"},
		"cloudevents": {"envelope": "cloudevents"},
		"transform":   {"transform": `{"text": "Paid: " + event.data.note}`},
		"xml":         {"transform": `"<note>" + xml.escape(event.data.note) + "</note>"`, "headers": object{"Content-Type": "application/xml"}},
	} {
		t.Run(name, func(t *testing.T) {
			a := platform.in(t)
			settings := settings.with(object{"event_types": []string{name}, "filter": "event.data.total > 100"})
			q := moto.NewQueue(t)
			ep := a.create(queueTarget(q).input(credentials).with(settings))
			url, requests := newReceiver(t)
			ordinary := a.create(object{"url": url}.with(settings))

			event := object{"type": name, "tenant_id": "acme", "owner": "order-1"}
			a.publish(event.with(object{"data": object{"total": 1}}))
			id := a.publish(event.with(object{"data": object{"total": 150, "note": "<Zoë> & \"日本\" 🎉\n\\"}}))
			ep.awaitDelivered(1)
			ordinary.awaitDelivered(1)

			m := exactly(t, 1, q.Drain(t))[0]
			equal(t, "message", request{contentType: m.Attributes["content-type"], body: m.Body}, <-requests)
			equal(t, "verified ID", ep.verify(m).ID, id)
			equal(t, "tenant", m.Attributes["surehook-tenant"], "acme")
			checkAttributes(t, m)
		})
	}
	t.Run("most attributes", func(t *testing.T) {
		a := platform.in(t)
		q := moto.NewQueue(t)
		ep := a.create(queueTarget(q).input(credentials))
		const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		a.publishCloudEvent(object{"tenantid": "acme", "owner": "order-1", "traceparent": trace})
		ep.awaitDelivered(1)
		m := exactly(t, 1, q.Drain(t))[0]
		ep.verify(m)
		checkAttributes(t, m)
		contains(t, m.Attributes["traceparent"], trace[:35])
		equal(t, "content type", m.Attributes["content-type"], "application/json")
	})
}

func (a *api) publishCloudEvent(attributes object) {
	a.t.Helper()
	body, err := json.Marshal(attributes.with(object{"specversion": "1.0", "id": "1", "source": "shop", "type": "order.paid", "data": object{}}))
	check(a.t, err)
	req, err := http.NewRequest(http.MethodPost, "http://"+a.node.Addr+"/v1/events", strings.NewReader(string(body)))
	check(a.t, err)
	req.Header.Set("Authorization", "Bearer "+a.key)
	req.Header.Set("Content-Type", "application/cloudevents+json")
	res, err := http.DefaultClient.Do(req)
	check(a.t, err)
	check(a.t, res.Body.Close())
	equal(a.t, "status", res.StatusCode, http.StatusAccepted)
}

func testSQSDeadLetters(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, ""))
	credentials := fullAccess(t, moto)
	for name, c := range map[string]struct {
		queue   map[string]string
		data    string
		code    string
		message string
	}{
		"noncharacter": {data: "a\uffffb", code: "message_rejected", message: "U+FFFF"},
		"service-size": {data: strings.Repeat("x", 1<<20-100), code: "payload_too_large", message: "accepts at most 1048576"},
		"queue-size":   {queue: map[string]string{"MaximumMessageSize": "1024"}, data: strings.Repeat("x", 2000), code: "payload_too_large", message: "size limit"},
	} {
		t.Run(name, func(t *testing.T) {
			a := platform.in(t)
			q := moto.NewQueueWith(t, c.queue)
			ep := a.create(queueTarget(q).input(credentials).with(object{"event_types": []string{name}}))
			a.publish(object{"type": name, "data": c.data})
			ep.expectDeadLetter(c.code, c.message)

			next := a.publish(object{"type": name})
			ep.awaitAttempts(2)
			equal(t, "the only message", ep.verify(exactly(t, 1, q.Drain(t))[0]).ID, next)
		})
	}
}

func newFIFOQueue(t *testing.T, moto *motoserver.Server) *motoserver.Queue {
	t.Helper()
	return moto.NewQueueWith(t, map[string]string{"FifoQueue": "true"})
}

const (
	maxName      = 200 // of a tenant, an owner or an event ID
	punctuation  = "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"
	eventIDChars = "abcXYZ019_:-"
)

func randomText(random *rand.Rand, alphabet string, length int) string {
	text := make([]byte, length)
	for i := range text {
		text[i] = alphabet[random.IntN(len(alphabet))]
	}
	return string(text)
}

func testFIFOOrder(t *testing.T, moto *motoserver.Server, dsn string) {
	a := admin(t, startNode(t, dsn))
	q := newFIFOQueue(t, moto)
	ep := a.create(queueTarget(q).input(fullAccess(t, moto)).with(object{"ordering": "sequence"}))
	a.call(http.MethodPatch, ep.path, object{"paused": true}) // a backlog is sent concurrently

	const events = 40
	random := rand.New(rand.NewPCG(35, 1))
	long := strings.Repeat("o", maxName-1)
	owners := []string{"o", long + "1", long + "2", punctuation, randomText(random, punctuation, maxName)}
	for position := range events {
		owner := random.IntN(len(owners))
		id := randomText(random, eventIDChars, 20+random.IntN(maxName-19))
		a.publish(object{"id": id, "owner": owners[owner], "data": object{"owner": owner, "position": position}})
	}
	a.call(http.MethodPatch, ep.path, object{"paused": false})
	ep.awaitDelivered(events)

	ownerOfGroup := map[string]int64{}
	lastPosition := map[int64]int64{}
	for _, m := range exactly(t, events, q.Drain(t)) {
		ep.verify(m)
		checkFIFOIDs(t, m)
		owner := gjson.Get(m.Body, "data.owner").Int()
		position := gjson.Get(m.Body, "data.position").Int()
		if position < lastPosition[owner] {
			t.Errorf("event %d arrived after event %d", position, lastPosition[owner])
		}
		lastPosition[owner] = position
		if other, seen := ownerOfGroup[m.GroupID]; seen {
			equal(t, "the owner of a group", owner, other)
		}
		ownerOfGroup[m.GroupID] = owner
	}
	equal(t, "groups", len(ownerOfGroup), len(owners))
}

// Two endpoints share a queue, and two tenants use the same event ID. The events have no owner.
func testFIFODeduplication(t *testing.T, moto *motoserver.Server, dsn string) {
	a := admin(t, startNode(t, dsn))
	q := newFIFOQueue(t, moto)
	input := queueTarget(q).input(fullAccess(t, moto))
	first := a.create(input)
	second := a.create(input)
	id := strings.Repeat("e", maxName)
	a.publish(object{"id": id, "tenant_id": "acme"})
	a.publish(object{"id": id, "tenant_id": "globex"})
	first.awaitDelivered(2)
	second.awaitDelivered(2)

	// A repeated delivery is dropped. Moto does that only while the original is in the queue.
	a.call(http.MethodPost, first.path+"/deliveries/"+id+"/replay?tenant_id=acme", object{})
	first.awaitDelivered(3)

	groups := map[string]bool{}
	for _, m := range exactly(t, 4, q.Drain(t)) {
		checkFIFOIDs(t, m)
		groups[m.GroupID] = true
	}
	equal(t, "groups", len(groups), 4)
}
