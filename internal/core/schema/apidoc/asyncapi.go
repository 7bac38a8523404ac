package apidoc

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// maxMessageUses bounds the work on documents whose channels all refer to one long list.
const maxMessageUses = 100 * maxTypes

// message is an AsyncAPI message, with the first channel and operation that use it.
type message struct {
	node        *node
	key         string // its key in a map of messages
	channel     string
	context     []*node // the operation and the channel
	sent        bool
	alternative bool // it is one of a oneOf, so its channel cannot name it
	received    bool
	internal    bool     // one of its uses is marked
	channels    []string // those on which it is not only received
	aliases     []string // its keys in the maps that list it more than once
}

// asyncDocument finds the messages of an AsyncAPI document.
type asyncDocument struct {
	*reader
	root     *node
	version  string // the major version
	messages []*message
	known    map[messageID]*message
	uses     int
	listings map[*node]map[*node]int // how often each map of messages lists each message
}

// messageID identifies an event type. A message is one type on all its channels and under all its
// aliases, unless they give the names.
type messageID struct {
	node    *node
	channel string
	alias   string
}

// use says where a message was found.
type use struct {
	channel   string
	context   []*node
	internal  bool   // the operation or the channel is marked
	direction string // "send" or "receive", as the application sees it; empty if no operation says
}

func (r *reader) readAsyncAPI(root *node) (err error) {
	a := &asyncDocument{reader: r, root: root, known: map[messageID]*message{}, listings: map[*node]map[*node]int{}}
	a.version, _, _ = strings.Cut(root.get("asyncapi").str(), ".")
	switch a.version {
	case "1":
		err = a.findInChannels(root.get("topics"))
	case "2":
		err = a.findInChannels(root.get("channels"))
	case "3":
		err = a.findInOperations()
	default:
		err = r.errorf(root.get("asyncapi"), "this version is not supported; use AsyncAPI 2 or 3")
	}
	if err != nil {
		return err
	}
	if len(a.messages) == 0 {
		if err := a.noteAll(root.get("components", "messages"), use{}); err != nil {
			return err
		}
	}
	for _, m := range a.selected() {
		if err := a.readMessage(m); err != nil {
			return err
		}
	}
	return nil
}

