package clitest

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

// Server is a command that listens, running in a child process of the test binary.
type Server struct {
	T      *testing.T
	Cmd    *exec.Cmd
	URL    string
	Output Journal       // standard error
	Ended  chan struct{} // closed when the process closes standard error
}

// Journal is the output that a process has written so far.
type Journal struct{ testkit.Buffer }

// Wait waits until the output contains phrase more than n times.
func (j *Journal) Wait(t *testing.T, phrase string, n int) {
	t.Helper()
	if !testkit.Eventually(time.Minute, func() bool { return strings.Count(j.String(), phrase) > n }) {
		t.Fatalf("waited a minute for %q:\n%s", phrase, j)
	}
}

// Listens matches the line that a server prints at startup, and captures its URL.
var Listens = regexp.MustCompile(`listens on (http://\S+),`)

// Serve starts a server and waits until it listens.
func Serve(t *testing.T, data string, environ []string, args ...string) *Server {
	t.Helper()
	return Spawn(t, environ, append([]string{"serve", "--listen", "127.0.0.1:0", "--data", data, "--allow-networks", "127.0.0.1/32"}, args...)...)
}

// Spawn starts a command that listens, and waits until it does.
func Spawn(t *testing.T, environ []string, args ...string) *Server {
	t.Helper()
	bin, err := exec.LookPath("surehook") // testscript puts it on the PATH
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{T: t, Ended: make(chan struct{})}
	s.Cmd = exec.Command(bin, args...)
	s.Cmd.Env = append(os.Environ(), environ...)
	pipe, err := s.Cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Cmd.Process.Kill() }) // normally the process has already exited
	lines := bufio.NewReader(pipe)
	for s.URL == "" {
		line, err := lines.ReadString('\n')
		_, _ = io.WriteString(&s.Output, line)
		if err != nil {
			t.Fatalf("it ended before it listened:\n%s", &s.Output)
		}
		if m := Listens.FindStringSubmatch(line); m != nil {
			s.URL = m[1]
		}
	}
	go func() {
		defer close(s.Ended)
		_, _ = io.Copy(&s.Output, lines)
	}()
	return s
}

// Stop sends signals and returns the exit code.
func (s *Server) Stop(signals ...os.Signal) int {
	s.T.Helper()
	for _, sig := range signals {
		if err := s.Cmd.Process.Signal(sig); err != nil {
			s.T.Fatal(err)
		}
	}
	select {
	case <-s.Ended:
	case <-time.After(2 * time.Minute):
		s.T.Errorf("the server did not stop:\n%s", &s.Output)
		return -1
	}
	err := s.Cmd.Wait()
	if err != nil && s.Cmd.ProcessState.ExitCode() < 0 {
		s.T.Fatal(err)
	}
	return s.Cmd.ProcessState.ExitCode()
}

// Post sends a JSON body to the API, and returns the status and the decoded response.
func (s *Server) Post(key, path, body string) (int, map[string]any) {
	s.T.Helper()
	req, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, s.URL+path, strings.NewReader(body))
	if err != nil {
		s.T.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+key)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		s.T.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var v map[string]any
	if err := json.NewDecoder(resp.Body).Decode(&v); err != nil {
		s.T.Fatal(err)
	}
	return resp.StatusCode, v
}
