package config

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
	"github.com/surehook/surehook/internal/relay/audit"
)

const maxFile = 4 << 20

type (
	// Problem is one mistake in a file.
	Problem = yamlfile.Problem
	// Problems is the error that lists all mistakes in a file.
	Problems = yamlfile.Problems

	value = yamlfile.Value
)

// Env finds an environment variable; os.LookupEnv does.
type Env func(name string) (value string, ok bool)

// Load reads a file and the secrets that it names. Where something is wrong its
// error is *Problems, with all of it.
func Load(path string, env Env) (*Config, error) {
	text, err := readFile(path, maxFile)
	if err != nil {
		return nil, &Problems{File: path, List: []Problem{{Message: err.Error()}}}
	}
	return Parse(path, text, env)
}

// Parse is Load for a text that was read already. A path that ends in .json says
// what the text must be; else it is for messages.
func Parse(path string, text []byte, env Env) (*Config, error) {
	root, err := yamlfile.Parse(path, text)
	if err != nil {
		return nil, err
	}
	r := reader{env: env, sum: sha256.New(), files: []string{path}}
	r.note(text)
	c := r.config(root)
	if bad := root.Problems(); len(bad) > 0 {
		return nil, &Problems{File: path, List: bad, Files: r.files}
	}
	r.warnings = append(r.warnings, yamlfile.CommentedValues(root.Node)...)
	yamlfile.SortByLine(r.warnings)
	c.Warnings, c.path, c.files, c.sum = r.warnings, path, r.files, [sha256.Size]byte(r.sum.Sum(nil))
	return c, nil
}

// readFile reads a file that isn't larger than it should be. Its error doesn't
// repeat the path.
//
// A pipe is refused: it would keep us waiting for its other end, and could be read
// once alone, where files are read again at each change.
func readFile(path string, most int64) ([]byte, error) {
	if fi, err := os.Stat(path); err == nil && !fi.Mode().IsRegular() && !fi.IsDir() {
		return nil, errors.New("is not a regular file; pipes are not supported because the file is reloaded on change")
	}
	return yamlfile.ReadFile(path, most)
}

// reader turns values into a Config.
type reader struct {
	env Env
	// guard judges subscribers' URLs as the sending will.
	guard    *egress.Guard
	warnings []Problem
	files    []string  // what was read
	sum      hash.Hash // of what it held
}

// note adds something that the outcome depends on to the sum.
func (r *reader) note(b []byte) {
	fmt.Fprintf(r.sum, "%d:", len(b))
	r.sum.Write(b)
}

func (r *reader) warn(v value, format string, args ...any) {
	w := Problem{Path: v.Path, Message: fmt.Sprintf(format, args...)}
	if v.Given() {
		w.Line = v.Node.Line
	}
	r.warnings = append(r.warnings, w)
}

func (r *reader) config(v value) *Config {
	if !v.Given() {
		v.Fault("is empty; it needs sources and subscribers")
		return nil
	}
	get := v.Fields("sources", "enrichments", "subscribers", "relay")
	c := &Config{Relay: r.relay(get("relay"))}
	r.guard = egress.NewGuard(c.Relay.Networks(), nil)
	c.Sources = r.sources(v, get("sources"))
	for _, e := range get("enrichments").List() {
		c.Enrichments = append(c.Enrichments, r.enrichment(e))
	}
	if subs := get("subscribers"); !subs.Given() {
		v.FaultAt("subscribers", "is required; use [] for no subscribers")
	} else {
		c.Subscribers = r.subscribers(subs)
		if !slices.ContainsFunc(c.Subscribers, func(s Subscriber) bool { return s.Enabled }) {
			r.warn(subs, "has no enabled subscriber, so events are stored but not delivered")
		}
	}
	return c
}

func (r *reader) sources(parent, v value) []Source {
	if !v.Given() || len(v.Node.Content) == 0 {
		parent.FaultAt("sources", "is required and must list at least one source")
	}
	var out []Source
	seen := map[string]bool{}
	for _, e := range v.List() {
		s := r.source(e)
		if s.Type != "" && seen[s.where()] {
			e.Fault("is a duplicate; list each file and standard input only once")
		}
		seen[s.where()] = true
		out = append(out, s)
	}
	return out
}

func (r *reader) source(v value) Source {
	switch typ := v.Kind(Stdin, LogTail); typ {
	case Stdin:
		get := v.Fields("type", "line_prefix", "allow_forgeable")
		return Source{Type: Stdin, LinePrefix: linePrefix(get("line_prefix")), AllowForgeable: get("allow_forgeable").Flag(false)}
	case LogTail:
		get := v.Fields("type", "path", "from_beginning", "line_prefix", "allow_forgeable")
		s := Source{Type: LogTail, Path: get("path").Required(v), FromBeginning: get("from_beginning").Flag(false)}
		if strings.ContainsRune(s.Path, 0) || len(s.Path) > 4096 {
			get("path").Fault("must be a path of at most 4096 bytes")
		}
		s.LinePrefix = linePrefix(get("line_prefix"))
		s.AllowForgeable = get("allow_forgeable").Flag(false)
		return s
	}
	return Source{}
}

func linePrefix(v value) *audit.Prefix {
	if !v.Given() {
		return nil
	}
	prefix, err := audit.ParsePrefix(v.Text())
	if err != nil {
		v.Fault("%s", err)
	}
	return prefix
}

