package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/cli/kit"
)

// readOnlyCommands change no stored data, so an empty filter may mean "no filter".
var readOnlyCommands = []string{"list", "get", "export", "status", "attempts", "stats", "wait", "providers", "deliveries", "audit",
	"check", "sign", "verify", "listen", "conformance", "demo", "healthcheck", "help", cobra.ShellCompRequestCmd}

// serverCommands take settings, whose empty values config.Load checks.
var serverCommands = []string{"serve", "relay"}

// mayBeEmpty lists the flags for which an empty value clears a field or means its default.
var mayBeEmpty = map[string][]string{
	"endpoints create":   {"description", "profile", "envelope", "ordering", "waits", "signature"},
	"endpoints update":   {"description", "profile", "envelope", "ordering", "waits"},
	"events publish":     {"id", "owner", "occurred-at", "data"}, // empty data has its own error
	"event-types put":    {"description", "example", "example-header", "schema", "requires"},
	"event-types import": {"data-path"},
	"tenants put":        {"name", "partner"},
	"partners put":       {"name", "status"},
	"pause":              {"reason"},
	"keys create":        {"name"},
	"sentinel watch":     {"urgency", "until", "provider", "group", "label"},
	"sentinel watch pr":  {"urgency", "until", "provider", "group", "label"},
	"sources preview":    {"body", "message-key"}, // a Kafka tombstone has no body
	"mcp":                {"http"},
}

// refuseEmpty stops a command that changes something if an argument, a flag or a list
// element is blank. Treating an unset shell variable as an absent selector would widen
// the command to all tenants or events. It covers every command and flag not listed above.
func refuseEmpty(cc *cobra.Command, args []string) (err error) {
	if slices.Contains(readOnlyCommands, cc.Name()) || slices.Contains(serverCommands, cc.Name()) {
		return nil
	}
	const hint = "nothing was changed; give a value or leave it out, and check for an unset shell variable"
	if i := slices.IndexFunc(args, kit.IsBlank); i >= 0 {
		return kit.Fail(kit.ExitUsage, hint, "argument %d is empty", i+1)
	}
	exempt := mayBeEmpty[commandName(cc)]
	cc.Flags().Visit(func(f *pflag.Flag) {
		switch v, ok := f.Value.(*flagValue); {
		case !ok, slices.Contains(exempt, f.Name):
		case slices.ContainsFunc(v.given, kit.IsBlank):
			err = kit.Fail(kit.ExitUsage, hint, "--%s is empty", f.Name)
		case slices.ContainsFunc(v.items(), kit.IsBlank):
			err = kit.Fail(kit.ExitUsage, hint, "--%s has an empty element", f.Name)
		}
	})
	return err
}

// commandName is the command's path without the program's name.
func commandName(cc *cobra.Command) string {
	return strings.TrimPrefix(cc.CommandPath(), cc.Root().Name()+" ")
}
