//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The first argument with which go test calls this program.
const (
	wrapTest = "wrap-test"
	wrapTool = "wrap-tool"
)

const module = "github.com/surehook/surehook"

// The steps that a sample can measure.
const (
	stepCompile = "compile"
	stepLink    = "link"
	stepRun     = "run"
)

// A sample is the cost of one process and its descendants.
type sample struct {
	Package string
	Step    string
	User    time.Duration
	Kernel  time.Duration
	Elapsed time.Duration
}

// testSample names a test binary's package by its directory, in which go test runs it.
func testSample([]string) sample {
	dir, _ := os.Getwd() // without it, the sample counts for the root package
	for root := dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			return sample{Package: "." + strings.TrimPrefix(dir, root), Step: stepRun}
		}
	}
	return sample{Package: ".", Step: stepRun}
}

// toolSample names the package that a compiler, assembler or linker works on.
func toolSample(command []string) sample {
	s := sample{Package: packageName(os.Getenv("TOOLEXEC_IMPORTPATH")), Step: stepCompile}
	if filepath.Base(command[0]) == "link" {
		s.Step = stepLink
	}
	return s
}

// packageName maps a package, its tests and its test binary to the package's directory.
func packageName(importPath string) string {
	path, _, _ := strings.Cut(importPath, " ")
	path = strings.TrimSuffix(path, ".test")
	path = strings.TrimSuffix(path, "_test")
	if dir, ok := strings.CutPrefix(path, module); ok {
		return "." + dir
	}
	return "(dependencies)"
}

// wrap runs a command, appends its cost to the log, and returns its exit code.
func wrap(command []string, name func([]string) sample) (int, error) {
	// A process's time is added to the parent that waits for it. Adopting orphans
	// keeps the time of servers that outlive their parents.
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	started := time.Now()
	pid, err := start(command)
	if err != nil {
		return 0, err
	}
	code, err := reapUntil(pid)
	if err != nil {
		return 0, err
	}
	if slices.Contains(command, "-V=full") { // go asks each tool for its version
		return code, nil
	}
	s := name(command)
	s.Elapsed = time.Since(started)
	reapExited()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage); err != nil {
		return 0, err
	}
	s.User = time.Duration(usage.Utime.Nano())
	s.Kernel = time.Duration(usage.Stime.Nano())
	return code, appendSample(os.Getenv(logVariable), s)
}

func start(command []string) (int, error) {
	path, err := exec.LookPath(command[0])
	if err != nil {
		return 0, err
	}
	return syscall.ForkExec(path, command, &syscall.ProcAttr{Env: os.Environ(), Files: []uintptr{0, 1, 2}}) //nolint:gosec // go test chooses the command
}

// reapUntil waits for child processes until pid exits, and returns its exit code.
func reapUntil(pid int) (int, error) {
	for {
		var status syscall.WaitStatus
		exited, err := syscall.Wait4(-1, &status, 0, nil)
		if errors.Is(err, syscall.EINTR) {
			continue
		}
		if err != nil {
			return 0, err
		}
		if exited != pid {
			continue
		}
		if status.Signaled() {
			return 1, nil
		}
		return status.ExitStatus(), nil
	}
}

// reapExited collects the servers that exit with the test binary.
func reapExited() {
	const patience = 2 * time.Second
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		exited, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
		if err != nil { // no child is left
			return
		}
		if exited == 0 {
			<-poll.C
		}
	}
}

// appendSample uses a single write, so that concurrent wrappers do not interleave.
func appendSample(path string, s sample) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	return json.NewEncoder(file).Encode(s)
}

func readSamples(path string) ([]sample, error) {
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) { // go test ran nothing
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var samples []sample
	for decoder := json.NewDecoder(file); ; {
		var s sample
		err := decoder.Decode(&s)
		if errors.Is(err, io.EOF) {
			return samples, nil
		}
		if err != nil {
			return nil, err
		}
		samples = append(samples, s)
	}
}
