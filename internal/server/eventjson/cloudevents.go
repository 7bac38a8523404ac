package eventjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// CloudEvents 1.0 by its HTTP binding and JSON format, into events of ours. What
// an event has no field for is kept in its data; see surehook.CloudEvent.

const maxSummary = 4096 // bytes: it takes the place of data that is too large

// CloudBatch cuts a batch of CloudEvents.
func CloudBatch(body []byte) ([][]byte, error) {
	s := scanner{b: body}
	if s.next() != '[' {
		return wrappedCloudBatch(body)
	}
	v, err := s.value()
	if err == nil {
		err = s.end()
	}
	var out [][]byte
	if err == nil {
		out, err = cut(v)
	}
	if err != nil || len(out) == 0 { // an empty batch is valid
		return nil, bodyError(err)
	}
	return counted(out, "body")
}

// wrappedCloudBatch reads {"events":[…]}, which generated clients send instead of an array.
func wrappedCloudBatch(body []byte) ([][]byte, error) {
	events, err := Batch(body)
	if err != nil {
		return nil, surehook.Invalid("body", "must be an array of CloudEvents, or an object with 1 to 1,000 of them in events")
	}
	return events, nil
}

// cloud gathers one CloudEvent.
type cloud struct {
	*decoder
	ev       *surehook.Event
	out      surehook.CloudEvent
	seen     map[string]bool
	subjects []string
}

// cloudEvent decodes a structured one.
func (d *decoder) cloudEvent(body []byte, ev *surehook.Event) error {
	s := scanner{b: body}
	if s.next() != '{' {
		d.Refuse("body", "must be a CloudEvent as a JSON object")
		return nil
	}
	c := cloud{decoder: d, ev: ev, seen: make(map[string]bool, 12)}
	var capitalized map[string][]byte // by the name in lowercase
	err := s.members(func(name string, v []byte) error {
		if lower, ok := lowercaseExtension(name); ok {
			if capitalized == nil {
				capitalized = map[string][]byte{}
			}
			capitalized[lower] = v
			return nil
		}
		if c.seen[name] {
			d.Refuse(name, "appears more than once")
		} else if c.seen[name] = true; string(v) != "null" || name == "data" || namesEndpoints(name) { // null: as if it weren't there
			c.member(name, v)
		} else if name != "data_base64" {
			delete(c.seen, name)
		}
		return nil
	})
	if err == nil {
		err = s.end()
	}
	if err == nil {
		c.addMissing(capitalized)
		c.finish()
	}
	return err
}

// interpretedAttributes have a meaning for Surehook, so they must be spelled exactly.
var interpretedAttributes = []string{"specversion", "id", "type", "source", "subject", "time", "datacontenttype", "dataschema",
	"subjects", "terminal", "seq", "summary", "tenantid", "identityid", "owner", "deliverat", "traceparent"}

// lowercaseExtension repairs the name of an extension that is invalid only for its capital letters.
func lowercaseExtension(name string) (string, bool) {
	lower := strings.ToLower(name)
	return lower, lower != name && extensionName(lower) && !slices.Contains(interpretedAttributes, lower)
}

const cannotNameEndpoints = "cannot be used, because a CloudEvent goes to every subscribed endpoint; publish a plain event with webhook_ids"

// namesEndpoints reports whether an attribute is an attempt to set webhook_ids. As an ordinary
// extension it would be ignored, and the event would reach endpoints that it is not meant for.
func namesEndpoints(name string) bool { return name == "webhookids" || name == "webhook_ids" }

// addMissing takes the members that the event does not have yet. Debezium writes both
// iodebeziumtxId and iodebeziumtxid, and the valid spelling wins unless it is null.
func (c *cloud) addMissing(members map[string][]byte) {
	if len(members) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if v := members[name]; !c.seen[name] && (string(v) != "null" || namesEndpoints(name)) {
			c.member(name, v)
		}
	}
}

// member takes a JSON member: its value becomes a string, a bool or a number.
func (c *cloud) member(name string, v []byte) {
	switch {
	case name == "data":
		c.content(v, false)
	case name == "data_base64":
		var s string
		if !c.text(name, v, &s) {
			return
		}
		data, err := base64.StdEncoding.DecodeString(s)
		if err != nil {
			c.Refuse(name, "must be base64")
			return
		}
		c.content(binaryContent(data), true)
	case namesEndpoints(name):
		c.Refuse(name, cannotNameEndpoints)
	case v[0] == '"':
		var s string
		if c.text(name, v, &s) {
			c.attribute(name, s)
		}
	case string(v) == "true" || string(v) == "false":
		c.attribute(name, string(v) == "true")
	case name == "subjects" && v[0] == '[':
		c.list(v)
	default:
		n, err := strconv.ParseInt(string(v), 10, 32)
		if err != nil || strconv.FormatInt(n, 10) != string(v) {
			c.Refuse(name, "must be a string, a boolean or a 32-bit integer")
			return
		}
		c.attribute(name, n)
	}
}

