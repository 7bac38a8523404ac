//go:build linux

package installtest

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	relaySecret = "the-signing-secret-of-the-subscriber"
	relayConfig = `{sources: [{type: log_tail, path: /var/log/traefik/traefik.log, from_beginning: true}], subscribers: [{id: siem, url: "` + receiverURL + `", secret_env: SIEM_SECRET}]}`
	auditLine   = `%s INF {"action":"block","blocked_rule":%q,"would_block_rules":[]} middlewareName=waf@file` + "\n"
)

func relaySignature(body []byte, header http.Header) error {
	mac := hmac.New(sha256.New, []byte(relaySecret))
	fmt.Fprintf(mac, "%s.%s", header.Get("X-PurpleWolf-Timestamp"), body)
	if header.Get("X-PurpleWolf-Signature") != fmt.Sprintf("sha256=%x", mac.Sum(nil)) {
		return errors.New("X-PurpleWolf-Signature does not match")
	}
	return nil
}

// traefikLog is the log file in a directory that the relay mounts.
type traefikLog struct {
	t    *testing.T
	path string
}

// block logs a blocked request.
func (l traefikLog) block() (marker string) {
	marker = newMarker()
	file, err := os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	must(l.t, err)
	_, err = fmt.Fprintf(file, auditLine, time.Now().UTC().Format(time.RFC3339), marker)
	must(l.t, errors.Join(err, file.Close()))
	return marker
}

// blockAroundRotation logs a request before the file is renamed, and one after.
func (l traefikLog) blockAroundRotation(suffix string) []string {
	before := l.block()
	must(l.t, os.Rename(l.path, l.path+suffix))
	return []string{before, l.block()}
}

func TestRelayInComposeFollowsItsLogThroughRotations(t *testing.T) {
	const compose = "docker compose -f deploy/compose/relay.yaml "
	h := newComposeHost(t)
	h.write("relay.yaml", relayConfig)
	h.write("logs/traefik.log", "")
	log := traefikLog{t, filepath.Join(h.dir, "logs/traefik.log")}
	variables := strings.NewReplacer("/var/log/traefik", filepath.Dir(log.path), "…", relaySecret).Replace(manualLine(t, "relay.md", "export RELAY_CONFIG")) + "\n"
	up := variables + manualLine(t, "relay.md", compose+"up")
	h.compose(up)
	c := h.container("surehook-relay-relay-1")
	c.awaitHealthy()
	c.wantConfined()
	c.wantNoNewPrivileges()
	admin := newAPI(t, h.network(), "127.0.0.1:9090", "")
	admin.awaitOK("/readyz")
	r := h.startReceiver("surehook-relay_default", relaySignature)
	r.await(log.block())
	for _, marker := range log.blockAroundRotation(".1") {
		r.await(marker)
	}

	var whileStopped []string
	r.wantDeliveryAcross(log.block, func() {
		h.compose(variables + compose + "stop")
		c.wantCleanExit()
		h.compose(variables + compose + "rm --force")
		must(t, os.Rename(log.path+".1", log.path+".2"))
		whileStopped = log.blockAroundRotation(".1")
		h.compose(up)
	})
	for _, marker := range whileStopped {
		r.await(marker)
	}

	h.shell("sed -i s/siem/renamed/ relay.yaml") // replaces the mounted file
	h.compose(variables + compose + "restart")
	admin.awaitOK("/readyz")
	if metrics, err := admin.request(http.MethodGet, "/metrics", nil); !strings.Contains(metrics, `"renamed"`) {
		t.Errorf("want the edited subscriber in the metrics after a restart (error: %v)", err)
	}
}

func relayManifest(t *testing.T) document {
	return byKind(t, readFile(t, "../kubernetes/relay.yaml"))
}

func TestRelayPodKeepsItsEventsWhenReplaced(t *testing.T) {
	h := newHost(t)
	h.buildImage()
	r := h.startReceiver("test", relaySignature)
	h.write("secrets.yaml", secret("surehook-relay", "master-key", masterKey)+secret("purple-wolf-relay-secrets", "SIEM_SECRET", relaySecret))
	h.podman("kube", "play", "secrets.yaml")
	h.podman("volume", "create", "traefik-logs")
	log := traefikLog{t, h.podman("volume", "inspect", "--format={{.Mountpoint}}", "traefik-logs") + "/traefik.log"}
	manifest := fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: purple-wolf-relay-config}, data: {relay.yaml: %q}}\n---\n", relayConfig)
	manifest += strings.Replace(readFile(t, "../kubernetes/relay.yaml"), "image: surehook", "image: localhost/surehook\n          imagePullPolicy: Never", 1)

	marker := log.block()
	p := h.play(manifest)
	p.awaitProbes()
	p.wantConfined()
	p.wantNoNewPrivileges()
	r.await(marker)
	r.wantDeliveryAcross(log.block, func() {
		p.terminate()
		h.play(manifest).awaitProbes()
	})
}
