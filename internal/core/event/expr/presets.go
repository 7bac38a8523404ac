package expr

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf16"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"github.com/tidwall/gjson"
)

// preset formats plain text as a chat service's webhook message.
type preset struct {
	template string          // %s is the text as a JSON string
	limit    int             // of the escaped text, in UTF-16 code units
	escapes  map[rune]string // characters that the service would interpret
}

var presets = map[string]*preset{
	// Mentions and links need angle brackets unless link_names is set.
	"slack": {
		template: `{"text":%s,"mrkdwn":false,"link_names":false,"unfurl_links":false,"unfurl_media":false}`,
		limit:    4000,
		escapes:  map[rune]string{'&': "&amp;", '<': "&lt;", '>': "&gt;"},
	},
	// Flag 4 suppresses link previews.
	"discord": {
		template: `{"content":%s,"allowed_mentions":{"parse":[]},"flags":4}`,
		limit:    2000,
		escapes:  map[rune]string{'\\': `\\`, '[': `\[`, '<': `\<`, '`': "\\`", '*': `\*`, '|': `\|`, '~': `\~`},
	},
	// A TextRun has no Markdown. Workflows turn <at> tags into mentions, so a zero-width
	// space breaks up tags. At up to 6 bytes per unit, the message stays under 28 KB.
	"teams": {
		template: `{"type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive","contentUrl":null,"content":` +
			`{"$schema":"http://adaptivecards.io/schemas/adaptive-card.json","type":"AdaptiveCard","version":"1.2",` +
			`"body":[{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":%s}]}]}}]}`,
		limit:   4000,
		escapes: map[rune]string{'<': "<\u200b"},
	},
}

// apply formats a string, a summary of the event, or any other value as JSON.
func (p *preset) apply(e *evaluation, args []ref.Val) ref.Val {
	message := text(args[0])
	if o, ok := args[0].(*orderedMap); ok && o.isEvent {
		message = e.summary()
	} else if args[0].Type() != types.StringType {
		message = string(e.encode(nil, args[0]))
	}
	if strings.TrimSpace(message) == "" {
		message = "(empty)" // the services reject a blank message
	}
	e.charge((len(p.template) + min(len(message), p.limit)) / parsedPerStep)
	return (&node{raw: fmt.Sprintf(p.template, appendString(nil, p.fit(message)))}).get()
}

// fit escapes message and truncates it between characters.
func (p *preset) fit(message string) string {
	var out []byte
	units, cut := 0, 0
	for _, r := range message {
		piece, escaped := p.escapes[r]
		if !escaped {
			piece = string(r)
		}
		for _, c := range piece {
			units += utf16.RuneLen(c)
		}
		if units > p.limit {
			return string(out[:cut]) + "…"
		}
		if out = append(out, piece...); units < p.limit {
			cut = len(out)
		}
	}
	return string(out)
}

// summary returns the event's type and ID, followed by a line for each field of its data.
func (e *evaluation) summary() string {
	const enough = 32 << 10 // more than any preset's limit
	e.charge(len(e.data.raw) / copiedPerStep)
	out := []byte(e.event.Type + " (" + e.event.ID + ")")
	data := gjson.Parse(e.data.raw)
	data.ForEach(func(key, value gjson.Result) bool {
		e.charge(2)
		if out = append(out, '\n'); data.IsObject() {
			out = append(out, key.Str+": "...)
		}
		out = append(out, cmp.Or(value.Str, value.Raw)...)
		return len(out) < enough
	})
	return string(out)
}
