package eventtypes

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/applyfile"
	"github.com/surehook/surehook/internal/cli/changeset"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
)

// typeImport holds the flags of event-types import.
type typeImport struct {
	options                         apidoc.Options
	validate, dryRun, allowBreaking bool
}

func typeImportCmd(c *kit.CLI) *cobra.Command {
	var in typeImport
	var dataPath string
	cc := &cobra.Command{
		Use:   "import FILE|DIR",
		Short: "Import event types from OpenAPI, AsyncAPI or JSON Schema",
		Long: `Create and update event types from OpenAPI 3, AsyncAPI 2 or 3, or JSON Schema files, in
JSON or YAML. The import changes all types or none, and removes nothing. A type keeps
the fields that the document does not have.

A schema describes the data that you publish. If the document has the envelope of the
server's default profile, that is the data inside it, and otherwise the whole body. If
receivers would not get the documented body, a warning says what to set.

The exit code is 7 if a change can break receivers and --allow-breaking is not set.`,
		Example: `  surehook event-types import openapi.yaml --dry-run
  surehook event-types import schemas/ --validate`,
		Args: kit.Exactly("FILE|DIR"),
	}
	f := cc.Flags()
	f.BoolVar(&in.validate, "validate", false, "reject events that do not match their schema (default: keep each type's setting)")
	f.BoolVar(&in.dryRun, "dry-run", false, "show the differences and change nothing")
	f.BoolVar(&in.allowBreaking, "allow-breaking", false, "make changes that can break receivers")
	f.StringVar(&in.options.Root, "root", "", "directory below which references may be read (default: DIR, or the directory of FILE)")
	f.StringVar(&in.options.Prefix, "prefix", "", "text to put before every name, such as billing.")
	f.StringVar(&dataPath, "data-path", "", "JSON pointer of the event's data in the documented body, such as /data, or / for the whole body")
	f.StringVar(&in.options.NameFrom, "name-from", "", "source of the names: key, operationId, channel, title, or the JSON pointer of a const or enum in the body")
	f.StringArrayVar(&in.options.Include, "include", nil, "pattern for the files in DIR that describe event types; may be repeated")
	f.BoolVar(&in.options.Received, "received", false, "also import the AsyncAPI messages that the application only receives")
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		if f.Changed("data-path") {
			in.options.DataPath = &dataPath
		}
		documents := applyfile.NewDocuments(ctx, api)
		document, err := documents.Read(args[0], in.options)
		if documents.Err != nil {
			return documents.Err
		}
		if err != nil {
			return kit.Fail(kit.ExitUsage, kit.NothingChanged, "%w", err)
		}
		request := client.EventTypeImport{AllowBreaking: in.allowBreaking}
		var places []string
		for i := range document.Types {
			t := applyfile.FromDocument(&document.Types[i])
			if f.Changed("validate") && len(t.Schema) > 0 {
				t.Validate = &in.validate
			}
			request.EventTypes = append(request.EventTypes, t)
			places = append(places, document.Types[i].Source)
		}
		describeDocument(c, document)
		return changeset.Run(ctx, c, api, &changeset.Set{Types: &request, TypePlaces: places, DryRun: in.dryRun})
	})
	return cc
}

// describeDocument says where the names come from, and which part of the body is the data.
func describeDocument(c *kit.CLI, document *apidoc.Result) {
	for _, warning := range document.Warnings {
		c.Warn(warning)
	}
	type reading struct{ nameFrom, dataPath string }
	var readings []reading
	members := map[reading][]string{}
	for _, t := range document.Types {
		r := reading{t.NameFrom, t.DataPath}
		if !slices.Contains(readings, r) {
			readings = append(readings, r)
		}
		members[r] = append(members[r], t.Name)
	}
	for _, r := range readings {
		names := members[r]
		part := cmp.Or(r.dataPath, "the whole body")
		subject := names[0]
		if len(names) > 1 {
			subject += fmt.Sprintf(" and %d more", len(names)-1)
		}
		c.Hint("%s: named by the %s; the schema describes %s in the document, which you publish as the event's data", subject, r.nameFrom, part)
	}
}

// externalReference matches a $ref that may name another file.
var externalReference = regexp.MustCompile(`"\$ref"\s*:\s*"[^#]`)

// schemaInput is input for a schema. It converts a YAML file, and bundles the files that
// a file refers to. Any other schema is sent as it is written.
func schemaInput(c *kit.CLI, flag, value string) ([]byte, error) {
	path, isFile := strings.CutPrefix(value, "@")
	if !isFile {
		return c.Input(flag, value)
	}
	if extension := strings.ToLower(filepath.Ext(path)); extension == ".yaml" || extension == ".yml" {
		schema, err := apidoc.ReadSchema(path, "")
		if err != nil {
			return nil, kit.Usage("%w", err)
		}
		return schema, nil
	}
	text, err := c.Input(flag, value)
	if err != nil {
		return nil, err
	}
	return bundle(c, path, text), nil
}

// bundle returns the text of a file unchanged if it needs no bundling, or cannot be bundled.
func bundle(c *kit.CLI, path string, text []byte) []byte {
	if !externalReference.Match(text) {
		return text
	}
	bundled, err := apidoc.ReadSchema(path, "")
	if err != nil {
		c.Warn("cannot bundle the schema: " + err.Error()) // the server may still know the reference
		return text
	}
	return bundled
}

func typeStatus(t *client.EventType) string {
	switch {
	case t.Archived != nil && *t.Archived:
		return "archived"
	case t.Deprecated != nil && *t.Deprecated:
		return "deprecated"
	}
	return ""
}
