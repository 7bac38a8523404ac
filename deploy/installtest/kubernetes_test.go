//go:build linux

package installtest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

const kubeconfig = `{apiVersion: v1, kind: Config, current-context: test,
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}],
users: [{name: test, user: {token: %q}}],
contexts: [{name: test, context: {cluster: test, user: test}}]}`

// cluster is a Kubernetes API server without controllers or nodes, so no pod runs.
type cluster struct {
	api
	config string
}

// daemon runs a program until the test ends, and shows its log if the test fails.
func daemon(t *testing.T, program string, args ...string) {
	var log testkit.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the context has killed it
		if text := log.String(); t.Failed() {
			t.Logf("%s: %s", program, text[max(0, len(text)-4000):])
		}
	})
}

func startCluster(t *testing.T) *cluster {
	dir, address := t.TempDir(), testkit.FreeAddr(t)
	c := &cluster{api: api{t: t, url: "https://" + address, key: rand.Text()}, config: filepath.Join(dir, "kubeconfig")}
	cert, key := selfSigned(t, dir)
	tokens := filepath.Join(dir, "tokens.csv")
	must(t, os.WriteFile(tokens, []byte(c.key+",admin,1,system:masters\n"), 0o600))
	must(t, os.WriteFile(c.config, fmt.Appendf(nil, kubeconfig, c.url, cert, c.key), 0o600))

	etcd := "http://" + testkit.FreeAddr(t)
	daemon(t, "etcd", "--data-dir="+filepath.Join(dir, "etcd"), "--listen-client-urls="+etcd,
		"--advertise-client-urls="+etcd, "--listen-peer-urls=http://"+testkit.FreeAddr(t))
	host, port, err := net.SplitHostPort(address)
	must(t, err)
	daemon(t, "kube-apiserver", "--etcd-servers="+etcd, "--bind-address="+host, "--advertise-address="+host, "--secure-port="+port,
		"--endpoint-reconciler-type=none", // the default refuses a loopback address
		"--tls-cert-file="+cert, "--tls-private-key-file="+key, "--token-auth-file="+tokens, "--authorization-mode=RBAC",
		"--service-account-issuer="+c.url, "--service-account-key-file="+cert, "--service-account-signing-key-file="+key,
		"--disable-admission-plugins=ServiceAccount", // no controller creates the accounts
		"--service-cluster-ip-range=10.0.0.0/24")

	pem, err := os.ReadFile(cert)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	c.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	testkit.WaitFor(t, 3*time.Minute, "the API server is ready", func() bool {
		_, err := c.request(http.MethodGet, "/readyz", nil)
		return err == nil
	})
	return c
}

func (c *cluster) helm(namespace string, args ...string) {
	_, err := output(exec.CommandContext(c.t.Context(), "helm", append(args, "--kubeconfig", c.config, "--namespace", namespace)...))
	must(c.t, err)
}

// admit asks for a pod as the ReplicaSet controller would. Pod security is enforced only then.
func (c *cluster) admit(namespace string, template document) error {
	template.at("metadata").fields()["name"] = "pod"
	_, err := c.request(http.MethodPost, "/api/v1/namespaces/"+namespace+"/pods?dryRun=All", template.value)
	return err
}

func TestChartInstallsUpgradesAndRollsBackUnderRestrictedPodSecurity(t *testing.T) {
	installTier(t)
	c := startCluster(t)
	// A ServiceMonitor needs the Prometheus Operator's resource definition.
	for namespace, values := range map[string]string{"sqlite": withSource, "postgres": allOptions + ",serviceMonitor.enabled=false"} {
		labels := map[string]string{"pod-security.kubernetes.io/enforce": "restricted"}
		_, err := c.request(http.MethodPost, "/api/v1/namespaces", map[string]any{"metadata": map[string]any{"name": namespace, "labels": labels}})
		must(t, err)
		deployment := "/apis/apps/v1/namespaces/" + namespace + "/deployments/surehook"
		// apply returns the pod template and the settings that the cluster has after a Helm command.
		apply := func(args ...string) (pod, settings string) {
			c.helm(namespace, args...)
			template := c.get(deployment).at("spec/template")
			must(t, c.admit(namespace, template))
			return fmt.Sprint(template.value), c.get("/api/v1/namespaces/" + namespace + "/configmaps/surehook").text("data")
		}
		firstPod, firstSettings := apply("install", "surehook", "../helm/surehook", "--set", required, "--set", values)
		pod, settings := apply("upgrade", "surehook", "../helm/surehook", "--reuse-values", "--set", "settings.retain=24h")
		if pod == firstPod || !strings.Contains(settings, "retain: 24h") {
			t.Errorf("%s: a changed setting must be stored and restart the pods: %s", namespace, settings)
		}
		if pod, settings = apply("rollback", "surehook", "1"); pod != firstPod || settings != firstSettings {
			t.Errorf("%s: the rollback left %s and %s", namespace, pod, settings)
		}

		unrestricted := c.get(deployment).at("spec/template")
		delete(unrestricted.at("spec").fields(), "securityContext")
		wantError(t, c.admit(namespace, unrestricted), "violates PodSecurity")
		c.helm(namespace, "uninstall", "surehook")
	}
	if c.get("/api/v1/namespaces/sqlite/persistentvolumeclaims/surehook").text("metadata/deletionTimestamp") != "" {
		t.Error("uninstalling deletes the SQLite volume")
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
