package operator_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestRecoverAdminKey(t *testing.T) {
	t.Run("sqlite", func(t *testing.T) { testRecoverAdminKey(t, nil) })
	t.Run("postgres", func(t *testing.T) {
		testRecoverAdminKey(t, []string{"SUREHOOK_DATABASE=" + pgserver.Database(t), "SUREHOOK_DATABASE_SCHEMA=hooks"})
	})
}

func testRecoverAdminKey(t *testing.T, database []string) {
	data := t.TempDir()
	issue := func(want int, says string) string {
		t.Helper()
		code, out, errs := clitest.Run(t, database, "", "recover-admin-key", "--json", "--data", data)
		if code != want || !strings.Contains(errs, says) {
			t.Fatalf("exit %d, want %d and %q\n%s%s", code, want, says, out, errs)
		}
		return out
	}
	for range 2 { // the first call must not create a store
		issue(kit.ExitNotFound, "there is no store in")
	}
	if files, err := os.ReadDir(data); err != nil || len(files) > 0 {
		t.Fatal(files, err)
	}
	s := clitest.Serve(t, data, append([]string{"SUREHOOK_ADMIN_KEY=" + clitest.AdminKey}, database...))
	if database == nil {
		issue(kit.ExitFailed, "stop that process first")
		s.Stop(os.Interrupt)
	}
	var issued struct{ ID, Key string }
	if err := json.Unmarshal([]byte(issue(kit.ExitOK, "")), &issued); err != nil {
		t.Fatal(err)
	}
	if database == nil {
		s = clitest.Serve(t, data, nil)
	}
	defer s.Stop(os.Interrupt)
	code, out, errs := clitest.Run(t, []string{"SUREHOOK_URL=" + s.URL, "SUREHOOK_KEY=" + issued.Key}, "", "audit", "--json")
	if code != 0 || !strings.Contains(out, "recover-admin-key") || !strings.Contains(out, issued.ID) || strings.Contains(out, issued.Key) {
		t.Errorf("audit: exit %d\n%s%s", code, out, errs)
	}
	if code, _, errs := clitest.Run(t, []string{"SUREHOOK_URL=" + s.URL, "SUREHOOK_KEY=" + clitest.AdminKey}, "", "keys", "revoke", issued.ID); code != 0 {
		t.Errorf("the earlier key cannot revoke the new one: %s", errs)
	}
}
