package sviximport_test

import (
	"maps"
	"testing"
	"time"
)

func TestRestrictionsThatCannotBeCopiedAreReported(t *testing.T) {
	source, destination := startSvix(t), startSurehook(t)
	list := source.app + "/endpoint"
	add := func(fields object) string {
		id := source.endpoint("http://127.0.0.1:9001/in", secret, nil)
		maps.Copy(source.lists[list][len(source.lists[list])-1], fields)
		return id
	}
	later := add(object{"channels": []string{"eu"}, "channelsQuery": nil, "expiry": nil})
	query, expired, oauth, mtls := add(object{"channelsQuery": `not("internal")`}), add(object{"expiry": time.Now().Add(-day)}), add(nil), add(nil)
	source.items[list+"/"+oauth+"/oauth"] = object{"enabled": true}
	source.items[list+"/"+mtls+"/mtls"] = object{"enabled": true}
	source.items[list+"/"+later+"/oauth"] = object{"enabled": false}
	source.lists["/api/v1/event-type"] = append(source.lists["/api/v1/event-type"], object{"name": "beta", "description": "", "featureFlagsQuery": `all("a","b")`})
	want := map[string]string{query: "paused: its channelsQuery", expired: "paused: its expiry", oauth: "paused: its OAuth", mtls: "paused: its mTLS",
		"beta": "not_copied: its featureFlagsQuery"}
	for range 2 {
		problems(t, destination.importFrom(source.server, 1), want)
	}
	equal(t, destination.get("/v1/webhooks", "items.#(paused==true)#|#"), "4")
	equal(t, destination.get("/v1/event-types", `items.#(name=="beta")`), "")

	source.mu.Lock()
	maps.Copy(source.lists[list][0], object{"channels": nil, "channelsQuery": `any("eu")`})
	source.mu.Unlock()
	want[later] = "differs: its channelsQuery"
	problems(t, destination.importFrom(source.server, 1), want)
	want[later] = "paused: its channelsQuery"
	problems(t, destination.importFrom(source.server, 1, "--update"), want)
	equal(t, destination.get("/v1/webhooks/"+later, "[paused,subjects]"), `[true,["eu"]]`)
}
