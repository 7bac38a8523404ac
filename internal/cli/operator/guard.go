package operator

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

const maxGuardLine = 1 << 20

// GuardCmd returns the guard command.
func GuardCmd(c *kit.CLI) *cobra.Command {
	guard := &cobra.Command{Use: "guard", Short: "Inspect the SSRF guard", RunE: kit.Group}
	var ip, lexical bool
	var networks, own string
	check := &cobra.Command{
		Use:   "check [INPUT…]",
		Short: "Check whether the SSRF guard allows a URL or IP address",
		Long: `Check whether the SSRF guard allows deliveries to a URL or IP address.

Pass inputs as arguments, or one per line on standard input. SUREHOOK_ALLOW_NETWORKS,
SUREHOOK_ALLOW_HTTP and SUREHOOK_OWN_HOSTS apply as they do on a server.

With --json, each input prints {"input","verdict","code","reason"}, where verdict is
allow or block.

Exits with 4 if an argument is blocked. Blocked lines on standard input do not affect
the exit code.`,
		Example: "  surehook guard check https://hooks.example.com/in\n  surehook guard check --ip 169.254.169.254\n  surehook guard check --no-resolve --json < urls.txt",
		RunE: func(cc *cobra.Command, args []string) error {
			client, err := guardClient(c, networks, own)
			if err != nil {
				return err
			}
			defer client.Close()
			judge := func(ctx context.Context, input string) egress.Verdict {
				if ip {
					return client.CheckAddr(input)
				}
				return client.Check(ctx, input, !lexical)
			}
			return check(cc.Context(), c, args, judge)
		},
	}
	f := check.Flags()
	f.BoolVar(&ip, "ip", false, "treat inputs as IP addresses")
	f.BoolVar(&lexical, "no-resolve", false, "check the URL without a DNS lookup")
	f.StringVar(&networks, "allow-networks", "", "private networks or addresses to allow [SUREHOOK_ALLOW_NETWORKS]")
	f.StringVar(&own, "own-hosts", "", "the server's own host names, which are blocked [SUREHOOK_OWN_HOSTS]")
	guard.AddCommand(check)
	return guard
}

// guardClient makes the client that a server with these settings would have.
func guardClient(c *kit.CLI, networks, own string) (*egress.Client, error) {
	environ := []string{"SUREHOOK_ALLOW_NETWORKS=" + c.Env.Getenv("SUREHOOK_ALLOW_NETWORKS"), "SUREHOOK_OWN_HOSTS=" + c.Env.Getenv("SUREHOOK_OWN_HOSTS")}
	if networks != "" {
		environ[0] = "SUREHOOK_ALLOW_NETWORKS=" + networks
	}
	if own != "" {
		environ[1] = "SUREHOOK_OWN_HOSTS=" + own
	}
	if allow := c.Env.Getenv("SUREHOOK_ALLOW_HTTP"); allow != "" {
		environ = append(environ, "SUREHOOK_ALLOW_HTTP="+allow)
	}
	cfg, err := config.Load(config.Source{Environ: environ})
	if err != nil {
		return nil, kit.Usage("%s", err)
	}
	return egress.New(egress.Config{AllowNetworks: cfg.AllowNetworks, AllowHTTP: cfg.AllowHTTP, OwnHosts: cfg.OwnHosts, DNSCache: egress.DefaultDNSCache})
}

// check judges the arguments, or each line of standard input.
func check(ctx context.Context, c *kit.CLI, args []string, judge func(context.Context, string) egress.Verdict) error {
	if len(args) > 0 {
		blocked := false
		for _, input := range args {
			v := judge(ctx, input)
			blocked = blocked || v.Verdict != "allow"
			if err := verdict(c, v); err != nil {
				return err
			}
		}
		if blocked {
			return &kit.ExitError{Code: kit.ExitRefused, Err: kit.ErrSilent}
		}
		return nil
	}
	if c.Env.StdinTerminal {
		return kit.Usage("nothing to check: pass a URL, or one per line on standard input")
	}
	in := bufio.NewReaderSize(usertext.NewReader(c.Env.Stdin), 64<<10)
	for {
		line, err := in.ReadString('\n')
		if len(line) > maxGuardLine {
			return kit.Fail(kit.ExitFailed, "", "an input line exceeds %d bytes", maxGuardLine)
		}
		ended := strings.HasSuffix(line, "\n")
		if line = strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"); line != "" || ended {
			if err := verdict(c, judge(ctx, line)); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("reading standard input: %w", err)
		}
	}
}

func verdict(c *kit.CLI, v egress.Verdict) error {
	if c.JSON {
		return c.Out.Value(v)
	}
	if v.Verdict == "allow" {
		c.Out.Line("%s  %s", c.Out.Paint(kit.Green, "allow"), v.Input)
		return nil
	}
	c.Out.Line("%s  %s  %s: %s", c.Out.Paint(kit.Red, "block"), v.Input, v.Code, v.Reason)
	return nil
}
