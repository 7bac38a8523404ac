package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// Problem is one setting that can't be used.
type Problem struct {
	Option  string
	From    string // "--listen", "SUREHOOK_LISTEN", "surehook.yaml line 3"
	Message string // never a secret's value
}

// Problems is everything that is wrong with a configuration.
type Problems []Problem

func (p Problems) Error() string {
	lines := make([]string, len(p))
	for i, x := range p {
		lines[i] = x.From + ": " + x.Message
	}
	return "invalid configuration:\n  " + strings.Join(lines, "\n  ")
}

// Source says where settings come from.
type Source struct {
	File    string         // "": none
	Environ []string       // as of os.Environ
	Flags   *pflag.FlagSet // as declared by AddFlags, and parsed; nil: none
	// Defaults of a command that has others than the table's; see AddFlags.
	Defaults map[string]string
	// Warn receives a message, without the value, for input that is ignored. It may be nil.
	Warn func(string)
	// OtherVariables are environment variables that the caller reads itself.
	OtherVariables []string
	// ReadSources loads the sources file. Only a server needs it and the secrets that it names.
	ReadSources bool
}

// rawValue is the text of a setting and where it was given.
type rawValue struct{ text, from string }

// loader collects values. Each source overwrites the ones read before it.
type loader struct {
	Source
	values   map[string]rawValue
	problems Problems
	unknown  []string // variables that start with Prefix and are not settings
}

// Load gathers the settings. The error is Problems, unless the file can't be
// read at all.
func Load(src Source) (Config, error) {
	l := loader{Source: src, values: map[string]rawValue{}}
	if src.File != "" {
		if err := l.readFile(); err != nil {
			return Config{}, err
		}
	}
	l.readEnv()
	if src.Flags != nil {
		src.Flags.Visit(func(f *pflag.Flag) { l.values[f.Name] = rawValue{f.Value.String(), "--" + f.Name} })
	}
	c := Default()
	for _, o := range table {
		l.apply(o, &c)
	}
	if src.ReadSources && c.SourcesFile != "" {
		l.readSources(&c)
	}
	if src.ReadSources && c.Outbox != nil {
		l.addOutboxSource(&c)
	}
	for _, name := range l.unknown {
		l.warn("%s is not a setting and is ignored%s", name, parse.DidYouMean(closestVariable(name)))
	}
	for _, p := range together(&c) {
		if !slices.ContainsFunc(l.problems, func(earlier Problem) bool { return earlier.Option == p.Option }) {
			l.problems = append(l.problems, p)
		}
	}
	if len(l.problems) > 0 {
		return Config{}, l.problems
	}
	return c, nil
}

func (l *loader) refuse(option, from, message string) {
	l.problems = append(l.problems, Problem{Option: option, From: from, Message: message})
}

func (l *loader) warn(format string, args ...any) {
	if l.Warn != nil {
		l.Warn(fmt.Sprintf(format, args...))
	}
}

func (l *loader) readEnv() {
	for _, pair := range l.Environ {
		name, text, _ := strings.Cut(pair, "=")
		if len(name) < len(Prefix) || !strings.EqualFold(name[:len(Prefix)], Prefix) {
			continue
		}
		switch i := slices.IndexFunc(table, func(o Option) bool { return o.Env == name }); {
		case i >= 0:
			// An empty variable does not override the file.
			if _, given := l.values[table[i].Name]; !given || parse.Trim(text) != "" {
				l.values[table[i].Name] = rawValue{text, name}
			}
		case !slices.Contains(commandVariables, name) && !slices.Contains(l.OtherVariables, name) && !serviceLink.MatchString(pair):
			l.unknown = append(l.unknown, name)
		}
	}
}

