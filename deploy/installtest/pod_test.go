//go:build linux

package installtest

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// Podman keeps claims and ConfigMaps in one namespace of volumes, and the chart gives both one name.
const onSQLite = "persistence.existingClaim=data"

// secret returns the manifest of a Secret. The fields are pairs of a name and a value.
func secret(name string, fields ...string) string {
	text := fmt.Sprintf("---\napiVersion: v1\nkind: Secret\nmetadata: {name: %s}\ndata:\n", name)
	for pair := range slices.Chunk(fields, 2) {
		text += fmt.Sprintf("  %s: %q\n", pair[0], base64.StdEncoding.EncodeToString([]byte(pair[1])))
	}
	return text
}

// pod is the pod of a Deployment. Podman starts one, whatever the number of replicas.
type pod struct {
	container
	objects document
	podName string
}

// play starts a manifest's pod. Podman ignores fsGroup, so play applies it to the volumes
// as the kubelet does.
func (h *host) play(manifest string) pod {
	h.t.Helper()
	objects := byKind(h.t, manifest)
	name := objects.text("Deployment/metadata/name") + "-pod"
	p := pod{h.container(name + "-" + objects.text(podSpec+"/containers/0/name")), objects, name}
	h.write("manifest.yaml", manifest)
	h.podman("kube", "play", "--start=false", "--build=false", "--network=test", "manifest.yaml")
	group := objects.text(podSpec + "/securityContext/fsGroup")
	for _, mount := range parse(h.t, h.podman("container", "inspect", p.name))[0].list("0/Mounts") {
		mode := "g+rX"
		if mount.text("RW") == "true" {
			mode = "g+rwX"
		}
		h.run("chgrp", "--recursive", group, mount.text("Source"))
		h.run("chmod", "--recursive", mode, mount.text("Source"))
	}
	h.podman("pod", "start", name)
	return p
}

// awaitProbes sends the manifest's probes to the pod's address, as the kubelet does, and returns
// a client for their port. Podman would run them with curl in the container, which has none.
func (p pod) awaitProbes() api {
	p.t.Helper()
	spec := p.objects.at(podSpec + "/containers/0")
	address := p.inspect("NetworkSettings/Networks/test/IPAddress") + ":" + spec.text("ports/0/containerPort")
	server := newAPI(p.t, p.host.network(), address, "")
	for _, probe := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
		if port := spec.text(probe + "/httpGet/port"); port != spec.text("ports/0/name") {
			p.t.Fatalf("the %s uses the undeclared port %q", probe, port)
		}
		server.awaitOK(spec.text(probe + "/httpGet/path"))
	}
	server.key = adminKey
	return server
}

// probe sends one of the manifest's probes once.
func (p pod) probe(server api, name string) error {
	_, err := server.request(http.MethodGet, p.objects.text(podSpec+"/containers/0/"+name+"/httpGet/path"), nil)
	return err
}

// terminate stops the pod within its grace period, and removes it.
func (p pod) terminate() {
	p.t.Helper()
	want := p.objects.text(podSpec + "/terminationGracePeriodSeconds")
	if got := p.inspect("Config/StopTimeout"); got != want {
		p.t.Errorf("the runtime waits %s s for the pod to stop, want %s", got, want)
	}
	p.podman("pod", "stop", p.podName)
	p.wantCleanExit()
	p.remove()
}

func (p pod) remove() { p.podman("pod", "rm", "--force", "--time=0", p.podName) }

// wantRefusal waits for the server to exit with a message, and removes the pod.
func (p pod) wantRefusal(texts ...string) {
	p.t.Helper()
	testkit.WaitFor(p.t, patience, "the server exits", func() bool { return p.inspect("RestartCount") != "0" })
	logs := p.logs()
	for _, text := range texts {
		if !strings.Contains(logs, text) {
			p.t.Errorf("want %q in the log:\n%s", text, logs)
		}
	}
	p.remove()
}

// newChartHost returns a host with the image, the chart's Secrets and a receiver.
func newChartHost(t *testing.T, secrets string) (*host, *receiver) {
	h := newHost(t)
	h.buildImage()
	h.write("secrets.yaml", secret("keys", "master-key", masterKey, "admin-key", adminKey)+secrets)
	h.podman("kube", "play", "secrets.yaml")
	return h, h.startReceiver("test", standardSignature)
}

// install plays the chart as a release.
func (h *host) install(release, values string, flags ...string) pod {
	h.t.Helper()
	flags = append(flags, "--name-template="+release, "--set=image.repository=localhost/surehook,image.tag=latest",
		`--set-json=settings={"allow-networks":["`+containerNetworks+`"],"inbox-events":5000000}`)
	manifest, err := helm("template", values, flags...)
	must(h.t, err)
	return h.play(manifest)
}

func TestChartOnSQLite(t *testing.T) {
	h, r := newChartHost(t, secret("other", "master-key", strings.Repeat("f", 64), "admin-key", adminKey)+secret("providers", "shop", sourceToken))
	p := h.install("surehook", onSQLite)
	server := p.awaitProbes()
	p.wantConfined()
	p.wantNoNewPrivileges()
	server.subscribe()
	r.await(server.publish())

	r.wantDeliveryAcross(server.publish, func() {
		p.terminate()
		h.install("surehook", onSQLite+",keys.existingSecret=other").wantRefusal("master key does not match")
		p = h.install("surehook", onSQLite+",sourceFiles.existingSecret=providers",
			`--set-json=sources=[{"name":"shop","type":"webhook","provider":"token","header":"Authorization","prefix":"Bearer ","secret_file":"/etc/surehook/sources/shop"}]`)
	})
	r.await(p.awaitProbes().sendInbound())
}

func TestChartOnPostgres(t *testing.T) {
	h, r := newChartHost(t, secret("db", "url", "postgres://surehook:test@postgres/surehook")+secret("empty", "url", ""))
	h.install("empty", onPostgres+",database.existingSecret=empty").wantRefusal("SUREHOOK_DATABASE", "is empty")

	// A pod waits for its database.
	first := h.install("first", allOptions)
	h.podman("run", "--detach", "--name=postgres", "--network=test", "--env=POSTGRES_USER=surehook", "--env=POSTGRES_PASSWORD=test", postgresImage(t))
	server := first.awaitProbes()
	first.wantConfined()
	first.wantNoNewPrivileges()
	server.subscribe()
	r.await(server.publish())

	// As in a rolling update, the new pod is ready before the old one stops.
	var second pod
	r.wantDeliveryAcross(server.publish, func() {
		second = h.install("second", allOptions)
		server = second.awaitProbes()
		first.terminate()
	})

	// Without its database, a pod gets no traffic, but is not restarted.
	h.podman("stop", "postgres")
	testkit.WaitFor(t, patience, "the readiness probe fails", func() bool { return second.probe(server, "readinessProbe") != nil })
	must(t, second.probe(server, "livenessProbe"))
	h.podman("start", "postgres")
	r.await(second.awaitProbes().publish())
	if restarts := second.inspect("RestartCount"); restarts != "0" {
		t.Errorf("the pod was restarted %s times", restarts)
	}
}
