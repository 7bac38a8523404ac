//go:build linux

package installtest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/bench/payload"
	"github.com/surehook/surehook/internal/testkit"
)

// createKeys writes deploy/compose/.env as the manual does, and returns the admin key.
func (h *host) createKeys() string {
	h.shell(manualBlock(h.t, "install.md", "cat > deploy/compose/.env"))
	return regexp.MustCompile(`SUREHOOK_ADMIN_KEY=(.*)`).FindStringSubmatch(h.run("cat", "deploy/compose/.env"))[1]
}

// dockerReadOnly makes --read-only mean what it does in Docker. Podman would add a writable /tmp.
const dockerReadOnly = "--read-only-tmpfs=false"

// runImage starts the image with the manual's command and further flags.
func runImage(t *testing.T, flags string) (container, api, *receiver) {
	h := newHost(t)
	h.buildImage()
	key := h.createKeys()
	r := h.startReceiver("test", standardSignature)
	flags += " " + dockerReadOnly + " --network=test --env=SUREHOOK_ALLOW_NETWORKS=" + containerNetworks
	h.shell(strings.Replace(manualLine(t, "install.md", "docker run -d"), "docker run", "docker run "+flags, 1))
	c := h.container("surehook")
	c.awaitHealthy()
	return c, newAPI(t, h.network(), "127.0.0.1:8080", key), r
}

func TestImageKeepsPendingEventsThroughAStopAndAKill(t *testing.T) {
	c, server, r := runImage(t, "")
	c.wantConfined()
	server.subscribe()
	r.await(server.publish())

	r.wantDeliveryAcross(server.publish, func() {
		c.podman("stop", c.name)
		c.wantCleanExit()
		c.podman("start", c.name)
	})
	c.awaitHealthy()
	r.wantDeliveryAcross(server.publish, func() {
		c.podman("kill", c.name)
		c.podman("wait", c.name)
		c.podman("start", c.name)
	})
}

func TestImageRunsWithoutSettings(t *testing.T) {
	h := newHost(t)
	h.buildImage()
	h.podman("run", "--detach", "--name=surehook", "--network=none", "--read-only", dockerReadOnly, "surehook")
	c := h.container("surehook")
	c.awaitHealthy()
	testkit.WaitFor(t, patience, "the log has a link that a browser can open", func() bool {
		return strings.Contains(c.logs(), "console: http://127.0.0.1:8080/console/")
	})
	if path := c.inspect("Mounts/0/Destination"); path != "/var/lib/surehook" {
		t.Fatalf("the image's volume is at %q, want /var/lib/surehook", path)
	}
	volume := c.inspect("Mounts/0/Source")
	if got := h.run("stat", "--format=%u %a", volume, volume+"/master.key"); got != "65532 700\n65532 600" {
		t.Errorf("want the volume and the master key to be private to user 65532, got:\n%s", got)
	}
	_, err := output(h.command("podman", "exec", "--env=SUREHOOK_LISTEN=:8081", c.name, "surehook", "healthcheck"))
	wantError(t, err, "connection refused")

	// The offline commands need no temporary directory.
	h.podman("exec", c.name, "surehook", "backup", "/var/lib/surehook/copy.db")
	h.podman("stop", c.name)
	for _, command := range []string{"restore --force /var/lib/surehook/copy.db", "compact", "recover-admin-key"} {
		h.shell("podman run --rm --network=none --read-only " + dockerReadOnly + " --volumes-from=surehook surehook " + command)
	}
	h.podman("start", c.name)
	c.awaitHealthy()
}

func TestImageDeliversABacklogLargerThanItsMemoryLimit(t *testing.T) {
	large := make([][]byte, 12)
	random := rand.NewChaCha8([32]byte{})
	for i := range large {
		content := make([]byte, 760_000) // just under max-event-bytes in base64, and hardly compressible
		_, _ = random.Read(content)
		large[i], _ = json.Marshal(content)
	}
	t.Run("typical events", func(t *testing.T) { deliverBacklog(t, payload.Generate(1, 500), 1, 0) })
	t.Run("largest events to 20 slow endpoints", func(t *testing.T) { deliverBacklog(t, large, 20, 2*time.Second) })
}

// deliverBacklog stores twice the container's memory in events, in batches of the payloads.
// Then every endpoint gets its share of them at once.
func deliverBacklog(t *testing.T, payloads [][]byte, endpoints int, responseTime time.Duration) {
	const limit = 256 << 20
	c, server, r := runImage(t, "--memory=256m --memory-swap=256m")
	process := c.inspect("State/Pid")
	metrics, err := server.request(http.MethodGet, "/metrics", nil)
	must(t, err)
	var softLimit float64
	_, err = fmt.Sscan(regexp.MustCompile(`(?m)^go_gc_gomemlimit_bytes (.*)`).FindStringSubmatch(metrics)[1], &softLimit)
	must(t, err)
	if softLimit >= limit {
		t.Errorf("the garbage collector's limit is %g bytes, want it below the container's", softLimit)
	}
	r.responseTime.Store(int64(responseTime))
	var paths []string
	for i := range endpoints {
		endpoint := map[string]any{"platform": true, "url": fmt.Sprint(receiverURL, i), "secret": receiverSecret, "event_types": []string{payloadType(i)}}
		paths = append(paths, "/v1/webhooks/"+server.call(http.MethodPost, "/v1/webhooks", endpoint).text("id"))
		server.call(http.MethodPatch, paths[i], map[string]bool{"paused": true})
	}
	var markers []string
	for size := 0; size < 2*limit; {
		var events []any
		for _, data := range payloads {
			marker := newMarker()
			events = append(events, map[string]any{"type": payloadType(len(markers) % endpoints), "data": []any{marker, json.RawMessage(data)}})
			markers = append(markers, marker)
			size += len(data)
		}
		server.call(http.MethodPost, "/v1/events/batch", map[string]any{"events": events})
	}
	for _, path := range paths {
		server.call(http.MethodPatch, path, map[string]bool{"paused": false})
	}
	for _, marker := range markers {
		r.await(marker)
	}
	if c.inspect("State/Pid") != process {
		t.Fatal("the server was restarted")
	}
	t.Logf("%d events; %s", len(markers), regexp.MustCompile(`VmHWM.*`).FindString(readFile(t, c.path("/proc/"+process+"/status"))))
}
