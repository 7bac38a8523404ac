package recorded

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// envelopeFields lists the fields that every body in an envelope has. Only a CloudEvent may have more.
var envelopeFields = map[surehook.Envelope][]string{
	surehook.EnvelopeStandard:    {"id", "type", "timestamp", "data"},
	surehook.EnvelopeThin:        {"id", "type", "timestamp"},
	surehook.EnvelopeCloudEvents: {"specversion", "id", "source", "type"},
	surehook.EnvelopePylota:      {"id", "type", "api_version", "occurred_at", "tenant_id", "identity_id", "sequence", "data"},
}

const payloadHint = "to send the application's own body, set the profile's envelope to payload"

// fields returns the top-level fields of a body, or none if it is no JSON object.
func fields(body []byte) map[string]gjson.Result {
	if !rawjson.Valid(body, rawjson.MaxDepth+1) { // an envelope adds a level
		return nil
	}
	return gjson.ParseBytes(body).Map()
}

func (rd *reading) bodyProblem(message, hint string) {
	rd.problems = append(rd.problems, Difference{Kind: OtherBody, Message: message, Hint: hint})
}

// readEnvelope checks the fields of an envelope, and takes the event's ID and type from them. stamp may be nil.
func (rd *reading) readEnvelope(envelope surehook.Envelope, stamp *surehook.BodyTimestamp) {
	expected := envelopeFields[envelope]
	if expected == nil {
		return
	}
	found := fields(rd.request.Body)
	lacking := slices.DeleteFunc(slices.Clone(expected), func(name string) bool { return found[name].Exists() })
	if len(lacking) > 0 {
		rd.bodyProblem(fmt.Sprintf("the body does not have the %s envelope: it lacks %s", envelope, strings.Join(lacking, ", ")), payloadHint)
		return
	}
	if envelope == surehook.EnvelopeCloudEvents { // a published CloudEvent keeps its own id and type
		return
	}
	for name, value := range found {
		if stamp != nil && name == stamp.Field {
			continue
		}
		if !slices.Contains(expected, name) {
			rd.bodyProblem(fmt.Sprintf("the body has fields that the %s envelope does not have", envelope), payloadHint)
			return
		}
		if !hasEnvelopeForm(name, value) {
			rd.bodyProblem(fmt.Sprintf("the body's id, type or time has another form than in the %s envelope", envelope), payloadHint)
			return
		}
	}
	rd.add(profiles.ID, found["id"].Str, "the body's field id", "")
	rd.add(profiles.Type, found["type"].Str, "the body's field type", "")
}

func hasEnvelopeForm(name string, value gjson.Result) bool {
	switch name {
	case "id", "type":
		return value.Type == gjson.String
	case "timestamp", "occurred_at":
		_, err := time.Parse(time.RFC3339, value.Str)
		return err == nil
	}
	return true
}

func (rd *reading) readBodyTime(stamp *surehook.BodyTimestamp) {
	placeholder := profiles.Placeholder(stamp.Value)
	source := "the body's field " + stamp.Field
	found := fields(rd.request.Body)
	value := found[stamp.Field]
	text := value.Raw
	if value.Type == gjson.String {
		text = value.Str
	}
	switch {
	case !value.Exists():
		rd.bodyProblem("the body has no top-level field "+stamp.Field, "check the profile's body_timestamp")
		return
	case value.Type == gjson.String && exactly[placeholder].MatchString(text) && placeholder != profiles.TimestampRFC3339:
		rd.bodyProblem(source+" is a string, but Surehook sends a number", "")
	}
	rd.add(placeholder, text, source, "")
	if at, ok := parseTime(placeholder, text); ok {
		rd.bodyTime = at
	}
}
