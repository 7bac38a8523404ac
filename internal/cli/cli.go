// Package cli is the surehook command. Everything but the server itself and
// the tools that work on files goes through client/, so the commands can do
// nothing that the REST API doesn't offer.
//
// Guarantee: exit codes are 0 done, 1 failed, 2 wrong usage (also where the server
// finds a request invalid), 3 not found, 4 refused (by a key, by guard check, by a
// signature), 5 unavailable, 6 drift, 7 breaking change; with --json
// standard output holds JSON alone, one value a line; a secret is printed only
// by the command that makes it.
//
// This package only assembles the program: commands.go lists the commands, and flags.go
// and empty.go apply the rules that hold for every flag. help.go prints the help, and suggest.go
// corrects misspelled names. Each group of commands has its own
// package, and shares streams, output and errors with the others through package kit.
// The main job's groups are events, endpoints, deliveries, eventtypes, tenants and access.
// They import none of the other groups.
package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/surehook/surehook/internal/buildinfo"
	"github.com/surehook/surehook/internal/cli/kit"
)

// Version replaces the source's version if the linker sets it, as for a prerelease.
var Version = ""

// Env is the arguments, environment variables and streams of one run.
type Env = kit.Env

// Process is the real one.
func Process() Env {
	width, _, _ := term.GetSize(int(os.Stdout.Fd())) // 0 unless it is a terminal
	return Env{Width: width, Args: os.Args[1:], Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		StdinTerminal:  term.IsTerminal(int(os.Stdin.Fd())),
		StdoutTerminal: term.IsTerminal(int(os.Stdout.Fd())), StderrTerminal: term.IsTerminal(int(os.Stderr.Fd()))}
}

// Main runs one command and gives its exit code.
func Main(ctx context.Context, env Env) int {
	c := &kit.CLI{Env: env, Version: cmp.Or(Version, buildinfo.Read().Version)}
	root := root(c) //nolint:contextcheck // commands get theirs when they run
	root.SetArgs(env.Args)
	root.SetIn(env.Stdin)
	root.SetOut(env.Stdout)
	root.SetErr(env.Stderr)
	ran, err := root.ExecuteContextC(ctx)
	if err == nil {
		return kit.ExitOK
	}
	return report(c, ran, suggestCommand(root, err))
}

// report says what went wrong, and what to do next.
func report(c *kit.CLI, ran *cobra.Command, err error) int {
	code, hint := kit.ExitFailed, ""
	if e, ok := errors.AsType[*kit.ExitError](err); ok {
		code, hint = e.Code, e.Hint
	} else if strings.HasPrefix(err.Error(), "required flag") || strings.HasPrefix(err.Error(), "if any flags in the group") {
		code = kit.ExitUsage // cobra's own errors carry no code
	}
	if errors.Is(err, kit.ErrSilent) && err.Error() == "" {
		return code
	}
	if code == kit.ExitUsage && hint == "" {
		hint = "see " + ran.CommandPath() + " --help"
	}
	c.Say("surehook: %s", strings.TrimSpace(err.Error()))
	if hint != "" {
		c.Say("  %s", hint)
	}
	return code
}

func root(c *kit.CLI) *cobra.Command {
	var showVersion bool
	root := &cobra.Command{
		Use:   "surehook",
		Short: "Send signed webhooks with durable storage and retries",
		Long: `Surehook sends signed webhooks and retries failed deliveries.

API commands, including endpoints and events, read the server's URL from SUREHOOK_URL and
the API key from SUREHOOK_KEY. The server creates an admin key at its first start.

With --json, standard output contains one JSON value per line, and an empty list prints
nothing. Errors and warnings are always plain text on standard error.

Exit codes: 0 success; 1 failure; 2 usage error or invalid request; 3 not found;
4 denied (API key, SSRF guard check or signature); 5 unavailable; 6 drift (apply --dry-run);
7 a change needs --allow-breaking or --allow-old-secrets.`,
		SilenceErrors: true, SilenceUsage: true, DisableSuggestions: true,
		PersistentPreRunE: func(cc *cobra.Command, args []string) error {
			c.Out = c.Output()
			if c.JSON && cc.HasParent() && cc.Parent().Name() == "completion" {
				return kit.Usage("completion scripts do not support --json")
			}
			return refuseEmpty(cc, args)
		},
		RunE: func(cc *cobra.Command, args []string) error {
			if showVersion && len(args) == 0 {
				return printVersion(c)
			}
			return kit.Group(cc, args)
		},
	}
	root.Flags().BoolVar(&showVersion, "version", false, "print the version")
	root.SetFlagErrorFunc(flagError)
	root.PersistentFlags().BoolVar(&c.JSON, "json", false, "print one JSON value per line")
	root.SetHelpFunc(func(cc *cobra.Command, _ []string) { printHelp(c, cc) })
	root.AddGroup(
		&cobra.Group{ID: "first", Title: "Start here"},
		&cobra.Group{ID: "client", Title: "API commands"},
		&cobra.Group{ID: "run", Title: "Server commands"},
		&cobra.Group{ID: "tools", Title: "Tools"})
	add(root, "run", serverCmds(c)...)
	add(root, "client", clientCmds(c)...)
	add(root, "tools", toolCmds(c)...)
	root.SetCompletionCommandGroupID("tools")
	root.SetHelpCommandGroupID("tools")
	wrapFlags(root)
	return root
}

func add(root *cobra.Command, group string, cmds ...*cobra.Command) {
	for _, sub := range cmds {
		sub.GroupID = group
		if slices.Contains(firstCommands, sub.Name()) {
			sub.GroupID = "first"
		}
		root.AddCommand(sub)
	}
}

func versionCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{Use: "version", Short: "Print the version and commit", Args: kit.Exactly(),
		RunE: func(*cobra.Command, []string) error { return printVersion(c) }}
}

func printVersion(c *kit.CLI) error {
	info := buildinfo.Read()
	info.Version = c.Version
	if c.JSON {
		return c.Out.Value(info)
	}
	c.Out.Line("surehook %s", info.String())
	return nil
}
