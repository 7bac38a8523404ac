package customprofiles

import (
	"cmp"
	"context"
	"fmt"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/catalog"
)

// DefaultChangeWarnings reports that the resolver's default profile gives the catalog's types other
// bodies than the one before. The imported document is not stored, so it cannot say which is right.
func DefaultChangeWarnings(ctx context.Context, resolver profiles.Resolver, types *catalog.Catalog, before *profiles.Profile) []string {
	after, err := resolver.Resolve(ctx, "")
	if err != nil {
		return nil
	}
	was := cmp.Or(before.Envelope, surehook.EnvelopeStandard)
	now := cmp.Or(after.Envelope, surehook.EnvelopeStandard)
	if was == now {
		return nil
	}
	current, err := types.Current(ctx)
	if err != nil {
		return nil
	}
	var names []string
	for _, t := range current.Types {
		switch {
		case len(t.Schema)+len(t.Example) == 0, catalog.IsBuiltIn(t.Name):
		case now == surehook.EnvelopePayload && describesEnvelope(t):
		default:
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	advice := "Import the API document again to check its bodies."
	if now == surehook.EnvelopePayload {
		advice = "Each type's schema and example must now describe the whole body. If they describe only its data, " +
			"import the API document again with --data-path / (data_path in a file), and publish the whole body."
	}
	return []string{fmt.Sprintf("receivers may not get the documented body of %s: the default profile, %s, has the %s envelope instead of %s. %s",
		usertext.FirstFew(names, 3), after.Name, now, was, advice)}
}

// describesEnvelope reports whether a type's data has the fields of a whole body.
func describesEnvelope(t *surehook.EventType) bool {
	fields := gjson.GetBytes(t.Schema, "properties")
	if !fields.Exists() {
		fields = gjson.ParseBytes(t.Example)
	}
	return fields.Get("type").Exists() && fields.Get("data").Exists()
}
