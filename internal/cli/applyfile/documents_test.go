package applyfile_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/cli/applyfile"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
)

func TestDocumentsConvertHTML(t *testing.T) {
	path := filepath.Join(t.TempDir(), "paid.json")
	if err := os.WriteFile(path, []byte(`{"type":"object","description":"<b>Paid</b>"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	document, err := new(applyfile.Documents).Read(path, apidoc.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got := document.Types[0].Description; got != "**Paid**" {
		t.Errorf("the description is %q, want Markdown", got)
	}
}
