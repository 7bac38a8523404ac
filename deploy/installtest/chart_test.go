//go:build linux

package installtest

import (
	"os/exec"
	"reflect"
	"testing"
)

const (
	required   = "image.repository=registry.example/surehook,image.tag=a,keys.existingSecret=keys"
	onPostgres = "database.existingSecret=db,replicaCount=2"
	allOptions = onPostgres + ",ingress.enabled=true,ingress.host=hooks.example.com,ingress.tlsSecret=tls,ingress.className=web," +
		"serviceMonitor.enabled=true,serviceMonitor.labels.team=ops,serviceMonitor.existingSecret=scrape,settings.metrics-auth=key," +
		"podLabels.team=ops,podAnnotations.a=b,nodeSelector.disk=ssd,tolerations[0].operator=Exists,serviceAccountName=hooks," +
		"extraEnv[0].name=TZ,extraEnv[0].value=UTC"
	podSpec = "Deployment/spec/template/spec"
)

func helm(verb, values string, flags ...string) (string, error) {
	args := []string{verb, "../helm/surehook", "--kube-version=1.30.0", "--set", required, "--set", values}
	return output(exec.Command("helm", append(args, flags...)...))
}

// render returns the chart's objects by kind.
func render(t *testing.T, values string, flags ...string) document {
	t.Helper()
	out, err := helm("template", values, flags...)
	must(t, err)
	return byKind(t, out)
}

func byKind(t *testing.T, manifest string) document {
	objects := map[string]any{}
	for _, d := range parse(t, manifest) {
		objects[d.text("kind")] = d.value
	}
	return document{objects}
}

func TestChartRefusesUnsafeValues(t *testing.T) {
	installTier(t)
	for values, want := range map[string]string{
		"replicaCount=2":                                        "SQLite supports only one replica",
		"replicaCount=two":                                      "replicaCount",
		"persistence.size=10GB":                                 "size",
		"ingress.host=https://a.example":                        "host",
		"settings.gh-command=false":                             "gh-command",
		"settings.console-listen=:9000":                         "use service.port",
		"replicas=2":                                            "replicas",
		"image.tag=":                                            "image.tag are required",
		"keys.existingSecret=":                                  "keys.existingSecret is required",
		"ingress.enabled=true":                                  "ingress.host is required",
		"shutdownGraceSeconds=601":                              "shutdownGraceSeconds",
		"settings.data=/tmp":                                    "use persistence",
		"settings.database=dbname":                              "use database.existingSecret",
		"settings.master-key-file=/other":                       "use keys.existingSecret",
		"extraEnv[0].name=SUREHOOK_MASTER_KEY":                  "use keys.existingSecret",
		"serviceMonitor.enabled=true,settings.metrics-auth=key": "serviceMonitor.existingSecret is required",
	} {
		_, err := helm("template", values)
		wantError(t, err, want)
	}
}

// Argo CD renders without a cluster, where a generated key would change on every sync.
func TestChartNeverWritesTheMasterKey(t *testing.T) {
	installTier(t)
	for _, values := range []string{"", allOptions} {
		install := render(t, values)
		if install.text("Secret") != "" {
			t.Error("the chart renders a Secret")
		}
		if !reflect.DeepEqual(install, render(t, values)) || !reflect.DeepEqual(install, render(t, values, "--is-upgrade")) {
			t.Error("the same values render different objects")
		}
	}
}

func TestChartObjects(t *testing.T) {
	installTier(t)
	for values, fields := range map[string]map[string]string{
		"": {
			"Deployment/spec/strategy/type":                         "Recreate",
			"PersistentVolumeClaim/spec/resources/requests/storage": "10Gi",
			"PodDisruptionBudget":                                   "", "Ingress": "", "ServiceMonitor": "",
		},
		"persistence.existingClaim=mine": {
			"PersistentVolumeClaim":                                "",
			podSpec + "/volumes/0/persistentVolumeClaim/claimName": "mine",
		},
		allOptions: {
			"PersistentVolumeClaim":                   "",
			"PodDisruptionBudget/spec/maxUnavailable": "1",
			"Ingress/spec/tls/0/secretName":           "tls",
			"ServiceMonitor/metadata/labels/team":     "ops",
			podSpec + "/nodeSelector/disk":            "ssd",
		},
	} {
		objects := render(t, values)
		for path, want := range fields {
			if got := objects.text(path); got != want {
				t.Errorf("with %q, %s is %q, want %q", values, path, got, want)
			}
		}
	}
}
