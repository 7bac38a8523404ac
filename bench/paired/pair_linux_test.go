package paired

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// roleVariable makes the test binary act as a server or as a process to measure.
const roleVariable = "PAIRED_TEST_ROLE"

const (
	roleServer    = "server"
	roleSlow      = "slow"      // delays each delivery by slowDelay
	roleLossy     = "lossy"     // accepts its second event and drops it
	roleCrash     = "crash"     // exits on its second event
	roleInterrupt = "interrupt" // sends SIGUSR1 to the test on its second event

	slowDelay = 50 * time.Millisecond
)

func TestMain(m *testing.M) {
	switch role := os.Getenv(roleVariable); role {
	case "":
		m.Run()
	case roleWorker:
		work()
	default:
		fmt.Println(http.ListenAndServe(os.Args[len(os.Args)-1], fakeServer(role)))
	}
}

// fakeServer forwards each event to the one endpoint. It trusts the receiver
// through SSL_CERT_FILE, which fakeBuild sets.
func fakeServer(role string) http.Handler {
	var endpoint atomic.Value
	var events atomic.Int64
	mux := http.NewServeMux()
	mux.HandleFunc("GET /", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /v1/webhooks", func(w http.ResponseWriter, r *http.Request) {
		var in struct{ URL string }
		_ = json.NewDecoder(r.Body).Decode(&in) // a failure shows as lost events
		endpoint.Store(in.URL)
		fmt.Fprint(w, "{}")
	})
	mux.HandleFunc("POST /v1/events", func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a failure shows as a lost event
		if role == roleSlow {
			time.Sleep(slowDelay)
		}
		if events.Add(1) == 2 {
			switch role {
			case roleLossy:
				return
			case roleCrash:
				fmt.Println("simulated crash")
				os.Exit(1)
			case roleInterrupt:
				_ = syscall.Kill(os.Getppid(), syscall.SIGUSR1) // the test fails without it
				select {}
			}
		}
		if res, err := http.Post(endpoint.Load().(string), "application/json", bytes.NewReader(body)); err == nil {
			res.Body.Close()
		}
	})
	return mux
}

func fakeBuild(t *testing.T, role string) build {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	script := filepath.Join(t.TempDir(), role)
	content := fmt.Sprintf("#!/bin/sh\n%s=%s SSL_CERT_FILE=$SUREHOOK_CA_FILE SSL_CERT_DIR=/dev/null exec '%s' \"$@\"\n", roleVariable, role, self)
	if err := os.WriteFile(script, []byte(content), 0o700); err != nil {
		t.Fatal(err)
	}
	return build{name: role, binary: script}
}

// fakeRunner compares a server in the given role with a correct one. When the
// test ends, it checks that no process or file is left.
func fakeRunner(t *testing.T, treeRole string) *runner {
	t.Helper()
	r := &runner{
		tree:     fakeBuild(t, treeRole),
		commit:   fakeBuild(t, roleServer),
		pairs:    2,
		timing:   timing{warmUp: 20 * time.Millisecond, duration: 50 * time.Millisecond, stall: time.Millisecond}, // the fakes deliver before they respond
		progress: io.Discard,
	}
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	t.Cleanup(func() {
		if left, _ := os.ReadDir(tmp); len(left) > 0 {
			t.Errorf("files are left: %v", left)
		}
		if left, _ := children(os.Getpid()); len(left) > 0 {
			t.Errorf("processes are left: %v", left)
		}
	})
	return r
}

func TestSamplesFollowTheirBuildWhenTheOrderSwaps(t *testing.T) {
	r := fakeRunner(t, roleSlow)
	c, err := r.compare(t.Context(), storeSQLite, 100)
	if err != nil {
		t.Fatal(err)
	}
	if c.Pairs[0].TreeFirst == c.Pairs[1].TreeFirst {
		t.Error("both pairs have the same order")
	}
	for _, p := range c.Pairs {
		if got := [2]int{p.Tree.Events, p.Commit.Events}; got != [2]int{5, 5} {
			t.Errorf("measured %v events, want 5 on each side", got)
		}
		// A lower bound holds on a machine of any speed.
		if float64(p.Tree.P50) < float64(slowDelay.Milliseconds()) {
			t.Errorf("the slow build's sample is not the working tree's: %+v", p)
		}
	}
	if c.TreeBehind != r.pairs {
		t.Errorf("the slow build fell behind in %d of %d pairs", c.TreeBehind, r.pairs)
	}
}

func TestLostEventFailsTheRun(t *testing.T) {
	r := fakeRunner(t, roleLossy)
	_, err := r.compare(t.Context(), storeSQLite, 100)
	wantError(t, err, "lossy: 1 of 2 accepted events were not delivered")
}

func TestCrashIsReportedWithTheLog(t *testing.T) {
	_, err := fakeRunner(t, roleCrash).compare(t.Context(), storeSQLite, 100)
	wantError(t, err, "crash: publish:")
	wantError(t, err, "log ends with:\nsimulated crash")
}

func TestInterruptStopsTheServers(t *testing.T) {
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGUSR1)
	defer stop()
	_, err := fakeRunner(t, roleInterrupt).compare(ctx, storeSQLite, 100)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a cancellation", err)
	}
}
