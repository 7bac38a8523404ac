package apidoc

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"
)

// maxCallbackSteps bounds the callbacks and URLs of one import, which references can multiply.
const maxCallbackSteps = 50_000

// readCallbacks reads the callbacks of the OpenAPI documents, unless the import has other types.
// Beside webhooks, callbacks usually answer single API calls, and their bodies would change
// which envelope is detected for all types.
func (r *reader) readCallbacks() error {
	roots := r.openAPIs
	r.openAPIs = nil
	if len(r.entries) > 0 {
		if slices.ContainsFunc(roots, hasCallbacks) {
			r.warn("the callbacks are left out, because the import has other event types; list them under webhooks or x-webhooks to import them")
		}
		return nil
	}
	c := callbackReader{reader: r, used: map[*node]bool{}, digests: map[*node]bodyDigest{}, merged: map[callbackID]*entry{}, bodies: map[string]int{}}
	for _, root := range roots {
		if err := c.read(root); err != nil {
			return err
		}
	}
	namedByKey := r.options.NameFrom == "" || r.options.NameFrom == "key"
	for _, found := range c.found {
		if namedByKey && c.bodies[found.key] > 1 {
			r.warnf(found.at, "other callbacks with the key %s have another body, so the operation is added to the key", quote(found.key))
			found.key += "." + found.operation
		}
		if err := r.addType(found.entry); err != nil {
			return err
		}
	}
	return nil
}

// hasCallbacks follows no reference, and so opens no further file.
func hasCallbacks(root *node) bool {
	for _, item := range root.get("paths").all() {
		if slices.ContainsFunc(methods, func(method string) bool { return item.get(method, "callbacks").len() > 0 }) {
			return true
		}
	}
	return root.get("components", "callbacks").len() > 0
}

// callbackReader finds the distinct callbacks of an import.
type callbackReader struct {
	*reader
	root    *node // of the current document
	dialect dialect
	steps   int

	found   []callback
	used    map[*node]bool // the Callback Objects that have been read
	digests map[*node]bodyDigest
	merged  map[callbackID]*entry
	bodies  map[string]int // how many of found have each key
}

type callback struct {
	*entry
	operation string
}

// callbackID is equal for the uses of one event type.
type callbackID struct {
	names string
	body  bodyDigest
}

type bodyDigest [sha256.Size]byte

// parentOperation is the operation that has a callback, and passes its restrictions on.
type parentOperation struct {
	name    string
	objects []*node
	tags    *node
}

func (c *callbackReader) read(root *node) (err error) {
	c.root = root
	if c.dialect, err = c.openAPIDialect(root); err != nil {
		return err
	}
	paths, err := c.followObject(root.get("paths"))
	if err != nil {
		return err
	}
	for path, item := range paths.all() {
		if strings.HasPrefix(path, "x-") {
			continue
		}
		if err := c.readPath(path, item); err != nil {
			return err
		}
	}
	components, err := c.followObject(root.get("components", "callbacks"))
	if err != nil {
		return err
	}
	for key, at := range components.all() {
		if slices.ContainsFunc(c.chain(at), func(n *node) bool { return c.used[n] }) {
			continue
		}
		if err := c.readCallback(key, at, parentOperation{name: "components"}); err != nil {
			return err
		}
	}
	return nil
}

func (c *callbackReader) readPath(path string, at *node) error {
	item, err := c.followObject(at)
	if err != nil {
		return err
	}
	for _, method := range methods {
		operation, err := c.followObject(item.get(method))
		if err != nil {
			return err
		}
		callbacks, err := c.followObject(operation.get("callbacks"))
		if err != nil {
			return err
		}
		parent := parentOperation{
			name:    cmp.Or(operation.get("operationId").str(), replaceRuns(method+path, isAlphanumeric)),
			objects: append(c.chain(at), c.chain(item.get(method))...),
			tags:    operation.get("tags"),
		}
		for key, value := range callbacks.all() {
			if err := c.readCallback(key, value, parent); err != nil {
				return err
			}
		}
	}
	return nil
}

// readCallback reads a Callback Object, which maps expressions for URLs to requests.
func (c *callbackReader) readCallback(key string, at *node, parent parentOperation) error {
	requests, err := c.followObject(at)
	if err != nil {
		return err
	}
	c.steps += 1 + requests.len()
	if c.steps > maxCallbackSteps {
		return c.errorf(at, "an import is limited to %d callbacks and their URLs", maxCallbackSteps)
	}
	c.used[requests] = true
	parent.objects = slices.Concat(parent.objects, c.chain(at))
	urls := slices.DeleteFunc(slices.Clone(requests.members), func(m member) bool { return strings.HasPrefix(m.key, "x-") })
	for _, url := range urls {
		name := key
		if len(urls) > 1 {
			name += "." + url.key[strings.LastIndexAny(url.key, "/.=")+1:]
		}
		if err := c.readRequest(name, url.value, parent); err != nil {
			return err
		}
	}
	return nil
}

// readRequest adds a type, or restricts the one that another operation has added.
func (c *callbackReader) readRequest(key string, at *node, parent parentOperation) error {
	e, err := c.webhookEntry(c.root, key, at, c.dialect)
	if err != nil || e == nil {
		return err
	}
	e.keyFrom = "callback key"
	e.tags = first(e.tags, parent.tags)
	flags, err := c.featureFlags(parent.objects, flagKeys...)
	if err != nil {
		return err
	}
	names, _ := c.chooseNames(e)
	id := callbackID{names: strings.Join(names, " "), body: c.digest(e.body)}
	if c.merged[id] == nil {
		c.merged[id] = e
		c.found = append(c.found, callback{entry: e, operation: parent.name})
		c.bodies[key]++
	}
	merged := c.merged[id]
	if e.internal || c.isInternal(parent.objects...) || c.inInternalPart(c.root, parent.tags) {
		merged.internal = true
	}
	for _, flag := range append(flags, e.FeatureFlags...) {
		merged.FeatureFlags = appendNew(merged.FeatureFlags, flag)
	}
	return nil
}

// digest is equal for references to one schema, and for copies of it in one file.
func (c *callbackReader) digest(body *node) bodyDigest {
	if body == nil {
		return bodyDigest{}
	}
	for _, target := range c.chain(body) {
		body = target
		if target.len() > 1 { // more than a reference
			break
		}
	}
	if _, known := c.digests[body]; !known {
		c.digests[body] = sha256.Sum256(append(body.json(), c.documentOf(body).path...))
	}
	return c.digests[body]
}
