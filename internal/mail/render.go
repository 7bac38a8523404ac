package mail

import (
	"cmp"
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"fmt"
	htmltemplate "html/template"
	"net"
	"net/url"
	"slices"
	"strings"
	texttemplate "text/template"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
)

//go:embed templates
var templates embed.FS

var (
	textTemplate = texttemplate.Must(texttemplate.ParseFS(templates, "templates/message.txt"))
	htmlTemplate = htmltemplate.Must(htmltemplate.ParseFS(templates, "templates/message.html"))
)

type content struct {
	subject, text, html string
	date                time.Time // zero: now
}

// letter is the data of both templates.
type letter struct {
	Name, Title string
	Sections    []section
	Closing     string
	Link        string
	Footer      string

	Accent, OnAccent string
	Logo             *Logo
}

// section describes the endpoints that are in one state.
type section struct {
	Heading      string
	Endpoints    []endpointNews
	Unlisted     int
	Next, Advice string
}

// endpointNews tells an endpoint from others on its host without the URL's path or query,
// any part of which may be a secret.
type endpointNews struct {
	Label   string // may be empty
	Address string // the host, and the port if the URL has one
	Types   string // empty in a message that an older version queued
	ID      string
	Text    string
}

// Limits that keep a subject and a list item short.
const (
	maxLabelRunes  = 60
	maxListedTypes = 3
)

func newsOf(item storage.DigestItem) endpointNews {
	news := endpointNews{Label: label(item), Address: item.Host, ID: item.EndpointID, Text: describe(item)}
	if item.Port != "" {
		news.Address = net.JoinHostPort(item.Host, item.Port)
	}
	news.Types = oneLine(strings.Join(item.EventTypes[:min(len(item.EventTypes), maxListedTypes)], ", "))
	if news.Types == "*" {
		news.Types = "all events"
	}
	if more := len(item.EventTypes) - maxListedTypes; more > 0 {
		news.Types += fmt.Sprintf(" and %d more", more)
	}
	return news
}

// label returns an endpoint's description, or else its uid. A description with a URL is
// not used, because the URL may be the endpoint's own.
func label(item storage.DigestItem) string {
	text := oneLine(item.Description)
	if text == "" || strings.Contains(text, "://") || strings.Contains(text, item.Host+"/") {
		text = item.UID
	}
	if runes := []rune(text); len(runes) > maxLabelRunes {
		return string(runes[:maxLabelRunes]) + "…"
	}
	return text
}

// subjectName names an endpoint in the subject of a message.
func subjectName(item storage.DigestItem) string {
	if name := label(item); name != "" {
		return "“" + name + "” at " + item.Host
	}
	return "at " + item.Host
}

var sections = []struct {
	state        storage.HealthState
	heading      string
	one, several string // of the subject
	next, advice string
}{
	{
		storage.Disabled, "Disabled", "was disabled", "disabled",
		"A disabled endpoint gets no requests, and new events are not queued for it.",
		"Fix the receiver, enable the endpoint, and replay the events that it missed. Events can be replayed only while they are retained.",
	},
	{
		storage.Failing, "Failing", "is failing", "failing",
		"Deliveries are retried automatically until their attempts run out.",
		"Check that the receiver is reachable and responds with a 2xx status. Then replay any deliveries that ran out of attempts.",
	},
	{
		storage.Recovered, "Recovered", "has recovered", "recovered",
		"New events and pending retries are delivered as usual.",
		"Replay any events that were missed or ran out of attempts meanwhile.",
	},
}

// render words a queued message.
func (s *Sender) render(m *storage.MailMessage) (content, error) {
	if len(m.Digest.Counts) == 0 {
		return content{}, errors.New("the stored message is damaged")
	}
	l := letter{Link: s.link(m), Footer: "You get this message because your address is the operator's contact."}
	if m.Tenant != "" {
		owner := oneLine(cmp.Or(m.Digest.TenantName, m.Digest.TenantUID, m.Tenant))
		l.Footer = "You get this message because your address is a contact for " + owner + "."
	}
	var counts []string
	total := 0
	for _, kind := range sections {
		count := m.Digest.Counts[kind.state]
		if count == 0 {
			continue
		}
		part := section{Heading: kind.heading, Next: kind.next, Advice: kind.advice}
		for _, item := range m.Digest.Items {
			if stateOf(item) == kind.state {
				part.Endpoints = append(part.Endpoints, newsOf(item))
				l.Title = "Your webhook endpoint " + subjectName(item) + " " + kind.one
			}
		}
		part.Unlisted = count - len(part.Endpoints)
		if kind.state == storage.Disabled && part.Unlisted == 0 && !slices.ContainsFunc(m.Digest.Items, stillDisabled) {
			part.Next = "New events are delivered again."
			part.Advice = "Check that the receiver works, and replay the events that the endpoint missed while it was disabled."
		}
		l.Sections = append(l.Sections, part)
		counts = append(counts, fmt.Sprintf("%d %s", count, kind.several))
		total += count
	}
	if total > 1 {
		l.Title = "Your webhook endpoints: " + strings.Join(counts, ", ")
	}
	c, err := s.execute(l)
	c.date = m.CreatedAt // keeps delayed messages in order in a mailbox
	return c, err
}