func (l *loader) apply(o Option, c *Config) {
	v, given := l.values[o.Name]
	text := parse.Trim(v.text)
	if given && text == "" {
		l.checkEmpty(o, v.from, c)
	}
	if !o.remembered {
		text = cmp.Or(text, l.Defaults[o.Name])
	}
	if text == "" {
		return
	}
	if err := o.set(c, text); err != nil {
		message := err.Error()
		if _, ok := errors.AsType[rangeError](err); ok {
			message += ", such as " + o.Default
		}
		l.refuse(o.Name, v.from, message)
	}
}

// checkEmpty reports an empty value whose default would put data somewhere else.
// c holds the settings that precede o in the table.
func (l *loader) checkEmpty(o Option, from string, c *Config) {
	switch o.Name {
	case "github-webhook-tenant":
		if c.GitHubWebhookSecret != "" || c.GitHubWebhookSecretFile != "" {
			l.refuse(o.Name, from, "is empty; set a tenant, or remove the setting to publish GitHub events without one")
		}
	case "database":
		l.refuse(o.Name, from, "is empty; set PostgreSQL's address, or remove the setting to use SQLite")
	case "outbox":
		if from == "--outbox" { // the only way to override the variable for one start
			l.warn("%s is empty, so it declares no outbox table", from)
		} else if l.ReadSources {
			l.refuse(o.Name, from, "is empty; set the address of your application's database, or remove the setting to read no outbox table")
		}
	case "data", "database-schema":
		if o.Name == "data" || c.Database != "" {
			l.refuse(o.Name, from, "is empty; set a value, or remove the setting to use "+cmp.Or(l.Defaults[o.Name], o.Default))
		}
	}
}

// together refuses settings that don't go with each other.
func together(c *Config) Problems {
	var bad Problems
	if !c.Deliver && c.Database == "" {
		bad = append(bad, Problem{Option: "deliver", From: "--deliver", Message: "can be false only with --database, because SQLite supports only one node"})
	}
	if !c.API && !c.Deliver {
		bad = append(bad, Problem{Option: "api", From: "--api and --deliver", Message: "at least one must be true"})
	}
	if (c.ClientCert == "") != (c.ClientKey == "") {
		bad = append(bad, Problem{Option: "client-cert", From: "--client-cert and --client-key", Message: "must be set together"})
	}
	if (c.TLSCert == "") != (c.TLSKey == "") {
		bad = append(bad, Problem{Option: "tls-cert", From: "--tls-cert and --tls-key", Message: "must be set together"})
	}
	if c.MasterKey != "" && c.MasterKeyFile != "" {
		bad = append(bad, Problem{Option: "master-key", From: "SUREHOOK_MASTER_KEY and master-key-file", Message: "set only one of them"})
	}
	if c.GitHubWebhookSecret != "" && c.GitHubWebhookSecretFile != "" {
		bad = append(bad, Problem{Option: "github-webhook-secret", From: "SUREHOOK_GITHUB_WEBHOOK_SECRET and github-webhook-secret-file", Message: "set only one of them"})
	}
	if c.SvixJWTSecret != "" && c.SvixJWTSecretFile != "" {
		bad = append(bad, Problem{Option: "svix-jwt-secret", From: "SUREHOOK_SVIX_JWT_SECRET and svix-jwt-secret-file", Message: "set only one of them"})
	}
	if c.OIDCClientSecret != "" && c.OIDCClientSecretFile != "" {
		bad = append(bad, Problem{Option: "oidc-client-secret", From: "SUREHOOK_OIDC_CLIENT_SECRET and oidc-client-secret-file", Message: "set only one of them"})
	}
	if c.OIDCIssuer != "" && (c.OIDCClientID == "" || len(c.OIDCRules) == 0 || c.PublicURL == nil) {
		bad = append(bad, Problem{Option: "oidc-issuer", From: "oidc-issuer", Message: "also requires oidc-client-id, oidc-rules and public-url"})
	}
	if c.Memory < c.MaxEventBytes {
		bad = append(bad, Problem{Option: "memory", From: "memory and max-event-bytes", Message: "memory must be at least max-event-bytes"})
	}
	return slices.Concat(bad, c.proxyProblems(), c.emailProblems(), c.catalogProblems())
}