func (c *cloud) content(v []byte, base64 bool) {
	if c.out.Content != nil {
		c.Refuse("data_base64", "cannot be combined with data")
		return
	}
	c.out.Content, c.out.Base64 = v, base64
}

func binaryContent(data []byte) []byte {
	b := make([]byte, 0, base64.StdEncoding.EncodedLen(len(data))+2)
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"')
}

// list takes subjects as an array, which CloudEvents itself doesn't have.
func (c *cloud) list(v []byte) {
	var ev surehook.Event
	c.texts("subjects", v, &ev.Subjects)
	for i, s := range ev.Subjects {
		if strings.Contains(s, ",") {
			c.Refuse(fmt.Sprintf("subjects[%d]", i), "must not contain a comma, because a CloudEvent's subjects are sent as one comma-separated string")
		}
	}
	c.subjects = ev.Subjects
}

// attribute takes a string, bool or int64. Names are those of CloudEvents in
// every mode.
func (c *cloud) attribute(name string, v any) {
	switch name {
	case "specversion":
		if v != "1.0" {
			c.Refuse(name, "must be 1.0")
		}
	case "id":
		c.filled(name, v, &c.ev.ID)
	case "type":
		c.filled(name, v, &c.ev.Type)
	case "source":
		if c.filled(name, v, &c.out.Source) {
			if _, err := url.Parse(c.out.Source); err != nil {
				c.Refuse(name, "must be a URI reference")
			}
		}
	case "subject":
		c.filled(name, v, &c.out.Subject)
	case "time":
		if c.filled(name, v, &c.out.Time) {
			c.at(name, strings.ToUpper(c.out.Time), &c.ev.OccurredAt) // RFC 3339 allows t and z
		}
	case "datacontenttype":
		if c.filled(name, v, &c.out.DataContentType) {
			if _, _, err := mime.ParseMediaType(c.out.DataContentType); err != nil {
				c.Refuse(name, "must be a media type")
			}
		}
	case "dataschema":
		if c.filled(name, v, &c.out.DataSchema) {
			if u, err := url.Parse(c.out.DataSchema); err != nil || !u.IsAbs() {
				c.Refuse(name, "must be an absolute URI")
			}
		}
	default:
		c.extension(name, v)
	}
}

func (c *cloud) filled(name string, v any, to *string) bool {
	s, ok := v.(string)
	if !ok {
		c.Refuse(name, "must be a string")
	} else if strings.TrimSpace(s) == "" {
		c.Refuse(name, "must not be empty")
		return false
	}
	*to = s
	return ok
}

// extension takes those that mean something here as what they are, whatever type
// they were written as, so that both modes give the same event.
func (c *cloud) extension(name string, v any) {
	switch name {
	case "subjects":
		c.commas(v)
		return
	case "terminal":
		if s, ok := v.(string); ok && (s == "true" || s == "false") {
			v = s == "true"
		}
		if _, ok := v.(bool); !ok {
			c.Refuse(name, "must be true or false")
			return
		}
	case "seq":
		if s, ok := v.(string); ok {
			if n, err := strconv.ParseInt(s, 10, 64); err == nil {
				v = n
			}
		}
		if n, ok := v.(int64); !ok || n < 0 || n > math.MaxInt32 {
			c.Refuse(name, fmt.Sprintf("must be an integer from 0 to %d", math.MaxInt32))
			return
		}
	case "summary":
		if s, ok := v.(string); !ok || len(s) > maxSummary {
			c.Refuse(name, fmt.Sprintf("must be a string of at most %d bytes", maxSummary))
			return
		}
	case "tenantid":
		c.filled(name, v, &c.ev.Tenant)
	case "platform": // any other value is the producer's own, such as the name of an operating system
		c.ev.Platform = v == true || v == "true"
	case "identityid":
		c.filled(name, v, &c.ev.Identity)
	case "owner":
		c.filled(name, v, &c.ev.Owner)
	case "deliverat":
		var text string
		if c.filled(name, v, &text) {
			c.at(name, strings.ToUpper(text), &c.ev.DeliverAt)
		}
	}
	if !extensionName(name) {
		c.Refuse(name, "is not a valid attribute name; use only lowercase letters and digits")
		return
	}
	c.extend(name, v)
}

func (c *cloud) extend(name string, v any) {
	if c.out.Extensions == nil {
		c.out.Extensions = make(map[string]any, 8)
	}
	c.out.Extensions[name] = v
}

func extensionName(s string) bool {
	for i := range len(s) {
		if ch := s[i]; (ch < 'a' || ch > 'z') && (ch < '0' || ch > '9') {
			return false
		}
	}
	return s != "" && s != "data"
}

// commas takes subjects as one string.
func (c *cloud) commas(v any) {
	s, ok := v.(string)
	if !ok {
		c.Refuse("subjects", "must be an array of strings or a comma-separated string")
		return
	}
	for one := range strings.SplitSeq(s, ",") {
		if one = strings.TrimSpace(one); one == "" {
			c.Refuse("subjects", "must not contain an empty subject")
			return
		}
		c.subjects = append(c.subjects, one)
	}
}

