package apidoc

// markdown applies Options.FromHTML to a description, which many types can share.
func (r *reader) markdown(description string) string {
	if r.options.FromHTML == nil {
		return description
	}
	converted, ok := r.converted[description]
	if !ok {
		converted = r.options.FromHTML(description)
		r.converted[description] = converted
	}
	return converted
}

// convertDescriptions rewrites the descriptions of a schema's fields.
func (r *reader) convertDescriptions(b *bundle) {
	for _, d := range b.definitions {
		eachSchema(d.schema, func(s *node) {
			if description := s.get("description"); description.is(kindString) {
				s.set("description", text(r.markdown(description.text)))
			}
		})
	}
}
