//go:build linux

package installtest

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	masterKey = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	adminKey  = "an-admin-key-for-the-installation-tests"
)

// container runs the binary as a local process. Its paths move below root and
// its port moves to a free one on loopback. Owners apply only if the test runs as root.
type container struct {
	t           *testing.T
	binary, key string
	root, addr  string
	chroot      string // the files of a built image, if any
	args        []string
	env         map[string]string
	user        syscall.Credential
	port        string
	healthcheck []string
}

func newContainer(t *testing.T) *container {
	root, err := os.MkdirTemp(filepath.Dir(binary), "root-")
	must(t, err)
	must(t, os.Chmod(root, 0o755))
	c := &container{t: t, binary: binary, key: adminKey, root: root, addr: testkit.FreeAddr(t), env: map[string]string{}}
	c.applyDockerfile()
	return c
}

func (c *container) own(path string, uid, gid uint32, mode os.FileMode) {
	if os.Geteuid() == 0 {
		must(c.t, os.Chown(path, int(uid), int(gid)))
	}
	must(c.t, os.Chmod(path, mode))
}

func (c *container) command(args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	c.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, c.binary, args...)
	cmd.Dir = c.root
	for name, value := range c.env {
		if name == "SUREHOOK_LISTEN" {
			if value != ":"+c.port {
				c.t.Fatalf("the server listens on %s, but the declared port is %s", value, c.port)
			}
			value = c.addr
		} else if filepath.IsAbs(value) {
			value = c.root + value
		}
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &c.user, Chroot: c.chroot}
	}
	return cmd
}

// start returns once the image's health check passes.
func (c *container) start() (stop func()) {
	cmd := c.command(c.args...)
	cmd.Stderr = c.t.Output()
	must(c.t, cmd.Start())
	exited := make(chan struct{})
	var result error
	go func() {
		result = cmd.Wait()
		close(exited)
	}()
	stop = func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have exited already
		<-exited
		must(c.t, result)
	}
	c.t.Cleanup(stop)
	for {
		_, err := output(c.command(c.healthcheck...))
		if err == nil {
			return stop
		}
		select {
		case <-exited:
			c.t.Fatalf("the server never became healthy: %v", err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (c *container) client(args ...string) document {
	cmd := c.command(append(args, "--json")...)
	cmd.Env = append(cmd.Env, "SUREHOOK_URL=http://"+c.addr, "SUREHOOK_KEY="+c.key)
	out, err := output(cmd)
	must(c.t, err)
	return parse(c.t, out)[0]
}

// subscribe registers a local receiver. The returned function publishes an
// event through a node and waits for it to arrive with a valid signature.
func (c *container) subscribe() (deliver func(*container)) {
	_, await := c.receive()
	return func(node *container) { await(node.publish()) }
}

func (c *container) publish() (marker string) {
	marker = rand.Text()
	c.client("events", "publish", "--type=order.paid", `--data={"order":"`+marker+`"}`)
	return marker
}

// receive registers a local receiver. await waits for a signed event that contains the marker.
func (c *container) receive() (id string, await func(marker string)) {
	type request struct {
		body   []byte
		header http.Header
	}
	requests := make(chan request, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a partial body fails verification
		requests <- request{body, r.Header}
	}))
	c.t.Cleanup(receiver.Close)
	endpoint := c.client("webhooks", "create", receiver.URL)
	verifier, err := standardwebhooks.NewWebhook(endpoint.text("secret"))
	must(c.t, err)
	return endpoint.text("id"), func(marker string) {
		for {
			select {
			case r := <-requests:
				must(c.t, verifier.Verify(r.body, r.header))
				if strings.Contains(string(r.body), marker) {
					return
				}
			case <-time.After(time.Minute):
				c.t.Fatal("the event was not delivered")
			}
		}
	}
}
