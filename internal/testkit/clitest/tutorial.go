package clitest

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
	// ExampleBlock matches a shell block, optionally followed by a comment such as <!-- the receiver
	// gets: A-17 -->.
	ExampleBlock = regexp.MustCompile("(?s)```sh\n(.*?)\n```\n(?:<!-- the (\\w+) \\w+: (.*?) -->)?")
	shellCommand = regexp.MustCompile(`.*<<'EOF'\n(?s:.*?)\nEOF|.+`) // a line, or one with a here-document
	placeholder  = regexp.MustCompile(`[a-z]+_…`)
	adminKeyFile = regexp.MustCompile(`admin key is in (\S+\.key)`)
)

// Tutorial runs the manual's shell examples on free ports.
type Tutorial struct {
	t                     *testing.T
	Dir                   string // the commands' working directory
	Exports               string // shell lines that run before each command
	server, receiver, mcp string
}

// NewTutorial chooses free ports and a working directory for the examples.
func NewTutorial(t *testing.T) *Tutorial {
	testkit.Program(t, "curl")
	server, receiver := httptest.NewUnstartedServer(nil), httptest.NewUnstartedServer(nil)
	defer server.Close()
	defer receiver.Close()
	u := &Tutorial{t: t, Dir: t.TempDir(), server: server.Listener.Addr().String(), receiver: receiver.Listener.Addr().String()}
	mcp := httptest.NewUnstartedServer(nil)
	defer mcp.Close()
	u.mcp = mcp.Listener.Addr().String()
	u.Exports = "export SUREHOOK_LISTEN=" + u.server + " PURPLE_WOLF_RELAY_ADMIN_ADDR=" + u.server + " SUREHOOK_URL=http://" + u.server + "\n"
	return u
}

// printed returns the text of a stream: server, receiver or output.
func (u *Tutorial) printed(stream string) string {
	text, _ := os.ReadFile(filepath.Join(u.Dir, stream)) // missing until first used
	return string(text)
}

// adminKey reads the file that the server names, because its output is not a terminal here.
func (u *Tutorial) adminKey() string {
	named := adminKeyFile.FindStringSubmatch(u.printed("server"))
	if named == nil {
		return ""
	}
	return u.printed(named[1])
}

func (u *Tutorial) await(what string, done func() bool) {
	if !testkit.Eventually(time.Minute, done) {
		u.t.Fatalf("timed out waiting for %s\n%s%s%s", what, u.printed("server"), u.printed("receiver"), u.printed("output"))
	}
}

func (u *Tutorial) shell(line, stream string) *exec.Cmd {
	command := exec.CommandContext(u.t.Context(), "sh", "-c", u.Exports+"exec >>"+stream+" 2>&1\nexec "+line)
	command.Dir = u.Dir
	return command
}

func (u *Tutorial) start(line, stream, address string) {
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

func (u *Tutorial) run(line string) {
	line = strings.NewReplacer("127.0.0.1:8080", u.server, "127.0.0.1:9000", u.receiver, "127.0.0.1:8090", u.mcp, "curl ", "curl -fsS ").Replace(line)
	line = placeholder.ReplaceAllStringFunc(line, func(name string) (value string) {
		pattern := regexp.MustCompile(strings.TrimSuffix(name, "…") + `[\w+/=-]{20,}`)
		u.await(name, func() bool {
			value = cmp.Or(pattern.FindString(u.adminKey()+u.printed("server")), pattern.FindString(u.printed("output")))
			return value != ""
		})
		return value
	})
	switch {
	case strings.HasPrefix(line, "go "), strings.HasPrefix(line, "make "):
	case strings.HasPrefix(line, "export "):
		u.Exports += line + "\n"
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

// Read returns a page, or with "page#anchor" the text up to the next heading.
func (u *Tutorial) Read(page string) string {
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

// RunBlocks runs matches of ExampleBlock.
func (u *Tutorial) RunBlocks(blocks [][]string) {
	for _, block := range blocks {
		for _, line := range shellCommand.FindAllString(strings.ReplaceAll(block[1], "\\\n", ""), -1) {
			u.run(line)
		}
		if stream, want := block[2], block[3]; want != "" {
			u.await(want, func() bool { return strings.Contains(u.printed(stream), want) })
		}
	}
}

// Follow runs the examples of the pages, and checks that the receiver verified every request.
func (u *Tutorial) Follow(pages ...string) {
	for _, page := range pages {
		blocks := ExampleBlock.FindAllStringSubmatch(u.Read(page), -1)
		if len(blocks) == 0 {
			u.t.Fatalf("%s has no examples", page)
		}
		u.RunBlocks(blocks)
	}
	if got := u.printed("receiver"); !strings.Contains(got, `"signature":"valid"`) || strings.Contains(got, `"status":4`) {
		u.t.Errorf("the receiver did not verify every request:\n%s", got)
	}
}
