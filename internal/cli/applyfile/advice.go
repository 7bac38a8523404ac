package applyfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// exampleProfile is a complete profile, because a custom one has no signature of its own.
const exampleProfile = `      default: true
      envelope: %s
      headers: {Webhook-Id: "{id}"}
      signatures:
        - {header: Webhook-Signature, content: "{id}.{timestamp}.{body}", value: "t={timestamp},v1={signature}", separator: ",v1="}`

func bodyKind(d *apidoc.Disagreement) string {
	switch {
	case d.IsBareData():
		return "the bare data"
	case d.OwnEnvelope != "":
		return "Surehook's " + d.OwnEnvelope + " envelope"
	}
	return "another envelope"
}

// advice explains how the default profile's bodies differ from a document's, and what to set.
func advice(path string, d *apidoc.Disagreement, profile string, sent *apidoc.Envelope) string {
	var text strings.Builder
	fmt.Fprintf(&text, "receivers would not get the body that %s documents for %s.\n", path, usertext.FirstFew(d.Types, 3))
	fmt.Fprintf(&text, "  The body of %s is %s%s. The default profile, %s, %s.\n", d.Cause, bodyKind(d), fieldList(d.Fields), profile, difference(d, sent))
	if len(d.Conflicts) > 0 && (d.DataPath != "" || slices.Contains(d.Fields, sent.Data)) {
		fmt.Fprintf(&text, "  The two envelopes differ in these fields or their rules: %s.\n", usertext.FirstFew(d.Conflicts, 8))
	}
	switch {
	case d.KeptWhole:
		fmt.Fprintf(&text, "  The server has these types with the whole body as their data. To publish only %q, import with --data-path /%[1]s (data_path in a file).\n", sent.Data)
		text.WriteString("  Otherwise, do one of these:\n")
	case d.Envelope == "":
		text.WriteString("  To send the documented body, import with --data-path / (data_path in a file), publish the whole body, and do one of these:\n")
	case d.DataPath != "" && sent.Name == string(surehook.EnvelopePayload):
		text.WriteString("  To send the documented body, import with --data-path / (data_path in a file), and publish the whole body. Otherwise, do one of these:\n")
	default:
		text.WriteString("  To send the documented body, do one of these:\n")
	}
	text.WriteString(remedies(surehook.Envelope(d.Envelope)))
	if d.DataPath == "" && d.IsBareData() {
		text.WriteString("\n  If the document is meant to describe only the data, --data-path / (data_path in a file) turns this warning off.")
	}
	return text.String()
}

func difference(d *apidoc.Disagreement, sent *apidoc.Envelope) string {
	var members []string
	for _, m := range sent.Members {
		members = append(members, m.Name)
	}
	switch {
	case sent.EditsData:
		return "has the " + sent.Name + " envelope, which does not send the data as it is"
	case d.DataPath == "" && sent.Data != "":
		return fmt.Sprintf("puts it into %q of an envelope%s", sent.Data, fieldList(members))
	case d.DataPath != "" && sent.Data == "":
		return "sends only the part at " + d.DataPath
	}
	return "sends the " + sent.Name + " envelope" + fieldList(members)
}

// remedies lists the settings that select an envelope. An empty one stands for payload.
func remedies(envelope surehook.Envelope) string {
	if envelope == "" {
		envelope = surehook.EnvelopePayload
	}
	var text strings.Builder
	switch envelope {
	case surehook.EnvelopePayload:
		text.WriteString("  - Start the server with --default-profile svix, which sends the data alone with Standard Webhooks signatures.\n")
	case surehook.EnvelopeStandard:
		text.WriteString("  - Start the server with --default-profile standard.\n")
	default:
	}
	fmt.Fprintf(&text, "  - Adapt this profile to your signature, and store it with surehook profiles put NAME -f FILE:\n"+exampleProfile+"\n", envelope)
	fmt.Fprintf(&text, "  Existing endpoints keep their profile; change them with surehook endpoints update ID --envelope %s, or with --profile.", envelope)
	return text.String()
}

func fieldList(fields []string) string {
	if len(fields) == 0 {
		return ""
	}
	return " (" + usertext.FirstFew(fields, 8) + ")"
}
