//go:build linux

package installtest

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

const inboundSources = `sources: [{name: shop, type: webhook, provider: token, header: Authorization, prefix: "Bearer ", secret_env: SHOP_TOKEN}]`

// newComposeHost returns a host on which docker compose talks to Podman's socket.
func newComposeHost(t *testing.T) *host {
	h := newHost(t)
	service := h.command(h.goToolchain(), "podman", "system", "service", "--time=0", "unix:///run/podman.sock")
	must(t, service.Start())
	go func() { _ = service.Wait() }() // it ends with the host
	h.env = append(h.env, "DOCKER_HOST=unix:///run/podman.sock")
	testkit.WaitFor(t, patience, "Podman listens on its socket", func() bool {
		_, err := os.Stat(h.path("/run/podman.sock"))
		return err == nil
	})
	return h
}

// compose runs a Compose command, and meanwhile the health checks that it may wait for.
func (h *host) compose(script string) {
	h.t.Helper()
	result := make(chan error)
	go func() {
		_, err := output(h.command("sh", "-ec", script))
		result <- err
	}()
	for {
		select {
		case err := <-result:
			must(h.t, err)
			return
		case <-time.After(time.Second):
			// A check fails until its server has started.
			_ = h.command("sh", "-c", "podman ps --quiet --filter=health=starting | xargs -rn1 podman healthcheck run").Run()
		}
	}
}

// allowContainers adds a setting under the first "environment" of a Compose file, as the manual says.
func (h *host) allowContainers(file string) {
	path := "deploy/compose/" + file
	text := readFile(h.t, filepath.Join(h.dir, path))
	before, after, _ := strings.Cut(text, "environment:\n")
	indent := after[:len(after)-len(strings.TrimLeft(after, " "))]
	h.write(path, fmt.Sprintf("%senvironment:\n%sSUREHOOK_ALLOW_NETWORKS: %s\n%s", before, indent, containerNetworks, after))
}

// addSources follows the manual's steps for sources, and sends a provider's request to each node.
func (h *host) addSources(store string, r *receiver, nodes ...api) {
	h.write("deploy/compose/sources/sources.yaml", inboundSources)
	h.write("deploy/compose/sources.env", "SHOP_TOKEN="+sourceToken+"\n")
	h.compose(strings.ReplaceAll(manualLine(h.t, "install.md", "-f deploy/compose/sqlite-sources.yaml"), "sqlite", store))
	for _, node := range nodes {
		r.await(node.sendInbound())
	}
}

const sourceToken = "the-token-that-the-provider-sends"

func (a api) sendInbound() (marker string) {
	a.t.Helper()
	marker = newMarker()
	a.key = sourceToken
	_, err := a.request(http.MethodPost, "/inbound/shop", map[string]string{"order": marker})
	must(a.t, err)
	return marker
}

func TestComposeOnSQLite(t *testing.T) {
	const compose = "docker compose -f deploy/compose/sqlite.yaml "
	h := newComposeHost(t)
	server := newAPI(t, h.network(), "127.0.0.1:8080", h.createKeys())
	h.allowContainers("sqlite.yaml")
	up := manualLine(t, "install.md", compose+"up")
	h.compose(up)
	c := h.container("surehook-surehook-1")
	c.wantConfined()
	c.wantNoNewPrivileges()
	r := h.startReceiver("surehook_default", standardSignature)
	server.subscribe()
	r.await(server.publish())

	backups := filepath.Join(h.dir, "backup")
	h.run("install", "-d", "-o", "65532", backups)
	h.compose(strings.Replace(manualLine(t, "install.md", "surehook backup"), "-v /backup:", "-v "+backups+":", 1))
	h.run("test", "-s", backups+"/surehook.db")

	r.wantDeliveryAcross(server.publish, func() {
		h.compose(compose + "stop")
		c.wantCleanExit()
		h.compose(compose + "rm --force")
		h.compose(up)
	})
	h.addSources("sqlite", r, server)
	h.wantDownToKeepTheData(compose, up, server)
}

