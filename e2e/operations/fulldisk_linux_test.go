package operations

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	mib            = 1 << 20
	largeEventSize = 256 << 10
	// One event in keptEvery is the healthy tenant's. On PostgreSQL, a copy of them does not fit in the reserve.
	keptEvery = 3
)

// smallVolume mounts a file system that can fill up.
func smallVolume(t *testing.T, size int) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "surehook-volume-") //nolint:usetesting // PostgreSQL's user cannot enter t.TempDir
	check(t, err)
	t.Cleanup(func() { check(t, os.Remove(dir)) })
	err = unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=0755", size))
	if errors.Is(err, unix.EPERM) || errors.Is(err, unix.EACCES) {
		t.Skip("mounting a volume needs root with CAP_SYS_ADMIN")
	}
	check(t, err)
	t.Cleanup(func() { check(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

func TestRecoveringFromAFullDisk(t *testing.T) {
	testkit.Needs(t, "root")
	t.Parallel()
	t.Run("SQLite", func(t *testing.T) {
		t.Parallel()
		volume := smallVolume(t, 136*mib)
		node := nodetest.New(t, "")
		node.Args = append(node.Args, "--data", filepath.Join(volume, "data"))
		rehearseRecovery(t, node, false, "")
	})
	for name, c := range map[string]struct {
		volume   int
		settings map[string]string
		managed  bool // step 2 was done in the provider's settings, and no role may change them
	}{
		// At this size, a new log segment fills the volume, and the server panics.
		"PostgreSQL": {250 * mib, map[string]string{"max_wal_size": "1GB"}, false},
		// The tables fill the volume.
		"PostgreSQL with a small log": {264 * mib, map[string]string{"max_wal_size": "32MB", "checkpoint_completion_target": "0"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // most of its time is spent waiting for the next refill
			server, err := pgserver.Start(t.Context(), pgserver.Config{Dir: smallVolume(t, c.volume), Settings: c.settings})
			check(t, err)
			t.Cleanup(func() {
				if log := server.Log(); t.Failed() {
					t.Log(log[max(len(log)-4000, 0):])
				}
				check(t, server.Close())
			})
			admin := server.DSN("postgres")
			column(t, admin, `CREATE ROLE surehook LOGIN; GRANT CREATE ON DATABASE postgres TO surehook`)
			node := nodetest.New(t, strings.Replace(admin, "//postgres@", "//surehook@", 1))
			node.Env = append(node.Env, "SUREHOOK_DATABASE_RESERVE=true")
			operator := ""
			if !c.managed {
				column(t, admin, `CREATE ROLE operator LOGIN; `+recoveryGrants(t))
				operator = strings.Replace(admin, "//postgres@", "//operator@", 1)
			}
			rehearseRecovery(t, node, true, operator)
		})
	}
}

// rehearseRecovery lets acme fill the disk, and follows the manual. Without operatorDSN, it leaves out the psql commands.
func rehearseRecovery(t *testing.T, node *nodetest.Node, onPostgres bool, operatorDSN string) {
	t.Helper()
	receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: http.StatusOK} })
	node.Start()
	node.Call("POST", "/v1/webhooks", `{"target":"pull","tenant_id":"acme"}`)
	endpoint := node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"tenant_id":"globex"}`, receiver.URL)).Get("id").Str
	node.Call("PATCH", "/v1/webhooks/"+endpoint, `{"paused":true}`)
	accepted := fillDisk(t, node)
	testkit.WaitFor(t, patience, "usage, which lags by a few seconds, to be stored on the full disk", func() bool {
		top := node.Call("GET", "/v1/usage?group_by=tenant&sort=bytes", "").Get("items")
		return top.Get("#").Int() == 2 && top.Get("0.tenant_id").Str == "acme"
	})

	for _, step := range recoverySteps(t) {
		if !onPostgres && strings.HasPrefix(step.text, "On PostgreSQL") {
			continue
		}
		if operatorDSN == "" {
			step.commands, _, _ = strings.Cut(step.commands, "psql")
		}
		output, err := runStep(t, node, operatorDSN, step.commands)
		if err != nil && onPostgres {
			// As the manual says: a refill can restart PostgreSQL, and an interrupted step is repeated.
			testkit.WaitFor(t, patience, "PostgreSQL to be back", func() bool {
				status, _, _ := node.Request(nodetest.AdminKey, http.MethodGet, "/v1/usage", "")
				return status == http.StatusOK
			})
			output, err = runStep(t, node, operatorDSN, step.commands)
		}
		check(t, err)
		if strings.Contains(step.commands, "surehook usage") && !regexp.MustCompile(`(?s)acme.*globex`).MatchString(output) {
			t.Errorf("acme is not the largest tenant:\n%s", output)
		}
	}

	event, data := largeEvent("globex", "after")
	accepted["after"] = data
	publish(t, node, event)
	expectNoProblem(t, node)
	node.Call("PATCH", "/v1/webhooks/"+endpoint, `{"paused":false}`)
	testkit.WaitFor(t, patience, "every event of the healthy tenant", func() bool {
		for _, r := range receiver.Requests() {
			if data, ok := accepted[r.ID()]; ok && strings.Contains(string(r.Body), data) {
				delete(accepted, r.ID())
			}
		}
		return len(accepted) == 0
	})
}

func largeEvent(tenant, id string) (event, data string) {
	random := make([]byte, base64.StdEncoding.DecodedLen(largeEventSize))
	_, _ = rand.Read(random) // never fails
	data = base64.StdEncoding.EncodeToString(random)
	return fmt.Sprintf(`{"id":%q,"type":"a","tenant_id":%q,"data":%q}`, id, tenant, data), data
}

// fillDisk publishes until the node refuses events for good, and returns globex's accepted data by ID.
func fillDisk(t *testing.T, node *nodetest.Node) map[string]string {
	t.Helper()
	accepted := map[string]string{}
	n := 0
	testkit.WaitFor(t, patience, "the disk to be full", func() bool {
		for ; ; n++ {
			tenant := "acme"
			if n%keptEvery == 0 {
				tenant = "globex"
			}
			id := fmt.Sprint("event-", n)
			event, data := largeEvent(tenant, id)
			status, body, err := node.Request(nodetest.AdminKey, http.MethodPost, "/v1/events", event)
			check(t, err)
			switch {
			case status == http.StatusServiceUnavailable: // PostgreSQL may be restarting after a panic
				n++ // the outcome is unknown
				return strings.Contains(body.Raw, "free some space to publish again")
			case status != http.StatusAccepted:
				t.Fatalf("publishing: %d %s", status, body.Raw)
			case tenant == "globex":
				accepted[id] = data
			}
		}
	})
	t.Logf("the disk is full after %d events", n)
	if problem := node.Call("GET", "/v1/problems", "").Get(`items.#(code=="disk_full").message`).Str; !strings.Contains(problem, "surehook usage --top") {
		t.Errorf("the problem does not lead to the largest tenants: %q", problem)
	}
	return accepted
}

