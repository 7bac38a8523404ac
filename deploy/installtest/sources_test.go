//go:build linux

package installtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/source"
)

const withSource = "sources[0].name=pay,sources[0].type=webhook,sources[0].provider=stripe,sources[0].secret_env=PAY"

func TestChartMountsSources(t *testing.T) {
	installTier(t)
	objects := render(t, withSource+",sourceFiles.existingSecret=providers")
	path := filepath.Join(t.TempDir(), "sources.yaml")
	must(t, os.WriteFile(path, []byte(objects.text("ConfigMap/data/sources.yaml")), 0o600))
	sources, err := source.Load(path, func(name string) (string, bool) { return "secret", name == "PAY" })
	must(t, err)
	if len(sources) != 1 || sources[0].Name != "pay" {
		t.Errorf("%+v", sources)
	}
	for _, want := range []string{"SUREHOOK_SOURCES", "/etc/surehook/config/sources.yaml", "/etc/surehook/sources", "providers"} {
		if !strings.Contains(objects.text(podSpec), want) {
			t.Errorf("the pod has no %s", want)
		}
	}
	const annotations = "Deployment/spec/template/metadata/annotations"
	if objects.text(annotations) == render(t, withSource+",sources[0].tenant=acme").text(annotations) {
		t.Error("a changed source does not restart the pods")
	}
	for values, want := range map[string]string{
		",sources[0].secret=x":        "use secret_file",
		",sources[0].sasl.password=x": "use password_file",
		",sources[0].tenant=12345678": "tenant",
		",settings.sources=/other":    "settings.sources",
	} {
		_, err := helm("template", withSource+values)
		wantError(t, err, want)
	}
}