func TestComposeOnPostgres(t *testing.T) {
	const compose = "docker compose -f deploy/compose/postgres.yaml "
	h := newComposeHost(t)
	key := h.createKeys()
	first := newAPI(t, h.network(), "127.0.0.1:8080", key)
	second := newAPI(t, h.network(), "127.0.0.1:8081", key)
	h.allowContainers("postgres.yaml")
	up := manualLine(t, "install.md", compose+"up")
	h.compose(up)
	for _, name := range []string{"surehook-postgres-surehook-1-1", "surehook-postgres-surehook-2-1"} {
		h.container(name).wantConfined()
		h.container(name).wantNoNewPrivileges()
	}
	r := h.startReceiver("surehook-postgres_default", standardSignature)
	endpoint := first.subscribe()
	r.await(first.publish())
	r.await(second.publish())

	// A crashed node's deliveries resume before its lease expires, even in a new container.
	r.wantDeliveryAcross(first.publish, func() {
		h.compose(compose + "kill surehook-1 surehook-2")
		h.compose(compose + "rm --force surehook-1 surehook-2")
		h.compose(compose + "up --wait")
	})
	if logs := h.container("surehook-postgres-surehook-1-1").logs(); !strings.Contains(logs, "taking over the deliveries of a crashed process") {
		t.Errorf("want the new container to take over from the old one, got the log:\n%s", logs)
	}

	// The nodes find the database again in a new container.
	h.compose(compose + "up --wait --force-recreate --no-deps postgres")
	for _, node := range []api{first, second} {
		node.awaitOK("/readyz")
		r.await(node.publish())
	}

	backUp := manualBlock(t, "install.md", "pg_dump")
	defineTool := manualLine(t, "install.md", "postgres() {") + "\n"
	h.compose(backUp)
	first.call(http.MethodPatch, endpoint, map[string]string{"url": receiverURL + "/changed"})
	h.compose(compose + "stop surehook-1 surehook-2")
	h.compose(defineTool + manualBlock(t, "install.md", "pg_restore"))
	h.compose(compose + "up --wait")
	first.call(http.MethodPost, "/v1/resume", nil)
	if url := second.get(endpoint).text("url"); url != receiverURL {
		t.Errorf("after the restore, the endpoint's URL is %s, want %s", url, receiverURL)
	}
	h.addSources("postgres", r, first, second)
	h.wantDownToKeepTheData(compose, up, second)
}

func (h *host) wantDownToKeepTheData(compose, up string, server api) {
	h.podman("rm", "--force", "--time=0", "receiver") // Compose cannot remove a network that is in use
	h.compose(compose + "down")
	h.compose(up)
	if endpoints := server.get("/v1/webhooks"); !strings.Contains(fmt.Sprint(endpoints.value), receiverURL) {
		h.t.Errorf("want the endpoint to exist after down and up, got %v", endpoints.value)
	}
	h.compose(compose + "down --volumes")
	if volumes := h.podman("volume", "ls", "--quiet"); volumes != "" {
		h.t.Errorf("down --volumes left %s", volumes)
	}
}

func TestComposeRequiresKeys(t *testing.T) {
	installTier(t)
	for _, file := range []string{"sqlite.yaml", "postgres.yaml"} {
		for _, name := range []string{"SUREHOOK_MASTER_KEY", "SUREHOOK_ADMIN_KEY"} {
			cmd := exec.CommandContext(t.Context(), "docker-compose", "--env-file", os.DevNull, "-f", "../compose/"+file, "config")
			cmd.Env = []string{"SUREHOOK_MASTER_KEY=" + masterKey, "SUREHOOK_ADMIN_KEY=" + adminKey, "POSTGRES_PASSWORD=test", name + "="}
			_, err := output(cmd)
			wantError(t, err, name)
		}
	}
}
