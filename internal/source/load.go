package source

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

// The limits of the sources file.
const (
	MaxSources    = 200
	MaxNameLength = 40

	maxFileBytes = 1 << 20
)

// A name is a segment of a URL path, and the first part of an event type.
var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]*$`)

// fields returns the value of a mapping's field.
type fields = func(name string) yamlfile.Value

// reader turns the file's values into Configs, and reports problems on the values.
type reader struct {
	dir string // relative paths start here
	env func(name string) (string, bool)
}

// Load reads a sources file, and the secrets and certificates that it names. env is
// os.LookupEnv or a substitute. The error is a *yamlfile.Problems with every mistake.
func Load(path string, env func(name string) (string, bool)) ([]Config, error) {
	text, err := yamlfile.ReadFile(path, maxFileBytes)
	if err != nil {
		return nil, &yamlfile.Problems{File: path, List: []yamlfile.Problem{{Message: err.Error()}}}
	}
	root, err := yamlfile.Parse(path, text)
	if err != nil {
		return nil, err
	}
	r := &reader{dir: filepath.Dir(path), env: env}
	sources := r.sources(root)
	if problems := root.Problems(); len(problems) > 0 {
		return nil, &yamlfile.Problems{File: path, List: problems}
	}
	return sources, nil
}

func (r *reader) sources(root yamlfile.Value) []Config {
	if !root.Given() || root.Node.Kind != yaml.MappingNode {
		root.Fault(`must start with "sources:", followed by a list; use "sources: []" for none`)
		return nil
	}
	list := root.Fields("sources")("sources")
	if !list.Given() {
		root.FaultAt(list.Path, "is required; use [] for none")
	}
	entries := list.List()
	if len(entries) > MaxSources {
		list.Fault("has more than %d entries", MaxSources)
		return nil
	}
	var sources []Config
	lines := map[string]int{}
	for _, entry := range entries {
		c := r.source(entry)
		if c.Name == "" {
			continue
		}
		if first, used := lines[c.Name]; used {
			entry.FaultAt(entry.Path+".name", "is already used by the source at line %d", first)
			continue
		}
		lines[c.Name] = entry.Node.Line
		for _, earlier := range sources {
			if len(entry.Problems()) > 0 {
				break // an incomplete entry could cause false conflicts
			}
			checkKafkaPair(entry, c.Kafka, &earlier)
			checkOutboxPair(entry, c.Outbox, &earlier)
		}
		sources = append(sources, c)
	}
	return sources
}

func (r *reader) source(v yamlfile.Value) Config {
	if !v.Mapping() {
		return Config{}
	}
	get := uncheckedFields(v) // until the type says which fields are known
	c := Config{Type: requiredChoice(v, get("type"), TypeWebhook, TypeKafka, TypeRabbitMQ, TypeSQS, TypeOutbox)}
	switch c.Type {
	case TypeWebhook:
		get = entryFields(v, append([]string{"forward_headers"}, webhookFields...)...)
		c.Webhook = r.webhook(v, get)
		c.ForwardHeaders = forwardHeaders(get("forward_headers"), c.Webhook)
	case TypeKafka:
		get = entryFields(v, "brokers", "topic", "group", "start", "dead_letter_topic", "tls", "sasl")
		c.Kafka = r.kafka(v, get)
	case TypeRabbitMQ:
		get = entryFields(v, "url_env", "url_file", "queue", "tls")
		c.RabbitMQ = r.rabbitMQ(v, get)
	case TypeSQS:
		get = entryFields(v, "queue_url", "region")
		c.SQS = readSQS(v, get)
	case TypeOutbox:
		get = entryFields(v, "url_env", "url_file", "table", "tls")
		c.Outbox = r.outbox(v, get)
	}
	c.Name = required(v, get("name"))
	if c.Name != "" && (len(c.Name) > MaxNameLength || !validName.MatchString(c.Name)) {
		get("name").Fault("must be at most %d characters of A-Z a-z 0-9 _ -, starting with a letter or digit", MaxNameLength)
	}
	c.Tenant = optional(get("tenant"))
	if c.Tenant != "" && !accept.Printable(c.Tenant) {
		get("tenant").Fault("must be at most 200 printable ASCII characters without spaces")
	}
	if c.Platform = get("platform").Flag(false); c.Platform && c.Tenant != "" {
		get("platform").Fault("cannot be combined with tenant")
	}
	c.Transform = transform(get("transform"))
	return c
}

func transform(v yamlfile.Value) *expr.Mapping {
	if optional(v) == "" {
		return nil
	}
	mapping, err := expr.CompileMapping(v.Text())
	if err != nil {
		v.Fault("%s", err)
	}
	return mapping
}

// uncheckedFields finds a mapping's fields without reporting unknown ones.
func uncheckedFields(v yamlfile.Value) fields {
	return func(name string) yamlfile.Value {
		for pair := range slices.Chunk(v.Node.Content, 2) {
			if pair[0].Value == name {
				return v.Field(name, pair[1])
			}
		}
		return v.Field(name, nil)
	}
}

// entryFields is strictFields for a source, which also has the common fields.
func entryFields(v yamlfile.Value, own ...string) fields {
	return strictFields(v, append([]string{"name", "type", "tenant", "platform", "transform"}, own...)...)
}

// strictFields is Value.Fields that also reports inline secrets and fields without a
// value. An empty "tls:" or "tenant:" must not silently select the default.
func strictFields(v yamlfile.Value, known ...string) fields {
	if !v.Mapping() {
		v.Node = nil
		return v.Fields()
	}
	rest := *v.Node
	rest.Content = nil
	for pair := range slices.Chunk(v.Node.Content, 2) {
		// In {password:text}, YAML reads the secret as part of the key.
		name, _, joined := strings.Cut(strings.ReplaceAll(pair[0].Value, "=", ":"), ":")
		key := v.Field(name, pair[0])
		switch {
		case slices.Contains(known, name+"_env"):
			key.Fault("cannot be written in this file, because it is secret; name a variable with %s_env or a file with %s_file", name, name)
		case joined:
			key.Fault("needs a colon and a space before its value")
		case slices.Contains(known, name) && !v.Field(name, pair[1]).Given():
			key.Fault("has no value")
		default:
			rest.Content = append(rest.Content, pair...)
		}
	}
	v.Node = &rest
	return v.Fields(known...)
}

// optional reads a text without surrounding space. If the field is given, it must not be empty.
func optional(v yamlfile.Value) string {
	text := parse.Trim(v.Text())
	if text == "" && v.Given() && v.Node.Tag == "!!str" {
		v.Fault("is empty")
	}
	return text
}

// required is optional for a field that the parent must have.
func required(parent, v yamlfile.Value) string {
	if !v.Given() {
		missing(parent, v)
	}
	return optional(v)
}

// missing reports a required field, unless strictFields has reported its empty value.
func missing(parent, v yamlfile.Value) {
	if !reported(v, v.Path) {
		parent.FaultAt(v.Path, "is required")
	}
}

func reported(v yamlfile.Value, path string) bool {
	return slices.ContainsFunc(v.Problems(), func(p yamlfile.Problem) bool { return p.Path == path })
}

// choice reads one of the given words in any letter case. It returns "" if the field is absent or wrong.
func choice(v yamlfile.Value, choices ...string) string {
	text := optional(v)
	if text == "" {
		return ""
	}
	word, err := parse.Choice(text, choices...)
	if err != nil {
		v.Fault("%s", err)
	}
	return word
}

// requiredChoice is choice for a field that the parent must have.
func requiredChoice(parent, v yamlfile.Value, choices ...string) string {
	if !v.Given() && !reported(v, v.Path) {
		parent.FaultAt(v.Path, "is required: %s", strings.Join(choices, " or "))
	}
	return choice(v, choices...)
}

// secret reads the text that <stem>_env or <stem>_file names, without surrounding space.
// It returns "" if neither is given, or after a problem.
func (r *reader) secret(parent yamlfile.Value, get fields, stem string, must bool) Secret {
	must = must && !reported(parent, parent.Path+"."+stem)
	raw := yamlfile.Secrets{Env: r.env, ReadFile: r.readFile}.Read(parent, get, stem, must)
	if len(raw) == 0 {
		return ""
	}
	decoded, err := usertext.Decode(raw)
	if err != nil {
		secretField(get, stem).Fault("cannot be read: %s", err)
		return ""
	}
	text := parse.Trim(string(decoded))
	if text == "" {
		secretField(get, stem).Fault("names a value that contains only white space")
	}
	return Secret(text)
}

// secretField returns whichever of <stem>_env and <stem>_file is given.
func secretField(get fields, stem string) yamlfile.Value {
	if v := get(stem + "_env"); v.Given() {
		return v
	}
	return get(stem + "_file")
}

// readFile reads a secret or a PEM file.
func (r *reader) readFile(path string) ([]byte, error) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(r.dir, path)
	}
	return yamlfile.ReadFile(path, maxFileBytes)
}
