package recorded

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// event returns the event that the application would publish in place of the request.
func (c *comparison) event(envelope surehook.Envelope) surehook.Event {
	v := c.reading.values
	ev := surehook.Event{ID: v[profiles.ID], Type: v[profiles.Type], Tenant: v[profiles.Tenant], Headers: c.eventHeaders()}
	body := fields(c.request.Body)
	switch {
	case c.BodyNotCompared:
	case envelope == surehook.EnvelopePayload:
		ev.Data = bytes.TrimSpace(c.request.Body)
	default:
		ev.Data = []byte(body["data"].Raw)
		ev.Type = cmp.Or(ev.Type, body["type"].Str)
		ev.Identity = body["identity_id"].Str
		if subject := body["subject"].Str; subject != "" {
			ev.Subjects = []string{subject}
		}
	}
	ev.Type = cmp.Or(ev.Type, textAt(body, c.opt.TypeField), c.opt.Type)
	return ev
}

// textAt returns the string at a path of field names with dots between them, or "".
func textAt(object map[string]gjson.Result, path string) string {
	if path == "" {
		return ""
	}
	if value, ok := object[path]; ok {
		return value.Str
	}
	name, rest, _ := strings.Cut(path, ".")
	return textAt(object[name].Map(), rest)
}

func (c *comparison) eventHeaders() map[string]string {
	headers := map[string]string{}
	for name, found := range c.request.Header {
		if hasName(c.opt.EventHeaders, name) && accept.ForwardableHeader(name) {
			headers[name] = found[0]
		}
	}
	return headers
}

// distinctUID is the length from which a uid is unlikely to be in a body by chance.
const distinctUID = 12

// hookField captures the value of a field such as hook_id, or of the first field in such an object.
var hookField = regexp.MustCompile(`(?i)(?:hook|endpoint|subscription)[\w-]*"\s*:\s*(?:\{\s*"\w+"\s*:\s*)?"?([^\s",}]+)`)

// hasUID reports whether a body seems to name an endpoint.
func hasUID(body []byte, uid string) bool {
	if len(uid) >= distinctUID { // databases store a UUID in either case, and with or without hyphens
		fold := func(text string) string { return strings.ToLower(strings.ReplaceAll(text, "-", "")) }
		return strings.Contains(fold(string(body)), fold(uid))
	}
	if uid == "" || !bytes.Contains(body, []byte(uid)) {
		return false
	}
	return slices.ContainsFunc(hookField.FindAllSubmatch(body, -1), func(match [][]byte) bool { return string(match[1]) == uid })
}
