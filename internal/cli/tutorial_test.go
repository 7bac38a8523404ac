package cli

import (
	"cmp"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

var (
	// A shell block, optionally followed by a comment such as <!-- the receiver gets: A-17 -->.
	exampleBlock = regexp.MustCompile("(?s)```sh\n(.*?)\n```\n(?:<!-- the (\\w+) \\w+: (.*?) -->)?")
	shellCommand = regexp.MustCompile(`.*<<'EOF'\n(?s:.*?)\nEOF|.+`) // a line, or one with a here-document
	placeholder  = regexp.MustCompile(`[a-z]+_…`)
)

// tutorial runs the manual's shell examples on free ports.
type tutorial struct {
	t                     *testing.T
	dir, server, receiver string
	mcp                   string
	exports               string
}

func newTutorial(t *testing.T) *tutorial {
	testkit.Program(t, "curl")
	server, receiver := httptest.NewUnstartedServer(nil), httptest.NewUnstartedServer(nil)
	defer server.Close()
	defer receiver.Close()
	u := &tutorial{t: t, dir: t.TempDir(), server: server.Listener.Addr().String(), receiver: receiver.Listener.Addr().String()}
	mcp := httptest.NewUnstartedServer(nil)
	defer mcp.Close()
	u.mcp = mcp.Listener.Addr().String()
	u.exports = "export SUREHOOK_LISTEN=" + u.server + " PURPLE_WOLF_RELAY_ADMIN_ADDR=" + u.server + " SUREHOOK_URL=http://" + u.server + "\n"
	return u
}

// printed returns the text of a stream: server, receiver or output.
func (u *tutorial) printed(stream string) string {
	text, _ := os.ReadFile(filepath.Join(u.dir, stream)) // missing until first used
	return string(text)
}

func (u *tutorial) await(what string, done func() bool) {
	if !testkit.Eventually(time.Minute, done) {
		u.t.Fatalf("timed out waiting for %s\n%s%s%s", what, u.printed("server"), u.printed("receiver"), u.printed("output"))
	}
}

func (u *tutorial) shell(line, stream string) *exec.Cmd {
	command := exec.CommandContext(u.t.Context(), "sh", "-c", u.exports+"exec >>"+stream+" 2>&1\nexec "+line)
	command.Dir = u.dir
	return command
}

func (u *tutorial) start(line, stream, address string) {
	command := u.shell(line, stream)
	if err := command.Start(); err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() { _ = command.Wait() })
	u.await(line, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
}

func (u *tutorial) run(line string) {
	line = strings.NewReplacer("127.0.0.1:8080", u.server, "127.0.0.1:9000", u.receiver, "127.0.0.1:8090", u.mcp, "curl ", "curl -fsS ").Replace(line)
	line = placeholder.ReplaceAllStringFunc(line, func(name string) (value string) {
		pattern := regexp.MustCompile(strings.TrimSuffix(name, "…") + `[\w+/=-]{20,}`)
		u.await(name, func() bool {
			value = cmp.Or(pattern.FindString(u.printed("server")), pattern.FindString(u.printed("output")))
			return value != ""
		})
		return value
	})
	switch {
	case strings.HasPrefix(line, "go "), strings.HasPrefix(line, "make "):
	case strings.HasPrefix(line, "export "):
		u.exports += line + "\n"
	case strings.HasPrefix(line, "surehook serve"), strings.HasPrefix(line, "surehook relay") && !strings.Contains(line, "--check"):
		u.start(line, "server", u.server)
	case strings.HasPrefix(line, "surehook mcp"):
		u.start(line, "server", u.mcp)
	case strings.HasPrefix(line, "surehook listen"):
		u.start(line+" --json", "receiver", u.receiver)
	default:
		if err := u.shell(line, "output").Run(); err != nil {
			u.t.Fatalf("%s: %v\n%s", line, err, u.printed("output"))
		}
	}
}

// read returns a page, or with "page#anchor" the text up to the next heading.
func (u *tutorial) read(page string) string {
	path, anchor, isSection := strings.Cut(page, "#")
	root, err := testkit.ModuleRoot()
	if err != nil {
		u.t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		u.t.Fatal(err)
	}
	if !isSection {
		return string(text)
	}
	for section := range strings.SplitSeq(string(text), "\n##") {
		heading, body, _ := strings.Cut(strings.TrimLeft(section, "# "), "\n")
		if strings.EqualFold(strings.ReplaceAll(heading, " ", "-"), anchor) {
			return body
		}
	}
	return ""
}

// runBlocks runs matches of exampleBlock.
func (u *tutorial) runBlocks(blocks [][]string) {
	for _, block := range blocks {
		for _, line := range shellCommand.FindAllString(strings.ReplaceAll(block[1], "\\\n", ""), -1) {
			u.run(line)
		}
		if stream, want := block[2], block[3]; want != "" {
			u.await(want, func() bool { return strings.Contains(u.printed(stream), want) })
		}
	}
}

func (u *tutorial) follow(pages ...string) {
	for _, page := range pages {
		blocks := exampleBlock.FindAllStringSubmatch(u.read(page), -1)
		if len(blocks) == 0 {
			u.t.Fatalf("%s has no examples", page)
		}
		u.runBlocks(blocks)
	}
	if got := u.printed("receiver"); !strings.Contains(got, `"signature":"valid"`) || strings.Contains(got, `"status":4`) {
		u.t.Errorf("the receiver did not verify every request:\n%s", got)
	}
}
