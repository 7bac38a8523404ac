package agents

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/server/mcp"
)

// MCPCmd returns the mcp command.
func MCPCmd(c *kit.CLI) *cobra.Command {
	var session, listen, dialect string
	cc := &cobra.Command{
		Use:   "mcp",
		Short: "Run an MCP server that lets agents manage sentinels",
		Long: `Run a Model Context Protocol server with the tools sentinel_watch, sentinel_wait,
sentinel_list, sentinel_unwatch, sentinel_poll_now, list_sentinel_adapters and
setup_sentinel_provider. It also serves the experimental MCP Events methods
events/list, events/subscribe and events/unsubscribe.

By default it serves one agent over standard input and output, using SUREHOOK_KEY.
With --http it serves streamable HTTP on any path, and each request must send
Authorization: Bearer KEY. Put a TLS proxy in front of it.`,
		Example: "  SUREHOOK_KEY=shk_… surehook mcp --session s1\n  surehook mcp --http 127.0.0.1:8090",
		Args:    kit.Exactly(),
	}
	cc.Flags().StringVar(&session, "session", "", "default session ID for tool calls ["+sessionEnv+"]")
	cc.Flags().StringVar(&listen, "http", "", "serve streamable HTTP at this address, host:port")
	cc.Flags().StringVar(&c.URL, "server", "", "server URL [SUREHOOK_URL] (default "+kit.DefaultURL+")")
	dialects := []string{string(mcpevents.SEP), string(mcpevents.Sketch)}
	cc.Flags().StringVar(&dialect, "dialect", dialects[0], "MCP Events dialect for clients that name none: sep-3415 or sketch")
	kit.Offer(cc, "dialect", dialects...)
	cc.RunE = func(cc *cobra.Command, _ []string) error {
		if !slices.Contains(dialects, dialect) {
			return kit.Usage("--dialect must be sep-3415 or sketch")
		}
		if session == "" {
			session = c.Env.Getenv(sessionEnv)
		}
		ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		opt := mcp.Options{URL: c.Server(), Version: c.Version, Session: session, Logger: slog.New(slog.NewTextHandler(c.Env.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))}
		opt.Dialect = mcpevents.Dialect(dialect)
		if listen != "" {
			return mcpHTTP(ctx, c, opt, listen)
		}
		if _, err := c.API(); err != nil {
			return err
		}
		return mcp.Stdio(ctx, opt, c.Env.Getenv("SUREHOOK_KEY"), io.NopCloser(c.Env.Stdin), unclosed{c.Env.Stdout})
	}
	return cc
}

// unclosed keeps the protocol from closing our standard output.
type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }

// mcpHTTP serves until ctx ends.
func mcpHTTP(ctx context.Context, c *kit.CLI, opt mcp.Options, listen string) error {
	h, err := mcp.Handler(opt)
	if err != nil {
		return kit.Usage("%s", err)
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", listen)
	if err != nil {
		return kit.Fail(kit.ExitFailed, "--http takes host:port, e.g. 127.0.0.1:8090", "cannot listen: %w", err)
	}
	c.Say("serving the Model Context Protocol at http://%s/", l.Addr())
	srv := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: 2 * time.Minute, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10}
	context.AfterFunc(ctx, func() {
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		if err := srv.Shutdown(end); err != nil {
			_ = srv.Close() // what was under way has had its time
		}
	})
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
