//go:build linux

package installtest

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	relaySecret = "the-signing-secret-of-the-subscriber"
	relayLog    = "/var/log/traefik/traefik.log"
	relayConfig = `{sources: [{type: log_tail, path: %q, from_beginning: true}], subscribers: [{id: siem, url: %q, secret_env: SIEM_SECRET}]}`
	auditLine   = `2026-05-25T17:30:02Z INF {"action":"block","blocked_rule":%q,"would_block_rules":[]} middlewareName=waf@file` + "\n"
)

// relaySubscriber starts a subscriber, and returns the relay's configuration. deliver logs a
// blocked request, and waits for it to arrive with a valid signature.
func (c *container) relaySubscriber() (config string, deliver func()) {
	var received testkit.Buffer
	subscriber := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a partial body fails verification
		mac := hmac.New(sha256.New, []byte(relaySecret))
		fmt.Fprintf(mac, "%s.%s", r.Header.Get("X-PurpleWolf-Timestamp"), body)
		if r.Header.Get("X-PurpleWolf-Signature") == fmt.Sprintf("sha256=%x", mac.Sum(nil)) {
			fmt.Fprintf(&received, "%s\n", body)
		}
	}))
	c.t.Cleanup(subscriber.Close)
	return fmt.Sprintf(relayConfig, c.root+relayLog, subscriber.URL), func() {
		marker := rand.Text()
		log, err := os.OpenFile(c.root+relayLog, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		must(c.t, err)
		fmt.Fprintf(log, auditLine, marker)
		must(c.t, log.Close())
		testkit.WaitFor(c.t, time.Minute, "the subscriber has the signed event", func() bool { return strings.Contains(received.String(), marker) })
	}
}

// relayArgs sets the arguments, and returns the admin address. As in a real container, it
// differs from the address in the image's environment.
func (c *container) relayArgs(args []document, declaredPort string) (admin string) {
	admin = testkit.FreeAddr(c.t)
	local := strings.NewReplacer("=/", "="+c.root+"/", "0.0.0.0:"+declaredPort, admin)
	c.args = nil
	for _, arg := range args {
		c.args = append(c.args, local.Replace(fmt.Sprint(arg.value)))
	}
	if !strings.Contains(fmt.Sprint(c.args), admin) {
		c.t.Fatalf("the arguments are %q, want the declared port %s", c.args, declaredPort)
	}
	return admin
}

func TestRelayComposeServiceIsHealthyAndDelivers(t *testing.T) {
	installTier(t)
	out, err := composeConfig("relay.yaml", "RELAY_CONFIG=/srv/relay.yaml", "SIEM_SECRET="+relaySecret)
	must(t, err)
	service := parse(t, out)[0].at("services/relay")
	c := newContainer(t)
	config, deliver := c.relaySubscriber()
	for name, value := range service.at("environment").fields() {
		c.env[name] = fmt.Sprint(value)
	}
	for _, volume := range service.list("volumes") {
		target := c.root + volume.text("target")
		must(t, os.MkdirAll(filepath.Dir(target), 0o755))
		if volume.text("source") == "/srv/relay.yaml" {
			must(t, os.WriteFile(target, []byte(config), 0o644))
			continue
		}
		must(t, os.Mkdir(target, 0o755))
		if volume.text("type") == "volume" {
			c.own(target, c.user.Uid, c.user.Gid, 0o700)
		}
	}
	c.relayArgs(service.list("command"), service.text("ports/0/target"))
	c.start()
	deliver()
}

// relayManifest returns the manifest's objects by kind.
func relayManifest(t *testing.T) document {
	text, err := os.ReadFile("../kubernetes/relay.yaml")
	must(t, err)
	objects := map[string]any{}
	for _, object := range parse(t, string(text)) {
		objects[object.text("kind")] = object.value
	}
	return document{objects}
}

func TestRelayPodDeliversBeforeAndAfterARestart(t *testing.T) {
	installTier(t)
	c := newContainer(t)
	config, deliver := c.relaySubscriber()
	objects := relayManifest(t)
	objects.fields()["ConfigMap"] = parse(t, fmt.Sprintf(`{metadata: {name: purple-wolf-relay-config}, data: {relay.yaml: %q}}`, config))[0].value
	spec := objects.at(podSpec + "/containers/0")
	if spec.text("envFrom/0/secretRef/name") == "purple-wolf-relay-secrets" {
		c.env["SIEM_SECRET"] = relaySecret
	}
	imagePort := c.port
	for range 2 {
		c.applyPod(objects, map[string]string{"surehook-relay/master-key": masterKey})
		admin := c.relayArgs(spec.list("args"), c.port)
		c.port = imagePort
		stop := c.start()
		for _, probe := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
			_, err := output(c.command("healthcheck", "http://"+admin+spec.text(probe+"/httpGet/path")))
			must(t, err)
		}
		deliver()
		stop()
	}
}

func TestRelayManifestAppliesUnderRestrictedPodSecurity(t *testing.T) {
	installTier(t)
	c := startCluster(t)
	namespace := parse(t, `{metadata: {name: relay, labels: {pod-security.kubernetes.io/enforce: restricted}}}`)[0]
	_, err := c.request(http.MethodPost, "/api/v1/namespaces", namespace.value)
	must(t, err)
	objects := relayManifest(t)
	for kind, object := range objects.fields() {
		group := "/api/v1"
		if kind == "Deployment" {
			group = "/apis/apps/v1"
		}
		_, err := c.request(http.MethodPost, group+"/namespaces/relay/"+strings.ToLower(kind)+"s?fieldValidation=Strict", object)
		must(t, err)
	}
	must(t, c.admit("relay", objects.at("Deployment/spec/template")))
}
