package destinations

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/motoserver"
)

// Each prefix is written with a user that has only the generated policy for it.
func testS3Prefixes(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, ""))
	for name, c := range map[string]struct{ inURL, inKey string }{
		"none":           {"", ""},
		"trailing-slash": {"/a/b/", "a/b/"},
		"space":          {"/my%20events", "my events/"},
		"colon":          {"/env:prod", "env:prod/"},
		"plus":           {"/a+b/c%2Bd", "a+b/c+d/"},
		"percent":        {"/100%25/%2520", "100%/%20/"},
		"non-ascii":      {"/Zoë/%E6%97%A5%E6%9C%AC", "Zoë/日本/"},
		"punctuation":    {"/a=1&b,c;d@e~(f)'!", "a=1&b,c;d@e~(f)'!/"},
		"wildcards":      {"/$a*%3F%23", "$a*?#/"},
	} {
		t.Run(name, func(t *testing.T) {
			a := platform.in(t)
			to := bucketTarget(moto.NewBucket(t), c.inURL)
			user := moto.NewUser(t, a.setup(to).Get("permission_policy").Str)
			ep := a.create(to.input(keys(user)).with(object{"event_types": []string{name}, "headers": object{"x-amz-meta-team": "billing  and   tax"}}))
			occurred := time.Now().UTC().Add(-time.Hour)
			id := a.publish(object{"type": name, "tenant_id": "acme", "occurred_at": occurred})
			ep.awaitDelivered(1)

			stored := exactly(t, 1, to.received(t))[0]
			equal(t, "key", stored.Key, c.inKey+"acme/"+occurred.Format(time.DateOnly)+"/"+id+".json")
			equal(t, "verified ID", ep.verify(stored).ID, id)
			equal(t, "content type", stored.Attributes["content-type"], "application/json")
			contains(t, stored.Attributes["team"], "billing", "tax")
		})
	}
}

// All tenants use the same event ID, and each gets an object in a folder of its own.
func testS3Keys(t *testing.T, moto *motoserver.Server, dsn string) {
	a := admin(t, startNode(t, dsn))
	to := bucketTarget(moto.NewBucket(t), "/events")
	ep := a.create(to.input(fullAccess(t, moto)))

	long := strings.Repeat("/", maxName-1)
	tenants := []string{"", "!platform", "a", "A", "a/b", "a!2Fb", "a%2Fb", "a/", "/a", ".", "..", "../a", "a/../a", punctuation, long + "1", long + "2"}
	random := rand.New(rand.NewPCG(35, 2))
	for range 4 {
		tenants = append(tenants, randomText(random, punctuation+"ab", 1+random.IntN(maxName)))
	}
	id := randomText(random, eventIDChars, maxName)
	for i, tenant := range tenants {
		event := object{"id": id, "data": i}
		if tenant != "" {
			event["tenant_id"] = tenant
		}
		a.publish(event)
	}
	ep.awaitDelivered(len(tenants))

	folders := map[string]bool{}
	for _, stored := range exactly(t, len(tenants), to.received(t)) {
		ep.verify(stored)
		equal(t, "tenant", stored.Attributes["surehook-tenant"], tenants[gjson.Get(stored.Body, "data").Int()])
		parts := exactly(t, 4, strings.Split(stored.Key, "/"))
		equal(t, "prefix", parts[0], "events")
		if len(stored.Key) > 1024 || slices.Contains([]string{"", ".", ".."}, parts[1]) {
			t.Errorf("unsafe key %q", stored.Key)
		}
		folders[parts[1]] = true
	}
	equal(t, "folders", len(folders), len(tenants))
}

func testS3Replay(t *testing.T, moto *motoserver.Server, dsn string) {
	a := admin(t, startNode(t, dsn))
	to := bucketTarget(moto.NewBucket(t), "")
	ep := a.tenant("acme").create(to.input(fullAccess(t, moto)))
	id := a.publish(object{"tenant_id": "acme"})
	ep.awaitDelivered(1)
	original := exactly(t, 1, to.received(t))[0]

	ep.call(http.MethodPatch, ep.path, object{"transform": `{"corrected": event.data.total}`})
	ep.call(http.MethodPost, ep.path+"/deliveries/"+id+"/replay", object{})
	ep.awaitDelivered(2)

	replayed := exactly(t, 1, to.received(t))[0]
	ep.verify(replayed)
	equal(t, "key", replayed.Key, original.Key)
	equal(t, "body", replayed.Body, `{"corrected":150}`)
}
