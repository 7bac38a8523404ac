package eventtypes

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// Cmd returns the event-types command.
func Cmd(c *kit.CLI) *cobra.Command {
	types := &cobra.Command{Use: "event-types", Short: "Manage the event type catalog", RunE: kit.Group}
	show := func(t client.EventType) error {
		if c.JSON {
			return c.Out.Value(t)
		}
		validated := ""
		if t.Validate {
			validated = "yes"
		}
		return c.Out.Fields("name", t.Name, "description", kit.Printable(cmp.Or(t.FullDescription, t.Description)), "example", kit.PrintableJSON(t.Example),
			"example headers", kit.Printable(kit.HeaderList(t.ExampleHeaders)), "schema", kit.PrintableJSON(t.Schema), "validated", validated, "requires", t.Requires,
			"group", kit.Printable(kit.Deref(t.Group)), "tags", kit.Printable(strings.Join(t.Tags, ", ")), "status", typeStatus(&t), "updated", kit.Moment(t.UpdatedAt))
	}
	get := &cobra.Command{
		Use: "get NAME", Short: "Show an event type", Args: kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			t, err := api.EventType(ctx, args[0])
			if err != nil {
				return err
			}
			return show(t)
		}),
	}
	all := &cobra.Command{
		Use: "list", Short: "List event types", Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			found, err := api.EventTypes(ctx)
			if err != nil {
				return err
			}
			return kit.List(c, kit.Each(found), kit.Listing[client.EventType]{None: "no event types in the catalog; add one with surehook event-types put (optional for publishing)",
				Fit:  kit.Fit{Shorten: []string{"DESCRIPTION"}},
				Head: []string{"NAME", "VALIDATED", "STATUS", "DESCRIPTION"}, Row: func(t client.EventType) []kit.Cell {
					validated := "–"
					if t.Validate {
						validated = "yes"
					}
					return []kit.Cell{kit.Text(t.Name), kit.Text(validated), kit.Optional(typeStatus(&t)), kit.Optional(kit.Printable(t.Description))}
				}})
		}),
	}
	remove := &cobra.Command{
		Use: "delete NAME", Short: "Remove an event type from the catalog", Args: kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.DeleteEventType(client.WithWarnings(ctx, c.Warn), args[0]); err != nil {
				return err
			}
			return c.Did(args[0], "deleted")
		}),
	}
	types.AddCommand(typePutCmd(c, show), typeImportCmd(c), get, all, remove)
	return types
}

func typePutCmd(c *kit.CLI, show func(client.EventType) error) *cobra.Command {
	var t client.EventType
	var example, schema string
	var headers []string
	var deprecated, archived bool
	put := &cobra.Command{
		Use:   "put NAME",
		Short: "Create or update an event type",
		Long: `Create or update an event type. Omitted flags keep their current values. An empty
--schema, --example or --requires clears that field. With --validate, events whose data does
not match the schema are rejected.`,
		Example: "  surehook event-types put order.paid --description 'An order was paid' --schema @order.json --validate",
		Args:    kit.Exactly("NAME"),
	}
	f := put.Flags()
	f.StringVar(&t.Description, "description", "", "description shown in the catalog")
	f.StringVar(&example, "example", "", "example data: JSON, @FILE, or - for standard input")
	f.StringArrayVar(&headers, "example-header", nil, "event header that tests send, as 'Name: value'; may be repeated, and '' removes all")
	f.StringVar(&schema, "schema", "", "JSON Schema for the data: JSON, @FILE in JSON or YAML, or - for standard input")
	f.BoolVar(&t.Validate, "validate", false, "reject events that do not match the schema")
	f.StringVar(&t.Requires, "requires", "", "permission required to subscribe to or replay this type")
	f.BoolVar(&deprecated, "deprecated", false, "mark the type as deprecated; --deprecated=false removes the mark")
	f.BoolVar(&archived, "archived", false, "hide the type from tenants, partners and the public catalog; --archived=false shows it")
	put.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		var err error
		t.Name = args[0]
		if f.Changed("deprecated") {
			t.Deprecated = &deprecated
		}
		if f.Changed("archived") {
			t.Archived = &archived
		}
		for flag, empty := range map[string]bool{"description": t.Description == "", "example": example == "", "schema": schema == "", "validate": !t.Validate, "requires": t.Requires == ""} {
			if empty && f.Changed(flag) {
				t.Clear = append(t.Clear, flag)
			}
		}
		for _, x := range []struct {
			flag, from string
			to         *json.RawMessage
			read       func(c *kit.CLI, flag, value string) ([]byte, error)
		}{{"example", example, &t.Example, (*kit.CLI).Input}, {"schema", schema, &t.Schema, schemaInput}} {
			if x.from == "" {
				continue
			}
			if *x.to, err = x.read(c, x.flag, x.from); err != nil {
				return err
			}
		}
		if t.ExampleHeaders, err = parseExampleHeaders(headers); err != nil {
			return err
		}
		made, err := api.PutEventType(ctx, t)
		if err != nil {
			return err
		}
		c.WarnAll(made.Warnings)
		return show(made)
	})
	return put
}

// parseExampleHeaders returns nil to keep the stored headers, and an empty map to remove them.
func parseExampleHeaders(flags []string) (map[string]string, error) {
	if len(flags) == 1 && flags[0] == "" {
		return map[string]string{}, nil
	}
	headers, err := kit.ParseHeaders(flags)
	if err != nil {
		return nil, kit.Usage("--example-header must be 'Name: value'")
	}
	return headers, nil
}
