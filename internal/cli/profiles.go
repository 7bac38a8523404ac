package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/applyfile"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

func (c *cmd) profilesCmd() *cobra.Command {
	cc := &cobra.Command{Use: "profiles", Short: "Manage custom profiles, which send in another sender's format", RunE: group}
	get := &cobra.Command{
		Use: "get NAME", Short: "Show a custom profile, as a file that put accepts", Args: exactly("NAME"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			p, err := api.Profiles().Get(ctx, args[0])
			if err != nil {
				return err
			}
			return c.printProfile(p)
		}),
	}
	all := &cobra.Command{
		Use: "list", Short: "List custom profiles", Args: exactly(),
		RunE: c.through(func(ctx context.Context, api *client.Client, _ []string) error {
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
			return list(c, rows, listing[client.Profile]{none: "no custom profiles; add one with surehook profiles put",
				head: []string{"NAME", "DEFAULT", "ENVELOPE", "SIGNATURES", "UPDATED"}, row: profileRow})
		}),
	}
	remove := &cobra.Command{
		Use: "delete NAME", Short: "Delete a custom profile that no endpoint uses", Args: exactly("NAME"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.Profiles().Delete(ctx, args[0]); err != nil {
				return err
			}
			return c.did(args[0], "deleted")
		}),
	}
	cc.AddCommand(c.profilePutCmd(), get, all, remove)
	return cc
}

func profileRow(p client.Profile) []cell {
	isDefault := ""
	if p.Default {
		isDefault = "yes"
	}
	var headers []string
	for _, s := range p.Signatures {
		headers = append(headers, s.Header)
	}
	return []cell{text(p.Name), optional(isDefault), text(string(p.Envelope)), optional(strings.Join(headers, ", ")), stamp(&p.UpdatedAt)}
}

func (c *cmd) printProfile(p client.Profile) error {
	c.warnAll(p.Warnings)
	if c.json {
		return c.out.value(p)
	}
	p.Warnings = nil
	return applyfile.WriteYAML(c.env.Stdout, p)
}

func (c *cmd) profilePutCmd() *cobra.Command {
	var path string
	var makeDefault bool
	put := &cobra.Command{
		Use:   "put NAME -f FILE",
		Short: "Create or replace a custom profile",
		Long: `Create or replace a custom profile from a YAML or JSON file of up to 1 MiB.

While endpoints use the profile, its envelope, headers, signatures and body_timestamp
cannot change. Its other settings apply to them at once.`,
		Example: "  surehook profiles put acme -f acme.yaml\n  surehook profiles put acme -f acme.yaml --default",
		Args:    exactly("NAME"),
	}
	f := put.Flags()
	f.StringVarP(&path, "file", "f", "", "file with the profile, or - for standard input (required)")
	f.BoolVar(&makeDefault, "default", false, "make it the profile of new endpoints; --default=false ends that (default: as in the file, or unchanged)")
	_ = put.MarkFlagRequired("file") // it is declared above
	put.RunE = c.through(func(ctx context.Context, api *client.Client, args []string) error {
		in, err := c.readProfileFile(path)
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
		return c.printProfile(p)
	})
	return put
}

// readProfileFile reads a profile from a YAML or JSON file, or from standard input if path is "-".
func (c *cmd) readProfileFile(path string) (client.ProfileInput, error) {
	text, err := c.readProfileText(path)
	if err != nil {
		return client.ProfileInput{}, fail(exitUsage, "", "%s %w", path, err)
	}
	in, err := applyfile.ParseProfile(path, text)
	if err != nil {
		return in, fail(exitUsage, "", "%w", err)
	}
	return in, nil
}

func (c *cmd) readProfileText(path string) ([]byte, error) {
	if path != "-" {
		return yamlfile.ReadFile(path, applyfile.MaxProfileBytes)
	}
	return yamlfile.ReadAll(c.env.Stdin, applyfile.MaxProfileBytes)
}