// finish makes the event of what was gathered.
func (c *cloud) finish() {
	for _, name := range [...]string{"specversion", "id", "source", "type"} {
		if !c.seen[name] {
			c.Refuse(name, "is required in a CloudEvent")
		}
	}
	if ct := c.out.DataContentType; ct != "" && !jsonMedia(ct) && c.out.Content != nil && c.out.Content[0] != '"' {
		c.Refuse("data", "must be a string if datacontenttype is not JSON")
	}
	if c.out.Subject != "" {
		c.ev.Subjects = append(c.ev.Subjects, subjectAlias(c.out.Subject))
	}
	for _, s := range c.subjects {
		if s = subjectAlias(s); !slices.Contains(c.ev.Subjects, s) {
			c.ev.Subjects = append(c.ev.Subjects, s)
		}
	}
	if len(c.subjects) > 0 {
		c.extend("subjects", strings.Join(c.subjects, ","))
	}
	if trace, ok := c.out.Extensions["traceparent"].(string); ok && c.ev.Trace == "" {
		c.ev.Trace = trace
		c.ev.TraceState, _ = c.out.Extensions["tracestate"].(string)
	}
	c.applyAliases()
	c.ev.Data = c.out.Form()
}

// cloudHeaders decodes a binary one.
func (d *decoder) cloudHeaders(h http.Header, body []byte, ev *surehook.Event) {
	c := cloud{decoder: d, ev: ev, seen: make(map[string]bool, 12)}
	for _, key := range slices.Sorted(maps.Keys(h)) {
		name, ok := strings.CutPrefix(key, "Ce-")
		if !ok {
			continue
		}
		name = strings.ToLower(name)
		v, ok := headerText(h[key][0])
		switch c.seen[name] = true; {
		case len(h[key]) > 1:
			d.Refuse(name, "appears more than once")
		case name == "datacontenttype":
			d.Refuse(name, "must be sent as the Content-Type header in binary mode")
		case namesEndpoints(name):
			d.Refuse(name, cannotNameEndpoints)
		case !ok:
			d.Refuse(name, "must be valid UTF-8 after percent-decoding")
		default:
			c.attribute(name, v)
		}
	}
	if ct := h.Get("Content-Type"); ct != "" {
		c.attribute("datacontenttype", ct)
	}
	c.body(body)
	c.finish()
}

// body takes the data of binary mode: JSON as it stands, text as a string, and
// everything else in base64. A body without a Content-Type is JSON if it parses.
func (c *cloud) body(body []byte) {
	ct := c.out.DataContentType
	media, params, err := mime.ParseMediaType(ct)
	charset := strings.ToLower(params["charset"])
	utf := charset == "" || charset == "utf-8" || charset == "us-ascii"
	trimmed := bytes.Trim(bytes.TrimPrefix(body, []byte("\ufeff")), " \t\r\n")
	switch {
	case err != nil && ct != "" || len(body) == 0: // the first is refused already
	case (ct == "" || jsonMedia(ct)) && utf && json.Valid(trimmed) && utf8.Valid(trimmed):
		c.out.Content = trimmed
	case jsonMedia(ct) && rawjson.ExceedsDepth(trimmed, rawjson.MaxDepth):
		c.Refuse("data", rawjson.DepthRule)
	case jsonMedia(ct):
		c.Refuse("data", "must be one JSON value in UTF-8 because Content-Type is JSON")
	case utf && utf8.Valid(body) && (strings.HasPrefix(media, "text/") || strings.HasSuffix(media, "+xml") || media == "application/xml"):
		c.out.Content, err = json.Marshal(string(body))
		if err != nil {
			c.Refuse("data", "cannot be encoded as a JSON string")
		}
	default:
		c.content(binaryContent(body), true)
	}
}

// jsonMedia tells media types whose data is a JSON value.
func jsonMedia(ct string) bool {
	media, _, err := mime.ParseMediaType(ct)
	return err == nil && (media == "application/json" || media == "text/json" || strings.HasSuffix(media, "+json"))
}

// headerText undoes what the HTTP binding does to a value: quotes around it, then
// one round of percent-encoding. A percent sign without two hex digits stands for
// itself: not all senders encode.
func headerText(v string) (string, bool) {
	if len(v) >= 2 && v[0] == '"' && v[len(v)-1] == '"' {
		v = unquoteHeader(v[1 : len(v)-1])
	}
	if !strings.Contains(v, "%") {
		return v, utf8.ValidString(v)
	}
	b := make([]byte, 0, len(v))
	for i := 0; i < len(v); i++ {
		if v[i] == '%' && i+2 < len(v) {
			if n, err := strconv.ParseUint(v[i+1:i+3], 16, 8); err == nil {
				b, i = append(b, byte(n)), i+2
				continue
			}
		}
		b = append(b, v[i])
	}
	return string(b), utf8.Valid(b)
}

func unquoteHeader(v string) string {
	b := make([]byte, 0, len(v))
	for i := 0; i < len(v); i++ {
		if v[i] == '\\' && i+1 < len(v) {
			i++
		}
		b = append(b, v[i])
	}
	return string(b)
}