// findInChannels reads versions 1 and 2, whose verbs say what clients do: they subscribe to what
// the application sends.
func (a *asyncDocument) findInChannels(channels *node) error {
	channels, err := a.followObject(channels)
	if err != nil {
		return err
	}
	for address, at := range channels.all() {
		channel, err := a.followObject(at)
		if err != nil {
			return err
		}
		for _, verb := range [][2]string{{"subscribe", "send"}, {"publish", "receive"}} {
			operation, err := a.followObject(channel.get(verb[0]))
			if err != nil {
				return err
			}
			found := operation.get("message")
			if a.version == "1" {
				found = operation
			}
			u := use{address, []*node{operation, channel}, a.isMarked(at, channel.get(verb[0])), verb[1]}
			if err := a.note(found, "", u, 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// findInOperations reads version 3.
func (a *asyncDocument) findInOperations() error {
	operations, err := a.followObject(a.root.get("operations"))
	if err != nil {
		return err
	}
	for _, operation := range operations.all() {
		followed, err := a.followObject(operation)
		if err != nil {
			return err
		}
		if err := a.findInChannel(followed.get("channel"), followed, a.isMarked(operation)); err != nil {
			return err
		}
	}
	channels, err := a.followObject(a.root.get("channels"))
	if err != nil {
		return err
	}
	for _, channel := range channels.all() {
		if err := a.findInChannel(channel, nil, false); err != nil {
			return err
		}
	}
	return nil
}

func (a *asyncDocument) findInChannel(at, operation *node, internal bool) error {
	channel, err := a.followObject(at)
	if err != nil {
		return err
	}
	if channel == nil {
		return nil
	}
	messages := operation.get("messages")
	if messages.len() == 0 {
		messages = channel.get("messages")
	}
	address := cmp.Or(channel.get("address").str(), channel.key())
	return a.noteAll(messages, use{address, []*node{operation, channel}, internal || a.isMarked(at), operation.get("action").str()})
}

func (a *asyncDocument) noteAll(messages *node, u use) error {
	messages, err := a.follow(messages)
	if err != nil {
		return err
	}
	for key, m := range messages.all() {
		if err := a.note(m, key, u, 0); err != nil {
			return err
		}
	}
	return nil
}

// note records a use of a message, or of each message of a oneOf.
func (a *asyncDocument) note(at *node, key string, u use, depth int) error {
	if at == nil {
		return nil
	}
	a.uses++
	if a.uses > maxMessageUses || depth > maxReferenceChain {
		return a.errorf(at, "messages are used more than %d times, or their oneOf lists form a loop", maxMessageUses)
	}
	n, err := a.followObject(at)
	if err != nil {
		return err
	}
	u.internal = u.internal || a.isMarked(at)
	if n.has("oneOf") {
		for _, alternative := range n.get("oneOf").all() {
			if err := a.note(alternative, "", u, depth+1); err != nil {
				return err
			}
		}
		return nil
	}
	alias := a.alias(at, n)
	id := messageID{node: n}
	switch a.options.NameFrom {
	case "channel":
		id.channel = u.channel
	case "key":
		id.alias = alias
	}
	m := a.known[id]
	if m == nil {
		m = &message{node: n, key: cmp.Or(a.messageKey(n, at), key), channel: u.channel, context: u.context}
		a.known[id] = m
		a.messages = append(a.messages, m)
	}
	m.alternative = m.alternative || depth > 0
	m.sent = m.sent || u.direction == "send"
	m.received = m.received || u.direction == "receive"
	m.internal = m.internal || u.internal
	if u.direction != "receive" && len(m.channels) < maxAlternatives {
		m.channels = appendNew(m.channels, u.channel)
	}
	if alias != "" && len(m.aliases) < maxAlternatives {
		m.aliases = appendNew(m.aliases, alias)
	}
	return nil
}

// alias returns the key by which a reference reaches a message, if the same map also lists the
// message under another key.
func (a *asyncDocument) alias(at, target *node) string {
	for _, step := range a.chain(at) {
		if list := step.parent; list.is(kindObject) && list.key() == "messages" && a.listed(list)[target] > 1 {
			return step.key()
		}
	}
	return ""
}

func (a *asyncDocument) listed(messages *node) map[*node]int {
	if a.listings[messages] == nil {
		counts := map[*node]int{}
		for _, at := range messages.all() {
			chain := a.chain(at)
			counts[chain[len(chain)-1]]++
		}
		a.listings[messages] = counts
	}
	return a.listings[messages]
}

// isMarked reports whether a channel, an operation or a message is internal by itself, by a trait or by a tag.
func (a *asyncDocument) isMarked(objects ...*node) bool {
	for _, n := range objects {
		for _, step := range a.chain(n) {
			if isInternal(step) || a.inInternalPart(a.root, step.get("tags")) {
				return true
			}
			traits := step.get("traits")
			for i := range min(traits.len(), maxAlternatives) {
				if a.isInternal(traits.members[i].value) {
					return true
				}
			}
		}
	}
	return false
}

// messageKey returns the key or file name under which a referenced message is defined.
func (a *asyncDocument) messageKey(n, at *node) string {
	switch doc := a.documentOf(n); {
	case n == at, doc == nil, a.version == "1":
		return ""
	case n == doc.root:
		return stem(path.Base(doc.path))
	case n.parent.kind == kindArray, n.key() == "message":
		return ""
	}
	return n.key()
}

// selected leaves out the messages that the application only receives, unless it sends none:
// such a document is written from the receiver's point of view.
func (a *asyncDocument) selected() []*message {
	if a.options.Received || !slices.ContainsFunc(a.messages, func(m *message) bool { return m.sent }) {
		return a.messages
	}
	var skipped []string
	kept := slices.DeleteFunc(a.messages, func(m *message) bool {
		if m.sent || !m.received {
			return false
		}
		skipped = append(skipped, clip(cmp.Or(m.node.get("name").str(), m.key, m.channel), maxQuoted))
		return true
	})
	if len(skipped) > 0 {
		a.warnf(a.root, "messages that the application only receives are left out: %s", sample(skipped))
	}
	return kept
}

// withTraits returns a function that looks up a field of a message or an operation. Later traits
// override earlier ones. They also override the object itself, until version 3.
func (a *asyncDocument) withTraits(n *node) (func(string) *node, error) {
	if n.get("traits").len() > maxAlternatives {
		return nil, a.errorf(n, "has more than %d traits", maxAlternatives)
	}
	var layers []*node
	for _, trait := range n.get("traits").all() {
		trait, err := a.follow(trait)
		if err != nil {
			return nil, err
		}
		layers = append(layers, trait)
	}
	slices.Reverse(layers)
	if a.version == "3" {
		layers = slices.Insert(layers, 0, n)
	} else {
		layers = append(layers, n)
	}
	return func(key string) *node {
		for _, layer := range layers {
			if value := layer.get(key); value != nil {
				return value
			}
		}
		return nil
	}, nil
}

func (a *asyncDocument) readMessage(m *message) error {
	field, err := a.withTraits(m.node)
	if err != nil {
		return err
	}
	e := &entry{at: m.node, channel: m.channel, tags: field("tags")}
	e.Description = cmp.Or(a.describe(field("description"), field("summary")), field("title").str())
	e.Deprecated = field("deprecated").isTrue() || field("x-deprecated").isTrue()
	e.internal = m.internal
	for _, outer := range m.context {
		outerField, err := a.withTraits(outer)
		if err != nil {
			return err
		}
		e.Description = cmp.Or(e.Description, a.describe(outerField("description"), outerField("summary")))
		e.Deprecated = e.Deprecated || outerField("deprecated").isTrue()
		e.tags = first(e.tags, outerField("tags"))
	}
	if len(m.context) > 0 && m.context[0] != nil {
		e.operationID = m.context[0].get("operationId").str()
		if a.version == "3" {
			e.operationID = m.context[0].key()
		}
	}
	if err := a.readPayload(e, field); err != nil {
		return err
	}
	e.key, e.keyFrom = a.messageName(m, field, e.body)
	a.readExamples(e, field("examples"))
	if len(m.channels) > 1 && a.options.NameFrom == "" {
		a.warnf(e.at, "the message is one event type, although several channels have it: %s; for a type on each, set --name-from channel", sample(m.channels))
	}
	if len(m.aliases) > 1 && a.options.NameFrom == "" {
		a.warnf(e.at, "the message is one event type, although it is listed under several keys: %s; for a type for each, set --name-from key", sample(m.aliases))
	}
	return a.addType(e)
}

func (a *asyncDocument) messageName(m *message, field func(string) *node, payload *node) (name, from string) {
	switch {
	case a.options.NameFrom == "key" && len(m.aliases) > 0:
		return m.aliases[0], "message key"
	case field("name").str() != "":
		return field("name").str(), "message name"
	case field("messageId").str() != "":
		return field("messageId").str(), "messageId"
	case m.key != "":
		return m.key, "message key"
	case !m.alternative:
		return m.channel, "channel"
	}
	for _, property := range nameFields {
		if name := a.inspect().constant(payload, property); name != "" {
			return name, "constant at /" + property
		}
	}
	if schema := a.inspect().target(payload); schema != nil {
		return a.definitionName(schema), "payload's name"
	}
	return field("title").str(), "message name or title"
}

func (a *asyncDocument) readPayload(e *entry, field func(string) *node) error {
	payload := field("payload")
	format := field("schemaFormat")
	e.internal = e.internal || a.isInternal(payload)
	if a.version == "3" {
		wrapper, err := a.follow(payload)
		if err != nil {
			return err
		}
		if wrapper.has("schemaFormat") || wrapper.has("schema") {
			payload = wrapper.get("schema")
			format = wrapper.get("schemaFormat")
		}
	}
	d, ok := payloadDialect(format.str())
	switch {
	case !ok:
		a.warnf(format, "the schema format %s is not JSON Schema, so the type gets no schema", quote(format.text))
	case payload == nil, payload.kind == kindNull:
		a.warnf(e.at, "the message has no payload, so the type gets no schema")
	default:
		e.body = payload
		e.dialect = d
	}
	return nil
}

func payloadDialect(format string) (d dialect, ok bool) {
	d = dialect{draft: draft7, uri: draft7URI, inAPI: true}
	name, parameters, _ := strings.Cut(strings.ToLower(clip(format, maxQuoted)), ";")
	switch {
	case strings.HasPrefix(name, "application/vnd.oai.openapi") && strings.Contains(parameters, "3.0"):
		return dialect{draft: openAPI30, inAPI: true}, true
	case strings.HasPrefix(name, "application/vnd.oai.openapi"), strings.Contains(parameters, "2020-12"):
		return dialect{draft: draft2020, inAPI: true}, strings.Contains(name, "openapi") || strings.Contains(name, "schema")
	case strings.HasPrefix(name, "application/schema+"):
		_, version, _ := strings.Cut(parameters, "=")
		return d.declared("http://json-schema.org/" + strings.TrimSpace(version) + "/schema#"), true
	}
	return d, name == "" || name == "application/json" || strings.HasPrefix(name, "application/vnd.aai.asyncapi")
}

func (a *asyncDocument) readExamples(e *entry, examples *node) {
	for i := range min(examples.len(), maxAlternatives) {
		example, err := a.follow(examples.members[i].value)
		switch {
		case err != nil:
			a.warn(err.Error() + "; the example is left out")
		case a.isInternal(examples.members[i].value):
		case example.has("payload"):
			e.examples = append(e.examples, member{example.get("name").str(), example.get("payload")})
		case !example.has("headers"):
			a.warnf(example, `the example has no "payload", so it is left out`)
		}
	}
}
