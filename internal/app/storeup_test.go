package app

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestStoreUpFollowsTheDatabase(t *testing.T) {
	testkit.NeedsPostgres(t)
	t.Parallel() // it mostly waits
	pg, err := pgserver.Start(t.Context(), pgserver.Config{Settings: map[string]string{"fsync": "off"}})
	requireNoError(t, err)
	defer func() { requireNoError(t, pg.Close()) }()
	cfg := config.Default()
	cfg.Data = t.TempDir()
	cfg.Database = pg.DSN("postgres")
	cfg.Listen = "127.0.0.1:0"
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard})
	requireNoError(t, err)
	defer func() { requireNoError(t, a.Stop(context.Background())) }()
	await := func(line string) {
		testkit.WaitFor(t, time.Minute, line, func() bool {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+a.Addr.String()+"/metrics", nil)
			requireNoError(t, err)
			resp, err := http.DefaultClient.Do(req)
			requireNoError(t, err)
			body, err := io.ReadAll(resp.Body)
			requireNoError(t, err)
			requireNoError(t, resp.Body.Close())
			return strings.Contains(string(body), "\n"+line+"\n")
		})
	}
	requireNoError(t, pg.Stop(pgserver.Fast))
	await("surehook_store_up 0")
	requireNoError(t, pg.Restart(t.Context()))
	await("surehook_store_up 1")
}
