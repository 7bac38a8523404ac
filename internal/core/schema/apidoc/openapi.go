package apidoc

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

var (
	webhookSections = []string{"webhooks", "x-webhooks"}
	flagKeys        = []string{extensionFlags, "x-svix-feature-flag"}
	methods         = []string{"post", "put", "patch", "get", "delete"} // in the order of preference
)

const flagQueryKey = "x-svix-feature-flags-query"

// maxAlternatives bounds the media types and examples of one webhook that are looked at.
const maxAlternatives = 100

func (r *reader) openAPIDialect(root *node) (dialect, error) {
	d := dialect{draft: draft2020, inAPI: true}.declared(root.get("jsonSchemaDialect").str())
	switch version := first(root.get("openapi"), root.get("swagger")); {
	case version == nil:
	case version.text == "3", strings.HasPrefix(version.text, "3.0"):
		d.draft = openAPI30
	case !strings.HasPrefix(version.text, "3."):
		return d, r.errorf(version, "version %s is not supported; convert the document to OpenAPI 3", quote(version.text))
	}
	return d, nil
}

func (r *reader) readOpenAPI(root *node) error {
	d, err := r.openAPIDialect(root)
	if err != nil {
		return err
	}
	r.openAPIs = append(r.openAPIs, root)
	for _, name := range webhookSections {
		section, err := r.followObject(root.get(name))
		if err != nil {
			return err
		}
		for key, item := range section.all() {
			if strings.HasPrefix(key, "x-") && !item.has("$ref") && !slices.ContainsFunc(methods, item.has) {
				continue // an extension
			}
			if name == "x-webhooks" && root.get("webhooks").has(key) {
				continue // a copy for older tools
			}
			if err := r.readWebhook(root, key, item, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// followObject is follow for a part of a document that must be an object if it is present.
func (r *reader) followObject(n *node) (*node, error) {
	n, err := r.follow(n)
	switch {
	case err != nil:
		return nil, err
	case n == nil, n.kind == kindObject:
		return n, nil
	case n.kind == kindNull:
		return object(), nil
	}
	return nil, r.errorf(n, "must be an object, not %s", n.kind)
}

func (r *reader) readWebhook(root *node, key string, at *node, d dialect) error {
	e, err := r.webhookEntry(root, key, at, d)
	if err != nil || e == nil {
		return err
	}
	return r.addType(e)
}

// webhookEntry reads a Path Item Object. It returns nil if that has no operation.
func (r *reader) webhookEntry(root *node, key string, at *node, d dialect) (*entry, error) {
	item, err := r.followObject(at)
	if err != nil {
		return nil, err
	}
	present := slices.DeleteFunc(slices.Clone(methods), func(method string) bool { return !item.has(method) })
	if len(present) == 0 {
		r.warnf(at, "the webhook has no operation such as post, and is left out")
		return nil, nil
	}
	if len(present) > 1 {
		r.warnf(at, "the webhook has several operations; only %s is read", present[0])
	}
	operation, err := r.followObject(item.get(present[0]))
	if err != nil {
		return nil, err
	}
	e := &entry{at: at, key: key, keyFrom: "webhook key", operationID: operation.get("operationId").str(), dialect: d}
	e.Description = cmp.Or(r.describe(operation.get("description"), operation.get("summary")), r.describe(item.get("description"), item.get("summary")))
	e.Deprecated = operation.get("deprecated").isTrue()
	e.tags = operation.get("tags")
	e.internal = r.isInternal(at, item.get(present[0]), operation.get("requestBody")) || r.inInternalPart(root, e.tags)
	e.group = first(operation.get(extensionGroup), item.get(extensionGroup))
	objects := append(r.chain(at), r.chain(item.get(present[0]))...)
	for _, object := range objects {
		if query := object.get(flagQueryKey); query.str() != "" { // without it, every customer would see the type
			return nil, r.errorf(query, "is not supported; list the flags in %s", extensionFlags)
		}
	}
	if e.FeatureFlags, err = r.featureFlags(objects, flagKeys...); err != nil {
		return nil, err
	}
	if err := r.readRequestBody(e, operation); err != nil {
		return nil, err
	}
	if extension := operation.get(extensionType); extension != nil {
		readExtension(e, operation, extension)
		for version, schema := range e.SchemaVersions {
			if !json.Valid(schema) {
				return nil, r.errorf(extension.get("schema_versions", version), "must be a string of JSON")
			}
		}
	}
	return e, nil
}

// inInternalPart reports whether a type's whole document is marked, or one of its tags.
func (r *reader) inInternalPart(doc, tags *node) bool {
	if isInternal(doc) || isInternal(doc.get("info")) {
		return true
	}
	if r.internalTags[doc] == nil {
		r.internalTags[doc] = map[string]bool{}
		for _, tag := range first(doc.get("tags"), doc.get("info", "tags")).all() {
			r.internalTags[doc][tag.get("name").str()] = r.isInternal(tag)
		}
	}
	for i := range min(tags.len(), maxAlternatives) {
		tag := tags.members[i].value
		if r.isInternal(tag) || r.internalTags[doc][first(tag.get("name"), tag).str()] {
			return true
		}
	}
	return false
}

// featureFlags refuses what it cannot read, because a type without its flags would be visible to all.
func (r *reader) featureFlags(objects []*node, keys ...string) (flags []string, err error) {
	var values []*node
	for _, n := range objects {
		for _, key := range keys {
			values = append(values, n.get(key))
		}
	}
	for _, value := range values {
		if value == nil || value.kind == kindNull {
			continue
		}
		list := value
		if value.kind != kindArray {
			list = array(value)
		}
		if list.len() > maxAlternatives {
			return nil, r.errorf(value, "has more than %d feature flags", maxAlternatives)
		}
		for _, flag := range list.all() {
			if flag.kind != kindString {
				return nil, r.errorf(flag, "a feature flag must be a string, not %s", flag.kind)
			}
			if !slices.Contains(flags, flag.text) {
				flags = append(flags, flag.text)
			}
		}
	}
	return flags, nil
}

func (r *reader) readRequestBody(e *entry, operation *node) error {
	body, err := r.followObject(operation.get("requestBody"))
	if err != nil {
		return err
	}
	content := body.get("content")
	media := jsonMedia(content)
	if operation.has(extensionType) {
		e.edited = operation.get(extensionType, unmergedKey) != nil
		media = first(operation.get(extensionType, unmergedKey), media, content.get(firstKey(content)))
	}
	if form := first(content.get("application/x-www-form-urlencoded"), content.get("multipart/form-data")); media == nil && form != nil {
		r.warnf(form, "the body is a form, and its schema is read as that of JSON")
		media = form
	}
	e.internal = e.internal || r.isInternal(media)
	if media, err = r.followObject(media); err != nil {
		return err
	}
	if schema := media.get("schema"); !schema.is(kindNull) {
		e.body = schema
	}
	switch {
	case content.len() > 0 && media == nil:
		r.warnf(content, "the body is %s and not JSON, so the type gets no schema", quote(firstKey(content)))
	case e.body == nil:
		r.warnf(e.at, "the webhook describes no JSON body, so the type gets no schema")
	}
	if e.Description == "" && r.inspect().annotation(e.body, "description") == nil {
		e.Description = body.get("description").str()
	}
	e.mainExample = media.get("example")
	for name, example := range media.get("examples").all() {
		if len(e.examples) == maxAlternatives {
			break
		}
		if !r.isInternal(example) {
			e.examples = append(e.examples, member{name, r.exampleValue(example)})
		}
	}
	return nil
}

func firstKey(n *node) string {
	if n.len() == 0 {
		return ""
	}
	return n.members[0].key
}

// exampleValue returns the value of an Example Object, or nil.
func (r *reader) exampleValue(at *node) *node {
	example, err := r.follow(at)
	if err != nil {
		r.warn(err.Error() + "; the example is left out")
		return nil
	}
	value := first(example.get("value"), example.get("dataValue"))
	if external := example.get("externalValue"); value == nil && external.is(kindString) {
		if value, err = r.resolve(external); err != nil {
			r.warn(err.Error() + "; the example is left out")
		}
	} else if value == nil {
		r.warnf(at, `the example has no "value", so it is left out`)
	}
	return value
}

// jsonMedia prefers application/json to other JSON types, and those to a wildcard.
func jsonMedia(content *node) *node {
	var other *node
	for i := range min(content.len(), maxAlternatives) {
		if m := content.members[i]; isJSON(m.key) {
			other = first(other, m.value)
		}
	}
	return first(content.get("application/json"), other, content.get("*/*"))
}

func isJSON(mediaType string) bool {
	name, _, _ := strings.Cut(strings.ToLower(clip(mediaType, maxQuoted)), ";")
	name = strings.TrimSpace(name)
	return strings.HasSuffix(name, "/json") || strings.HasSuffix(name, "+json")
}