func (s *Sender) execute(l letter) (content, error) {
	l.Name = oneLine(s.Name)
	l.Logo = s.Logo
	l.Accent = cmp.Or(s.Accent, defaultAccent)
	l.OnAccent = cmp.Or(s.OnAccent, defaultOnAccent)
	var text, html strings.Builder
	if err := textTemplate.Execute(&text, l); err != nil {
		return content{}, fmt.Errorf("rendering a message: %w", err)
	}
	if err := htmlTemplate.Execute(&html, l); err != nil {
		return content{}, fmt.Errorf("rendering a message: %w", err)
	}
	return content{subject: "[" + l.Name + "] " + l.Title, text: text.String(), html: html.String()}, nil
}

func (s *Sender) link(m *storage.MailMessage) string {
	if m.Tenant == "" {
		return s.OperatorLink
	}
	escape := func(id string) string { return strings.ReplaceAll(url.QueryEscape(id), "+", "%20") }
	return strings.NewReplacer("{tenant_id}", escape(m.Tenant), "{tenant_uid}", escape(cmp.Or(m.Digest.TenantUID, m.Tenant))).Replace(s.TenantLink)
}

func stillDisabled(item storage.DigestItem) bool { return item.Disabling != nil && !item.Enabled }

// stateOf returns the section of an item. A disabling is reported even if it has ended.
func stateOf(item storage.DigestItem) storage.HealthState {
	if item.Disabling != nil {
		return storage.Disabled
	}
	return item.Latest.State
}

func describe(item storage.DigestItem) string {
	if item.Disabling != nil {
		return describeDisabling(item)
	}
	n := item.Latest
	if n.State == storage.Recovered {
		return fmt.Sprintf("A delivery succeeded on %s, after failures since %s.", moment(n.At), moment(n.Since))
	}
	return describeFailures(n) + disablingRule(item)
}

func describeDisabling(item storage.DigestItem) string {
	n := *item.Disabling
	why := "because its deliveries kept failing"
	if n.Reason == surehook.ReasonGone {
		why = "because the receiver responded with 410 Gone"
	}
	text := fmt.Sprintf("Disabled on %s %s. %s", moment(n.At), why, describeFailures(n))
	switch {
	case !item.Enabled:
		return text
	case item.Latest.State == storage.Recovered:
		return text + " It has been enabled since, and has recovered."
	}
	return text + " It has been enabled since."
}

func describeFailures(n storage.HealthNotice) string {
	return fmt.Sprintf("Deliveries have failed since %s. Last error: %s.", moment(n.Since), cause(n))
}

var causes = map[surehook.Code]string{
	surehook.Timeout:     "the receiver did not respond in time",
	surehook.DNS:         "the host name could not be resolved",
	surehook.TLS:         "the TLS handshake failed, or the certificate is not valid",
	surehook.Connect:     "the connection was refused or interrupted",
	surehook.SSRFBlocked: "the host does not have a public address",

	surehook.FilterFailed:    "the endpoint's filter failed",
	surehook.TransformFailed: "the endpoint's transform failed",
}

// cause words an error from its code alone, because its text may quote the URL or the response.
func cause(n storage.HealthNotice) string {
	if n.HTTPStatus != 0 {
		return fmt.Sprintf("HTTP status %d", n.HTTPStatus)
	}
	return cmp.Or(causes[n.Code], "the request failed") + " (" + string(n.Code) + ")"
}

// disablingRule says when an endpoint is disabled, if ever.
func disablingRule(item storage.DigestItem) string {
	rule := item.CustomRule
	if builtIn, ok := profile.ByName(item.Profile); ok {
		rule = builtIn.Disable
	}
	var limits []string
	if rule.After > 1 {
		limits = append(limits, fmt.Sprintf("%d times in a row", rule.After))
	}
	if rule.Over > 0 {
		limits = append(limits, "for "+period(rule.Over))
	}
	if len(limits) == 0 {
		return ""
	}
	return " It will be disabled once it has failed " + strings.Join(limits, " and ") + "."
}

// period words a duration in the largest unit that divides it, to the nearest minute.
func period(d time.Duration) string {
	const day = 24 * time.Hour
	switch d = max(d.Round(time.Minute), time.Minute); {
	case d > day && d%day == 0:
		return fmt.Sprintf("%d days", d/day)
	case d == time.Hour:
		return "1 hour"
	case d%time.Hour == 0:
		return fmt.Sprintf("%d hours", d/time.Hour)
	case d == time.Minute:
		return "1 minute"
	}
	return fmt.Sprintf("%d minutes", d/time.Minute)
}

func moment(t time.Time) string { return t.UTC().Format("2 Jan 2006 at 15:04 UTC") }

// SendTest sends a message that only confirms the settings.
func (s *Sender) SendTest(ctx context.Context, to string) error {
	c, err := s.execute(letter{
		Title:   "Test message",
		Closing: "Email is set up correctly. Messages about failing webhook endpoints will come from this address.",
		Footer:  "You get this message because the operator ran a test.",
	})
	if err != nil {
		return err
	}
	conn := session{Sender: s}
	defer conn.close()
	if failure := conn.send(ctx, rand.Text(), to, c); failure != nil {
		return failure
	}
	return nil
}
