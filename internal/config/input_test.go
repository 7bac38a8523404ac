package config

import (
	"strings"
	"testing"
	"time"
)

func loadWithWarnings(t *testing.T, src Source) (c Config, warnings string) {
	t.Helper()
	src.Warn = func(message string) { warnings += message + "\n" }
	c, err := Load(src)
	if err != nil {
		t.Fatal(err)
	}
	return c, warnings
}

func TestFileKeepsTextAsWritten(t *testing.T) {
	for _, name := range []string{"0123", "1.10", "33336676.569200954261", "1e3", "True", "2020-01-02"} {
		c, warnings := loadWithWarnings(t, Source{File: file(t, "\ufeff---\r\nportal-name: "+name+" # note\r\napi-version: 2026-10-01\nmax-in-flight: 1_000\nmax-webhooks: 010\n---\n")})
		if c.PortalName != name || c.APIVersion != "2026-10-01" || c.MaxInFlight != 1000 || c.MaxWebhooks != 10 || warnings != "" {
			t.Errorf("%s: %+v, warnings %q", name, c, warnings)
		}
	}
}

func TestTextThatYAMLDropsIsReported(t *testing.T) {
	for _, line := range []string{"portal-accent: #1d4ed8", "portal-accent: #1d4ed8\nsync: full", "portal-name: Team #1", "portal-name: &Co", "portal-name: !x y", "portal-name: [Beta]", "portal-name: Null"} {
		if _, warnings := loadWithWarnings(t, Source{File: file(t, line)}); !strings.Contains(warnings, "line 1: portal-") || !strings.Contains(warnings, "in quotes") {
			t.Errorf("%s: %q", line, warnings)
		}
	}
	if _, err := Load(Source{File: file(t, "sync: full\n---\nretain: 3d\n")}); err == nil || !strings.Contains(err.Error(), "line 2: a second YAML document") {
		t.Error(err)
	}
}

func TestUnknownVariablesWarnWithoutTheirValue(t *testing.T) {
	for name, meant := range map[string]string{"DATABASE_URL": "DATABASE", "RETENTION": "RETAIN", "PORT": "LISTEN", "LOG_LVL": "LOG_LEVEL", "DATA_DIR": "DATA", "CONFIG_FILE": "CONFIG", "memory": "MEMORY"} {
		_, warnings := loadWithWarnings(t, Source{Environ: []string{Prefix + name + "=hunter2"}})
		if !strings.Contains(warnings, "did you mean "+Prefix+meant+"?") || strings.Contains(warnings, "hunter2") {
			t.Errorf("%s: %q", name, warnings)
		}
	}
}

func TestKubernetesServiceVariablesAreIgnored(t *testing.T) {
	environ := []string{"SUREHOOK_KEY=k", "SUREHOOK_URL=u"}
	for _, service := range []string{"SUREHOOK", "SUREHOOK_POSTGRES", "SUREHOOK_DATABASE", "SUREHOOK_API"} {
		for suffix := range strings.FieldsSeq(`_PORT=tcp://10.0.0.1:80 _SERVICE_HOST=10.0.0.1 _SERVICE_PORT=80 _SERVICE_PORT_HTTP=80
			_PORT_80_TCP=tcp://10.0.0.1:80 _PORT_80_TCP_PROTO=tcp _PORT_80_TCP_PORT=80 _PORT_53_UDP_ADDR=10.0.0.1`) {
			environ = append(environ, service+suffix)
		}
	}
	if _, warnings := loadWithWarnings(t, Source{Environ: environ}); warnings != "" {
		t.Error(warnings)
	}
}

func TestSettingsAcceptCommonSpellings(t *testing.T) {
	c, _ := loadWithWarnings(t, Source{Flags: flags(t, "--retain", "3d", "--memory", "1.5GiB", "--log-level", "WARN", "--database", "host=db dbname=app"),
		Environ: []string{"SUREHOOK_CONSOLE=No\r", "SUREHOOK_OWN_HOSTS=a.com,\r\n b.com", "SUREHOOK_ADMIN_KEY=\ufeff0123456789abcdef\u200b"}})
	if c.Retain != 72*time.Hour || c.Memory != 3<<29 || c.LogLevel != "warn" || c.Console || len(c.OwnHosts) != 2 || c.AdminKey != "0123456789abcdef" {
		t.Errorf("%+v", c)
	}
}

func TestRangeErrorsGiveOneValidExample(t *testing.T) {
	for _, o := range table {
		if o.Value != "duration" && o.Value != "size" {
			continue
		}
		_, err := Load(Source{Environ: []string{o.Env + "=-1h"}})
		if err == nil || strings.Count(err.Error(), "\n") != 1 || strings.Contains(err.Error(), "0m0s") {
			t.Fatalf("%s: %v", o.Name, err)
		}
		_, example, _ := strings.Cut(err.Error(), "such as ")
		if example, _, _ = strings.Cut(example, ","); o.set(new(Config), example) != nil {
			t.Errorf("%s: invalid example in %v", o.Name, err)
		}
	}
}

func TestEmptyScopeSettingsAreReported(t *testing.T) {
	if _, err := Load(Source{Environ: []string{"SUREHOOK_GITHUB_WEBHOOK_SECRET=s", "SUREHOOK_GITHUB_WEBHOOK_TENANT="}}); err == nil || !strings.Contains(err.Error(), "is empty") {
		t.Error(err)
	}
}

func TestAnEmptySettingDoesNotSelectAnotherStore(t *testing.T) {
	for from, src := range map[string]Source{
		"SUREHOOK_DATABASE":        {Environ: []string{"SUREHOOK_DATABASE="}},
		"--database":               {Environ: []string{"SUREHOOK_DATABASE=host=db"}, Flags: flags(t, "--database", " ")},
		"line 1: database":         {File: file(t, "database:")},
		"SUREHOOK_DATABASE_SCHEMA": {Environ: []string{"SUREHOOK_DATABASE=host=db", "SUREHOOK_DATABASE_SCHEMA="}},
		"SUREHOOK_DATA":            {Environ: []string{"SUREHOOK_DATA="}},
		"SUREHOOK_OUTBOX":          {Environ: []string{"SUREHOOK_OUTBOX="}, ReadSources: true},
	} {
		if _, err := Load(src); err == nil || !strings.Contains(err.Error(), from+": is empty") {
			t.Errorf("got %v, want %s refused as empty", err, from)
		}
	}
	if c, err := Load(Source{File: file(t, "database: host=db"), Environ: []string{"SUREHOOK_DATABASE="}}); err != nil || c.Database != "host=db" {
		t.Errorf("got %q, %v, want the file's database", c.Database, err)
	}
}
