package customprofiles

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/applyfile"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

// Cmd returns the profiles command.
func Cmd(c *kit.CLI) *cobra.Command {
	cc := &cobra.Command{Use: "profiles", Short: "Manage custom profiles, which send in another sender's format", RunE: kit.Group}
	get := &cobra.Command{
		Use: "get NAME", Short: "Show a custom profile, as a file that put accepts", Args: kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			p, err := api.Profiles().Get(ctx, args[0])
			if err != nil {
				return err
			}
			return printProfile(c, p)
		}),
	}
	all := &cobra.Command{
		Use: "list", Short: "List custom profiles", Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			stored, err := api.Profiles().List(ctx)
			if err != nil {
				return err
			}
			rows := func(yield func(client.Profile, error) bool) {
				for _, p := range stored {
					if !yield(p, nil) {
						return
					}
				}
			}
			return kit.List(c, rows, kit.Listing[client.Profile]{None: "no custom profiles; add one with surehook profiles put",
				Fit:  kit.Fit{Shorten: []string{"SIGNATURES"}},
				Head: []string{"NAME", "DEFAULT", "ENVELOPE", "SIGNATURES", "UPDATED"}, Row: profileRow})
		}),
	}
	remove := &cobra.Command{
		Use: "delete NAME", Short: "Delete a custom profile that no endpoint uses", Args: kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.Profiles().Delete(ctx, args[0]); err != nil {
				return err
			}
			return c.Did(args[0], "deleted")
		}),
	}
	cc.AddCommand(profilePutCmd(c), get, all, remove)
	return cc
}

func profileRow(p client.Profile) []kit.Cell {
	isDefault := ""
	if p.Default {
		isDefault = "yes"
	}
	var headers []string
	for _, s := range p.Signatures {
		headers = append(headers, s.Header)
	}
	return []kit.Cell{kit.Text(p.Name), kit.Optional(isDefault), kit.Text(string(p.Envelope)), kit.Optional(strings.Join(headers, ", ")), kit.Stamp(&p.UpdatedAt)}
}

func printProfile(c *kit.CLI, p client.Profile) error {
	c.WarnAll(p.Warnings)
	if c.JSON {
		return c.Out.Value(p)
	}
	p.Warnings = nil
	return applyfile.WriteYAML(c.Env.Stdout, p)
}

func profilePutCmd(c *kit.CLI) *cobra.Command {
	var path string
	var makeDefault bool
	put := &cobra.Command{
		Use:   "put NAME -f FILE",
		Short: "Create or replace a custom profile",
		Long: `Create or replace a custom profile from a YAML or JSON file of up to 1 MiB.

While endpoints use the profile, its envelope, headers, signatures and body_timestamp
cannot change. Its other settings apply to them at once.`,
		Example: "  surehook profiles put acme -f acme.yaml\n  surehook profiles put acme -f acme.yaml --default",
		Args:    kit.Exactly("NAME"),
	}
	f := put.Flags()
	f.StringVarP(&path, "file", "f", "", "file with the profile, or - for standard input (required)")
	f.BoolVar(&makeDefault, "default", false, "make it the profile of new endpoints; --default=false ends that (default: as in the file, or unchanged)")
	_ = put.MarkFlagRequired("file") // fails only for an undeclared flag
	put.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		in, err := readProfileFile(c, path)
		if err != nil {
			return err
		}
		if f.Changed("default") {
			in.Default = &makeDefault
		}
		p, err := api.Profiles().Put(ctx, args[0], in)
		if err != nil {
			return err
		}
		return printProfile(c, p)
	})
	return put
}

// readProfileFile reads a profile from a YAML or JSON file, or from standard input if path is "-".
func readProfileFile(c *kit.CLI, path string) (client.ProfileInput, error) {
	text, err := readProfileText(c, path)
	if err != nil {
		return client.ProfileInput{}, kit.Fail(kit.ExitUsage, "", "%s %w", path, err)
	}
	in, err := applyfile.ParseProfile(path, text)
	if err != nil {
		return in, kit.Fail(kit.ExitUsage, "", "%w", err)
	}
	return in, nil
}

func readProfileText(c *kit.CLI, path string) ([]byte, error) {
	if path != "-" {
		return yamlfile.ReadFile(path, applyfile.MaxProfileBytes)
	}
	return yamlfile.ReadAll(c.Env.Stdin, applyfile.MaxProfileBytes)
}
