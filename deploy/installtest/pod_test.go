//go:build linux

package installtest

import (
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const allowLoopback = "--set-json=settings={\"allow-networks\":[\"127.0.0.0/8\"],\"inbox-events\":5000000}"

func keySecrets() map[string]string {
	return map[string]string{"keys/master-key": masterKey, "keys/admin-key": adminKey}
}

// applyPod sets up the rendered pod as the kubelet would. Secrets are keyed by name/field.
func (c *container) applyPod(objects document, secrets map[string]string) {
	pod := objects.at(podSpec)
	spec, security := pod.at("containers/0"), pod.at("securityContext").fields()
	c.user.Uid, c.user.Gid = uint32(security["runAsUser"].(int)), uint32(security["runAsGroup"].(int))
	c.user.Groups = []uint32{uint32(security["fsGroup"].(int))}
	c.port, c.args = spec.text("ports/0/containerPort"), nil
	for _, arg := range spec.list("args") {
		c.args = append(c.args, fmt.Sprint(arg.value))
	}
	for _, v := range spec.list("env") {
		c.env[v.text("name")] = v.text("value")
		if ref := v.at("valueFrom/secretKeyRef"); ref.value != nil {
			c.env[v.text("name")] = secrets[ref.text("name")+"/"+ref.text("key")]
		}
	}
	mounts := map[string]string{}
	for _, m := range spec.list("volumeMounts") {
		mounts[m.text("name")] = c.root + m.text("mountPath")
	}
	for _, v := range pod.list("volumes") {
		dir := mounts[v.text("name")]
		must(c.t, os.MkdirAll(dir, 0o755))
		switch secret := v.at("secret"); {
		case secret.value != nil:
			for _, item := range secret.list("items") {
				c.project(dir, item.text("path"), secrets[secret.text("secretName")+"/"+item.text("key")], os.FileMode(secret.fields()["defaultMode"].(int)))
			}
		case v.text("configMap/name") == objects.text("ConfigMap/metadata/name"):
			for name, text := range objects.at("ConfigMap/data").fields() {
				c.project(dir, name, text.(string), 0o644)
			}
		default:
			c.applyFSGroup(dir)
		}
	}
}

// project writes a file of a Secret or ConfigMap volume: root's, behind a symbolic link.
func (c *container) project(dir, name, text string, mode os.FileMode) {
	file, link := filepath.Join(dir, "..data", name), filepath.Join(dir, name)
	must(c.t, os.MkdirAll(filepath.Dir(file), 0o755))
	must(c.t, os.RemoveAll(file))
	must(c.t, os.RemoveAll(link))
	must(c.t, os.WriteFile(file, []byte(text), mode))
	must(c.t, os.Symlink(file, link))
	c.own(file, 0, c.user.Groups[0], mode|0o440)
}

func (c *container) applyFSGroup(dir string) {
	must(c.t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		return os.Chmod(path, info.Mode()|0o660)
	}))
	c.own(dir, 0, c.user.Groups[0], 0o775|os.ModeSetgid)
}

func TestSQLitePodKeepsItsKeyThroughAnUpgrade(t *testing.T) {
	installTier(t)
	c, secrets, install := newContainer(t), keySecrets(), render(t, "", allowLoopback)
	c.applyPod(install, secrets)
	stop := c.start()
	for _, probe := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
		resp, err := http.Get("http://" + c.addr + install.text(podSpec+"/containers/0/"+probe+"/httpGet/path"))
		must(t, err)
		must(t, resp.Body.Close())
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", probe, resp.Status)
		}
	}
	deliver := c.subscribe()
	deliver(c)
	stop()

	secrets["other/master-key"], secrets["other/admin-key"] = strings.Repeat("f", 64), adminKey
	c.applyPod(render(t, "keys.existingSecret=other", "--is-upgrade"), secrets)
	_, err := output(c.command(c.args...))
	wantError(t, err, "exit status")
	wantError(t, err, "master key does not match")

	c.applyPod(render(t, "image.tag=b", allowLoopback, "--is-upgrade"), secrets)
	c.start()
	deliver(c)
}

func TestPostgresPodRefusesAnEmptyAddress(t *testing.T) {
	installTier(t)
	c, secrets := newContainer(t), keySecrets()
	secrets["db/url"] = ""
	c.applyPod(render(t, onPostgres), secrets)
	_, err := output(c.command(c.args...))
	wantError(t, err, "exit status")
	wantError(t, err, "SUREHOOK_DATABASE")
	wantError(t, err, "surehook.db")
}