type recoveryStep struct{ text, commands string }

// recoverySteps reads the numbered steps of the manual.
func recoverySteps(t *testing.T) (steps []recoveryStep) {
	t.Helper()
	page, err := os.ReadFile("../../docs/full-disk.md")
	check(t, err)
	_, section, _ := strings.Cut(string(page), "# Recover from a full disk\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, match := range regexp.MustCompile("(?s)\n\\d\\. (.*?)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		steps = append(steps, recoveryStep{text: match[1], commands: match[2]})
	}
	if len(steps) == 0 {
		t.Fatal("the manual has no procedure")
	}
	return steps
}

func recoveryGrants(t *testing.T) string {
	t.Helper()
	return manualBlocks(t, "full-disk.md", "Grants for the recovery", "sql")[0]
}

func runStep(t *testing.T, node *nodetest.Node, operatorDSN, commands string) (string, error) {
	t.Helper()
	postgres, err := pgserver.Find()
	check(t, err)
	bin := t.TempDir()
	check(t, os.Symlink(testkit.Binary(t), filepath.Join(bin, "surehook")))
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", commands)
	cmd.Env = append([]string{"PATH=" + bin + ":" + postgres, "SUREHOOK_URL=http://" + node.Addr, "SUREHOOK_KEY=" + nodetest.AdminKey,
		"OPERATOR_DATABASE=" + operatorDSN}, node.Env...)
	output, err := cmd.CombinedOutput()
	t.Logf("%s\n%s", strings.TrimSpace(commands), output)
	return string(output), err
}
