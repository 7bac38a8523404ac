package cli

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

// server is a process of its own: this test's binary, as the surehook command.
type server struct {
	t      *testing.T
	cmd    *exec.Cmd
	url    string
	output journal
	ended  chan struct{}
}

// journal is what a process has written so far.
type journal struct{ testkit.Buffer }

// wait waits until the text holds a phrase more than n times.
func (j *journal) wait(t *testing.T, phrase string, n int) {
	t.Helper()
	if !testkit.Eventually(time.Minute, func() bool { return strings.Count(j.String(), phrase) > n }) {
		t.Fatalf("waited a minute for %q:\n%s", phrase, j)
	}
}

var listens = regexp.MustCompile(`listens on (http://\S+),`)

// serve starts a server and waits until it listens.
func serve(t *testing.T, data string, environ []string, args ...string) *server {
	t.Helper()
	return spawn(t, environ, append([]string{"serve", "--listen", "127.0.0.1:0", "--data", data, "--allow-networks", "127.0.0.1/32"}, args...)...)
}

// spawn starts a command that listens, and waits until it does.
func spawn(t *testing.T, environ []string, args ...string) *server {
	t.Helper()
	bin, err := exec.LookPath("surehook") // testscript puts it into the path
	if err != nil {
		t.Fatal(err)
	}
	s := &server{t: t, ended: make(chan struct{})}
	s.cmd = exec.Command(bin, args...)
	s.cmd.Env = append(os.Environ(), environ...)
	pipe, err := s.cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.cmd.Process.Kill() }) // it has ended, if all went well
	lines := bufio.NewReader(pipe)
	for s.url == "" {
		line, err := lines.ReadString('\n')
		_, _ = io.WriteString(&s.output, line)
		if err != nil {
			t.Fatalf("it ended before it listened:\n%s", &s.output)
		}
		if m := listens.FindStringSubmatch(line); m != nil {
			s.url = m[1]
		}
	}
	go func() {
		defer close(s.ended)
		_, _ = io.Copy(&s.output, lines)
	}()
	return s
}

// stop sends signals and returns the exit code.
func (s *server) stop(signals ...os.Signal) int {
	s.t.Helper()
	for _, sig := range signals {
		if err := s.cmd.Process.Signal(sig); err != nil {
			s.t.Fatal(err)
		}
	}
	select {
	case <-s.ended:
	case <-time.After(2 * time.Minute):
		s.t.Errorf("the server did not stop:\n%s", &s.output)
		return -1
	}
	err := s.cmd.Wait()
	if err != nil && s.cmd.ProcessState.ExitCode() < 0 {
		s.t.Fatal(err)
	}
	return s.cmd.ProcessState.ExitCode()
}

func (s *server) post(key, path, body string) (int, map[string]any) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.url+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+key)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var v map[string]any
	if err := json.NewDecoder(resp.Body).Decode(&v); err != nil {
		s.t.Fatal(err)
	}
	return resp.StatusCode, v
}