func (r *reader) subscribers(v value) []Subscriber {
	all := v.List()
	if len(all) > MaxSubscribers {
		v.Fault("has more than %d entries; split them across several relays", MaxSubscribers)
	}
	var out []Subscriber
	ids, hooks := map[string]bool{}, map[string]string{} // hook: whose it is
	for _, e := range all {
		s := r.subscriber(e)
		if s.ID != "" && ids[s.ID] {
			e.FaultAt(e.Path+".id", "is already used by another subscriber")
		} else {
			for _, major := range s.Schemas {
				hook := s.Hook(major)
				if other, ok := hooks[hook]; ok && other != s.ID {
					e.FaultAt(e.Path+".id", "schema version %d would use the endpoint ID %s, which conflicts with subscriber %s; choose another id", major, hook, other)
				}
				hooks[hook] = s.ID
			}
		}
		ids[s.ID] = true
		out = append(out, s)
	}
	return out
}

func (r *reader) subscriber(v value) Subscriber {
	get := v.Fields("id", "url", "secret_env", "secret_file", "filter", "retry", "timeout_ms", "enabled", "schemas", "concurrency")
	s := Subscriber{ID: get("id").Required(v), URL: parse.Trim(get("url").Required(v)), Secret: r.signingSecret(v, get)}
	if !name(s.ID) {
		get("id").Fault("must be at most 128 bytes of text without control characters")
	}
	if s.URL != "" {
		if _, err := r.guard.ParseURL(s.URL); err != nil {
			get("url").Fault("%s", refusal(err))
		}
	}
	s.Filter = r.filter(get("filter"))
	retry := get("retry")
	rf := retry.Fields("max_attempts", "base_delay_ms", "max_delay_ms")
	s.Retry = Retry{MaxAttempts: rf("max_attempts").Number(1, 100, 8), BaseDelay: ms(rf("base_delay_ms").Number(1, day, 500)),
		MaxDelay: ms(rf("max_delay_ms").Number(1, day, 600_000))}
	if s.Retry.BaseDelay > s.Retry.MaxDelay {
		retry.Fault("base_delay_ms must not exceed max_delay_ms")
	}
	s.Timeout = ms(get("timeout_ms").Number(100, 60_000, 30_000))
	s.Enabled = get("enabled").Flag(true)
	s.Schemas = schemas(get("schemas"))
	s.Concurrency = concurrency(get("concurrency"))
	return s
}

func concurrency(v value) *int {
	switch {
	case !v.Given():
		return nil
	case strings.EqualFold(v.Node.Value, "adaptive"):
		return new(0)
	case v.Node.Tag != "!!int":
		v.Fault("must be a number from 1 to 256, or adaptive")
		return nil
	}
	return new(v.Number(1, 256, 0))
}

const day = 24 * 60 * 60 * 1000 // milliseconds

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func schemas(v value) []int {
	if !v.Given() {
		return []int{1}
	}
	var out []int
	for _, e := range v.List() {
		n := e.Number(1, 99, 0)
		if n != 0 && slices.Contains(out, n) {
			e.Fault("is a duplicate")
		}
		out = append(out, n)
	}
	if len(out) == 0 {
		v.Fault("must name at least one major version, e.g. [1, 2]")
	}
	return out
}

func (r *reader) filter(v value) audit.Filter {
	get := v.Fields("labels", "severity_min", "blocked_rule_pattern")
	f := audit.Filter{Labels: get("labels").Texts(), RulePattern: get("blocked_rule_pattern").Text()}
	for _, k := range sortedKeys(f.Labels) {
		if err := audit.CheckLabel(k, f.Labels[k]); err != nil {
			get("labels").Fault("%s can never match: %s", k, err)
		}
	}
	if s := get("severity_min"); s.Given() {
		var err error
		if f.SeverityMin, err = audit.ParseSeverity(strings.ToLower(parse.Trim(s.Text()))); err != nil {
			s.Fault("%s", err)
		}
	}
	return f
}

// name tells texts that can stand in logs and metrics.
func name(s string) bool {
	return len(s) <= 128 && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// refusal says why a URL is refused, without any of it, and without the flag of a
// server's, which a relay hasn't.
func refusal(err error) string {
	if u, ok := errors.AsType[*egress.URLError](err); ok {
		return strings.TrimSuffix(u.Message, " (--allow-networks)")
	}
	return "is not a valid delivery URL"
}

func (r *reader) relay(v value) Relay {
	get := v.Fields("instance_id", "subscriber_queue", "admin_token_env", "admin_token_file", "public_addresses_only")
	out := Relay{InstanceID: get("instance_id").Text(), SubscriberQueue: get("subscriber_queue").Number(1, 1<<31-1, 10_000),
		AdminToken: r.adminToken(v, get), PublicOnly: get("public_addresses_only").Flag(false)}
	if q := get("subscriber_queue"); q.Given() {
		r.warn(q, "has no effect: pending deliveries are stored in the database and never dropped")
	}
	if !name(out.InstanceID) {
		get("instance_id").Fault("must be at most 128 bytes of text without control characters")
	}
	if out.InstanceID == "" {
		out.InstanceID = hostName()
	}
	return out
}

func hostName() string {
	if h, err := os.Hostname(); err == nil && h != "" && name(h) {
		return h
	}
	return "purple-wolf-relay"
}

// Networks are those that subscribers' URLs may reach beside the public ones:
// all, since they come from the operator's own file, unless the file says
// otherwise.
func (r Relay) Networks() []netip.Prefix {
	if r.PublicOnly {
		return nil
	}
	return []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
}

// sortedKeys is for messages that come in one order.
func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
