package app_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/apptest"
)

func TestTheFirstAdminKeyIsPrintedOnlyOnATerminal(t *testing.T) {
	for _, terminal := range []bool{true, false} {
		var said strings.Builder
		cfg := config.Default()
		cfg.Listen, cfg.Data = "127.0.0.1:0", filepath.Join(t.TempDir(), "data")
		a, err := app.Start(t.Context(), cfg, apptest.Seeded(t, app.Options{Log: t.Output(), Terminal: terminal, Notice: func(line string) { said.WriteString(line) }}))
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(cfg.Data, app.AdminKeyFile)
		saved, _ := os.ReadFile(path)
		if strings.Contains(said.String(), a.AdminKey) != terminal || strings.Contains(said.String(), path) == terminal || (string(saved) == a.AdminKey+"\n") == terminal {
			t.Errorf("terminal %t: the key should be either printed or saved, but got %q and the file %q", terminal, said.String(), saved)
		}
		if info, err := os.Stat(path); err == nil && runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("the file has the mode %v, want 0600", info.Mode())
		}
		if ignored, err := os.ReadFile(filepath.Join(cfg.Data, ".gitignore")); string(ignored) != "*\n" {
			t.Errorf("a new data directory should be ignored by Git, but got %q, %v", ignored, err)
		}
	}
}

func TestADirectoryWithOtherFilesIsNotHiddenFromGit(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	app.PrepareDataDir(dir)
	if _, err := os.Stat(filepath.Join(dir, ".gitignore")); err == nil {
		t.Error("a project's directory should get no .gitignore")
	}
}
