package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/text/yamlfile"
	"github.com/surehook/surehook/internal/source"
)

// readSources loads c.SourcesFile, and reports its mistakes with those of the settings.
func (l *loader) readSources(c *Config) {
	var err error
	c.Sources, err = source.Load(c.SourcesFile, l.secretVariable)
	if err == nil {
		l.checkWebhookURLs(c)
		return
	}
	problems, ok := errors.AsType[*yamlfile.Problems](err)
	if !ok {
		l.refuse("sources", c.SourcesFile, err.Error())
		return
	}
	for _, p := range problems.List {
		from := c.SourcesFile
		if p.Line > 0 {
			from += fmt.Sprintf(" line %d", p.Line)
		}
		if p.Path != "" {
			from += ": " + p.Path
		}
		l.refuse("sources", from, p.Message)
	}
}

// outboxSource is the name of the source that the setting outbox declares. Event IDs depend on it.
const outboxSource = "outbox"

func (l *loader) addOutboxSource(c *Config) {
	from := l.values["outbox"].from
	for _, s := range c.Sources {
		if c.Outbox.SameTable(s.Outbox) {
			l.refuse("outbox", from, fmt.Sprintf("names the same table as source %q in %s, which would split and double its events", s.Name, c.SourcesFile))
		} else if s.Name == outboxSource {
			l.refuse("outbox", from, fmt.Sprintf("declares a source named %s, and %s already has one; add the database to that file instead", s.Name, c.SourcesFile))
		}
	}
	c.Sources = append(c.Sources, source.Config{Name: outboxSource, Type: source.TypeOutbox, Outbox: c.Outbox})
}

// checkWebhookURLs reports webhook sources that cannot work with the public URL.
func (l *loader) checkWebhookURLs(c *Config) {
	for i, s := range c.Sources {
		if s.Webhook == nil {
			continue
		}
		from := fmt.Sprintf("%s line %d: sources[%d]", c.SourcesFile, s.Webhook.Line, i)
		switch {
		case s.Webhook.Provider == "twilio" && c.PublicURL == nil:
			l.refuse("sources", from, "the provider twilio requires public-url, because Twilio signs the URL that it requests")
		case s.Webhook.HMAC.UsesURL() && c.PublicURL == nil:
			l.refuse("sources", from, "{url} requires public-url, because a request does not state the URL that was signed")
		case strings.HasPrefix(c.PathPrefix()+"/", "/inbound/"):
			l.refuse("sources", from, "a webhook source requires a public-url whose path does not start with /inbound, which is its own route")
		}
	}
}

// secretVariable looks up a variable that the sources file names, which is then not an unknown setting.
func (l *loader) secretVariable(name string) (string, bool) {
	l.unknown = slices.DeleteFunc(l.unknown, func(other string) bool { return other == name })
	for _, pair := range slices.Backward(l.Environ) {
		if key, value, _ := strings.Cut(pair, "="); key == name {
			return value, true
		}
	}
	return "", false
}
