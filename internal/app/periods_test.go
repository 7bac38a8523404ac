package app

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	relayconfig "github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestAServerContinuesWithTheLastPeriodThatWasSet(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		const day = 24 * time.Hour
		cfg := newServerConfig(t)
		cfg.Database = dsn
		for _, step := range []struct {
			setting string
			want    time.Duration
		}{{"", 30 * day}, {"365d", 365 * day}, {"", 365 * day}, {"0", 0}, {"", 0}, {"30d", 30 * day}} {
			loaded, err := config.Load(config.Source{Environ: []string{"SUREHOOK_RETAIN=" + step.setting}, Defaults: map[string]string{"retain": "168h"}})
			requireNoError(t, err)
			cfg.Retain = loaded.Retain
			a, err := Start(t.Context(), cfg, Options{Log: io.Discard})
			requireNoError(t, err)
			if got := engineparts.Of(a.Engine).Retain(); got != step.want {
				t.Errorf("with --retain %q, events are kept for %s, want %s", step.setting, got, step.want)
			}
			requireNoError(t, a.Stop(t.Context()))
		}
	})
}

func TestAnUnknownPeriodIsAProblem(t *testing.T) {
	cfg := newServerConfig(t)
	var log testkit.Buffer
	a, err := Start(t.Context(), cfg, Options{Log: &log})
	requireNoError(t, err)
	_, err = engineparts.Of(a.Engine).Store.PutSetting(t.Context(), "retention_periods", []byte(`{"audit-retain":0,"keep-sentinels":0}`), true)
	requireNoError(t, err)
	enginetest.RunJob(t, a.Engine, "stored periods")
	enginetest.RunJob(t, a.Engine, "problem log")
	requireNoError(t, a.Stop(t.Context()))
	for _, want := range []string{status.ProblemSettingsDiffer, "until you set --retain (the default is 30d)"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log should contain %q:\n%s", want, log.String())
		}
	}
}

func TestAnEngineAndAServerWithTheirDefaultsAgree(t *testing.T) {
	cfg := newServerConfig(t)
	cfg.Database = enginetest.Database(t)
	embedded := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, cfg.Database), MasterKeys: [][]byte{bytes.Repeat([]byte{7}, 32)}})
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard})
	requireNoError(t, err)
	defer func() { requireNoError(t, a.Stop(t.Context())) }()
	for name, e := range map[string]*engine.Engine{"engine": embedded, "server": a.Engine} {
		enginetest.RunJob(t, e, "node registry")
		parts := engineparts.Of(e)
		if got := parts.Background.Differences() + parts.Background.UnknownPeriods(); got != "" {
			t.Errorf("the %s reports %q, want no difference", name, got)
		}
		if got := parts.Retain(); got != 30*24*time.Hour {
			t.Errorf("the %s keeps events for %s, want 30 days", name, got)
		}
	}
}

func TestANewRelayKeepsEventsForAWeek(t *testing.T) {
	secret := func(string) (string, bool) { return "s", true }
	file, err := relayconfig.Parse("r.yaml", []byte("sources: [{type: stdin}]\nsubscribers: [{id: siem, url: 'http://127.0.0.1:9/', secret_env: S}]\n"), secret)
	requireNoError(t, err)
	cfg := newServerConfig(t)
	for _, step := range []struct{ set, want time.Duration }{{0, 7 * 24 * time.Hour}, {1000 * time.Hour, 1000 * time.Hour}, {0, 1000 * time.Hour}} {
		cfg.Retain = step.set
		a, err := Start(t.Context(), cfg, Options{Log: io.Discard, Relay: &Relay{Config: file, Env: secret, Stdin: strings.NewReader("")}})
		requireNoError(t, err)
		if got := engineparts.Of(a.Engine).Retain(); got != step.want {
			t.Errorf("with the setting %s, events are kept for %s, want %s", step.set, got, step.want)
		}
		requireNoError(t, a.Stop(t.Context()))
	}
}

func TestAMovedStoreKeepsItsPeriod(t *testing.T) {
	const period = 365 * 24 * time.Hour
	cfg := newServerConfig(t)
	cfg.Retain = period
	requireNoError(t, startAndStop(t, cfg))
	cfg.Retain, cfg.Database = 0, pgserver.Database(t)
	_, err := Move(t.Context(), cfg, "", nil)
	requireNoError(t, err)
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard})
	requireNoError(t, err)
	if got := engineparts.Of(a.Engine).Retain(); got != period {
		t.Errorf("after the move, events are kept for %s, want %s", got, period)
	}
	requireNoError(t, a.Stop(t.Context()))
}
