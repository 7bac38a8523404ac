package app_test

import (
	"io"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestServerJobsRunOnRequest(t *testing.T) {
	cfg := config.Default()
	cfg.GHCommand = "off"
	server := apptest.Start(t, cfg, app.Options{Log: io.Discard})
	for range 2 {
		enginetest.RunJob(t, server.Engine, "problem log", "source status", "watch cancellation", "outbox")
	}
	enginetest.WaitRecorded(t, server.Engine)
}
