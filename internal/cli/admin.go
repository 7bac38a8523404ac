package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
)

func (c *cmd) eventTypesCmd() *cobra.Command {
	types := &cobra.Command{Use: "event-types", Short: "Manage the event type catalog", RunE: group}
	show := func(t client.EventType) error {
		if c.json {
			return c.out.value(t)
		}
		validated := ""
		if t.Validate {
			validated = "yes"
		}
		return c.out.fields("name", t.Name, "description", printable(cmp.Or(t.FullDescription, t.Description)), "example", printableJSON(t.Example),
			"example headers", printable(headerList(t.ExampleHeaders)), "schema", printableJSON(t.Schema), "validated", validated, "requires", t.Requires,
			"group", printable(deref(t.Group)), "tags", printable(strings.Join(t.Tags, ", ")), "status", typeStatus(&t), "updated", moment(t.UpdatedAt))
	}
	get := &cobra.Command{
		Use: "get NAME", Short: "Show an event type", Args: exactly("NAME"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			t, err := api.EventType(ctx, args[0])
			if err != nil {
				return err
			}
			return show(t)
		}),
	}
	all := &cobra.Command{
		Use: "list", Short: "List event types", Args: exactly(),
		RunE: c.through(func(ctx context.Context, api *client.Client, _ []string) error {
			found, err := api.EventTypes(ctx)
			if err != nil {
				return err
			}
			return list(c, each(found), listing[client.EventType]{none: "no event types in the catalog; add one with surehook event-types put (optional for publishing)",
				head: []string{"NAME", "VALIDATED", "DESCRIPTION"}, row: func(t client.EventType) []cell {
					validated := "–"
					if t.Validate {
						validated = "yes"
					}
					return []cell{text(t.Name), text(validated), optional(printable(t.Description))}
				}})
		}),
	}
	remove := &cobra.Command{
		Use: "delete NAME", Short: "Remove an event type from the catalog", Args: exactly("NAME"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.DeleteEventType(client.WithWarnings(ctx, c.warn), args[0]); err != nil {
				return err
			}
			return c.did(args[0], "deleted")
		}),
	}
	types.AddCommand(c.typePutCmd(show), c.typeImportCmd(), get, all, remove)
	return types
}

func (c *cmd) typePutCmd(show func(client.EventType) error) *cobra.Command {
	var t client.EventType
	var example, schema string
	var headers []string
	put := &cobra.Command{
		Use:   "put NAME",
		Short: "Create or update an event type",
		Long: `Create or update an event type. Omitted flags keep their current values. An empty
--schema or --example clears that field. With --validate, events whose data does not
match the schema are rejected.`,
		Example: "  surehook event-types put order.paid --description 'An order was paid' --schema @order.json --validate",
		Args:    exactly("NAME"),
	}
	f := put.Flags()
	f.StringVar(&t.Description, "description", "", "description shown in the catalog")
	f.StringVar(&example, "example", "", "example data: JSON, @FILE, or - for standard input")
	f.StringArrayVar(&headers, "example-header", nil, "event header that tests send, as 'Name: value'; may be repeated, and '' removes all")
	f.StringVar(&schema, "schema", "", "JSON Schema for the data: JSON, @FILE in JSON or YAML, or - for standard input")
	f.BoolVar(&t.Validate, "validate", false, "reject events that do not match the schema")
	f.StringVar(&t.Requires, "requires", "", "permission required to subscribe to or replay this type")
	put.RunE = c.through(func(ctx context.Context, api *client.Client, args []string) error {
		stored, err := stored(f, []string{"description", "example", "schema", "validate", "requires"}, func() (client.EventType, error) { return api.EventType(ctx, args[0]) })
		if err != nil {
			return err
		}
		t.Name = args[0]
		keep(f, "description", &t.Description, stored.Description)
		keep(f, "validate", &t.Validate, stored.Validate)
		keep(f, "requires", &t.Requires, stored.Requires)
		for _, x := range []struct {
			flag, from string
			to         *json.RawMessage
			stored     json.RawMessage
			read       func(c *cmd, flag, value string) ([]byte, error)
		}{{"example", example, &t.Example, stored.Example, (*cmd).input}, {"schema", schema, &t.Schema, stored.Schema, schemaInput}} {
			keep(f, x.flag, x.to, x.stored)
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
		c.warnAll(made.Warnings)
		return show(made)
	})
	return put
}

// parseExampleHeaders returns nil to keep the stored headers, and an empty map to remove them.
func parseExampleHeaders(flags []string) (map[string]string, error) {
	if len(flags) == 1 && flags[0] == "" {
		return map[string]string{}, nil
	}
	headers, err := parseHeaders(flags)
	if err != nil {
		return nil, usage("--example-header must be 'Name: value'")
	}
	return headers, nil
}
