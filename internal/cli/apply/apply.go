package apply

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/applyfile"
	"github.com/surehook/surehook/internal/cli/changeset"
	"github.com/surehook/surehook/internal/cli/kit"
)

// Cmd returns the apply command.
func Cmd(c *kit.CLI) *cobra.Command {
	var path string
	var dryRun, prune, yes, allowBreaking, allowOldSecrets bool
	cc := &cobra.Command{
		Use:   "apply -f FILE",
		Short: "Make event types, profiles and endpoints match a file",
		Long: `Make the server match the event_types, profiles and endpoints in a YAML or JSON file,
such as one from surehook export. The whole file is validated first. A second run changes
nothing, and completes a run that was interrupted.

With --dry-run, the exit code is 6 if there is something to change. It is 7 if a change
needs --allow-breaking or --allow-old-secrets. Entries that only the server has are
reported, and affect the exit code only if --prune removes them.`,
		Example: `  surehook apply -f surehook.yaml --dry-run
  surehook apply -f surehook.yaml --prune --yes`,
		Args: kit.Exactly(),
	}
	f := cc.Flags()
	f.StringVarP(&path, "file", "f", "", "file to apply (required)")
	f.BoolVar(&dryRun, "dry-run", false, "print the plan and change nothing")
	f.BoolVar(&prune, "prune", false, "remove what an earlier apply created and the file's sections no longer list")
	f.BoolVar(&yes, "yes", false, "confirm --prune, which cancels the pending deliveries of removed endpoints")
	f.BoolVar(&allowBreaking, "allow-breaking", false, "make changes that can break receivers")
	f.BoolVar(&allowOldSecrets, "allow-old-secrets", false, "let an endpoint sign with a secret that was replaced earlier")
	_ = cc.MarkFlagRequired("file") // fails only for an undeclared flag
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
		if prune && !yes && !dryRun {
			return kit.Usage("--prune cannot be undone; review it with --dry-run, and add --yes to confirm")
		}
		documents := applyfile.NewDocuments(ctx, api)
		file, err := applyfile.Read(path, c.Env.Lookup, documents)
		if documents.Err != nil {
			return documents.Err
		}
		if err != nil {
			return kit.Fail(kit.ExitUsage, kit.NothingChanged, "%w", err)
		}
		for _, warning := range file.Warnings {
			c.Warn(warning)
		}
		set := &changeset.Set{TypePlaces: file.TypePlaces, ProfilePlaces: file.ProfilePlaces, EndpointPlaces: file.EndpointPlaces, DryRun: dryRun, ReportsDrift: true}
		set.HasProfiles = file.Profiles != nil
		set.HasEndpoints = file.Endpoints != nil
		if file.EventTypes != nil {
			set.Types = &client.EventTypeImport{EventTypes: file.EventTypes, Managed: true, Prune: prune, AllowBreaking: allowBreaking}
		}
		if file.Endpoints != nil {
			set.Endpoints = &client.WebhookList{Endpoints: file.Endpoints, Profiles: file.Profiles, Prune: prune, AllowOldSecrets: allowOldSecrets}
		} else if file.Profiles != nil {
			set.Endpoints = &client.WebhookList{Endpoints: []client.AppliedWebhook{}, Profiles: file.Profiles}
		}
		return changeset.Run(ctx, c, api, set)
	})
	return cc
}

// ExportCmd returns the export command.
func ExportCmd(c *kit.CLI) *cobra.Command {
	var only string
	cc := &cobra.Command{
		Use:   "export",
		Short: "Write event types, profiles and endpoints as a file for apply",
		Long: `Write the event types, the custom profiles, the platform's endpoints and the endpoints
that apply created to standard output, as YAML. Customers' endpoints and signing secrets
are left out. Other credentials become the placeholder [hidden], which keeps the stored value.`,
		Example: "  surehook export > surehook.yaml",
		Args:    kit.Exactly(),
	}
	cc.Flags().StringVar(&only, "only", "", "write one section: event_types, profiles or endpoints")
	sections := []string{"event_types", "profiles", "endpoints"}
	kit.Offer(cc, "only", sections...)
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, _ []string) (err error) {
		if only != "" && !slices.Contains(sections, only) {
			return kit.Usage("--only must be event_types, profiles or endpoints")
		}
		var types []client.EventType
		var endpoints client.WebhookExport
		if only == "" || only == "event_types" {
			if types, err = api.EventTypes(ctx); err != nil {
				return err
			}
		}
		if only != "event_types" {
			if endpoints, err = api.ExportWebhooks(ctx); err != nil {
				return err
			}
		}
		switch only {
		case "profiles":
			endpoints = client.WebhookExport{Profiles: append([]client.NamedProfile{}, endpoints.Profiles...)}
		case "endpoints":
			endpoints.Profiles = nil
		}
		if endpoints.Omitted > 0 {
			c.Hint("left out %s that apply does not manage, such as customers' own", kit.Plural(endpoints.Omitted, "endpoint", "endpoints"))
		}
		file, err := applyfile.Export(types, endpoints.Endpoints)
		if err != nil {
			return err
		}
		file.Profiles = endpoints.Profiles
		if c.JSON {
			return c.Out.Value(file)
		}
		return file.WriteYAML(c.Env.Stdout)
	})
	return cc
}
