package apidoc

import (
	"bytes"
	"html"
	"regexp"
	"strings"
	"unicode"
)

// API descriptions may mix HTML into their Markdown, but the catalog never renders HTML. An import
// therefore rewrites the tags as Markdown, and keeps the text around them as it is. An HTML converter
// would escape and reflow that Markdown, and a Markdown parser would become a dependency of the engine.

// maxOpenElements bounds how often a text is copied. Deeper tags are only removed.
const maxOpenElements = 32

const (
	indentedCode = `(?P<indented>\n[ \t\r]*\n(?:(?: {4}|\t).*\n?)+)`
	fencedCode   = "(?ms:^[ \t]*```[^`\n]*$.*?(?:^[ \t]*```|\\z)|^[ \t]*~~~.*?(?:^[ \t]*~~~|\\z))"
	inlineCode   = "``[^\n]*?``|`[^`\n]*`|\\\\[<`]" // or an escaped character
	htmlComment  = `(?P<comment><!--(?s:.*?)(?:-->|\z))`
	htmlTag      = `<(?P<slash>/?)(?P<name>[a-zA-Z][a-zA-Z0-9]*)(?:\s(?:"[^"<]*"|'[^'<]*'|[^<>])*)?/?>`
)

var (
	// markup finds tags and comments, and the forms of Markdown code, in which they are only text.
	markup = regexp.MustCompile(indentedCode + "|" + fencedCode + "|" + inlineCode + "|" + htmlComment + "|" + htmlTag)
	// indentedMarkup reads the indented lines inside an element, which are not code.
	indentedMarkup = regexp.MustCompile(inlineCode + "|" + htmlComment + "|" + htmlTag)

	endTag      = regexp.MustCompile(`</([a-zA-Z][a-zA-Z0-9]*)\s*>`)
	attribute   = regexp.MustCompile(`\s([a-zA-Z-]+)\s*=\s*("[^"]*"|'[^']*'|[^\s>]+)`)
	indentation = regexp.MustCompile(`\n[ \t]+`)
	escapeURL   = strings.NewReplacer(" ", "%20", "(", "%28", ")", "%29")
)

// htmlElement says how an element is written in Markdown.
type htmlElement struct {
	gap    string // separates it from the text on both sides
	prefix string // starts its first line
	mark   string // surrounds its text
	alone  bool   // it needs no end tag
}

var htmlElements = func() map[string]htmlElement {
	elements := map[string]htmlElement{}
	for names, element := range map[string]htmlElement{
		"p hr": {gap: "\n\n", alone: true},
		"div section article aside blockquote details summary figure ul ol dl table caption pre": {gap: "\n\n"},
		"h1 h2 h3 h4 h5 h6": {gap: "\n\n", prefix: "### "},
		"li":                {gap: "\n", prefix: "- ", alone: true},
		"tr dt":             {gap: "\n", prefix: "- "},
		"td th dd":          {gap: " "},
		"br":                {gap: "  \n", alone: true},
		"b strong":          {mark: "**"},
		"i em":              {mark: "*"},
		"s del strike":      {mark: "~~"},
		"code tt kbd samp":  {mark: "`"},
		"img wbr":           {alone: true},
		"a span u ins sub sup small big font center mark abbr cite var thead tbody tfoot html body script style": {},
	} {
		for name := range strings.FieldsSeq(names) {
			elements[name] = element
		}
	}
	return elements
}()

// markdown is htmlToMarkdown for the descriptions of an import, which many types can share.
func (r *reader) markdown(description string) string {
	if !strings.Contains(description, "<") {
		return description
	}
	converted, ok := r.converted[description]
	if !ok {
		converted = htmlToMarkdown(description)
		r.converted[description] = converted
	}
	return converted
}

// convertDescriptions rewrites the descriptions of a schema's fields.
func (r *reader) convertDescriptions(b *bundle) {
	for _, d := range b.definitions {
		eachSchema(d.schema, func(s *node) {
			if description := s.get("description"); description.is(kindString) {
				s.set("description", text(r.markdown(description.text)))
			}
		})
	}
}

// htmlToMarkdown converts the HTML in a Markdown text. A tag stays if it is not that of a common
// element, or if the text never closes it, because it is then a placeholder, as in List<Order> or <table>.csv.
func htmlToMarkdown(source string) string {
	w := markdownWriter{closed: map[string]bool{}}
	for _, match := range endTag.FindAllStringSubmatch(source, -1) {
		w.closed[strings.ToLower(match[1])] = true
	}
	w.convert(source, markup)
	return string(w.out)
}

type markdownWriter struct {
	out    []byte
	closed map[string]bool // the elements that have an end tag somewhere
	open   []openElement
	inCode int // how many of the open elements hold code

	gap, prefix string // to be written before the next text
}

type openElement struct {
	name, tag string
	start     int // of its text in out
}

func isCode(name string) bool { return name == "pre" || htmlElements[name].mark == "`" }

func (w *markdownWriter) convert(source string, syntax *regexp.Regexp) {
	done := 0
	for _, at := range syntax.FindAllStringSubmatchIndex(source, -1) {
		group := func(name string) string {
			i := 2 * syntax.SubexpIndex(name)
			if i < 0 || at[i] < 0 {
				return ""
			}
			return source[at[i]:at[i+1]]
		}
		w.write(source[done:at[0]])
		done = at[1]
		match := source[at[0]:at[1]]
		switch {
		case group("comment") != "":
		case group("indented") != "" && len(w.open) > 0:
			w.convert(match, indentedMarkup)
		case group("name") != "":
			w.writeTag(match, strings.ToLower(group("name")), group("slash") != "")
		default:
			w.writeVerbatim(match)
		}
	}
	w.write(source[done:])
}

// write adds text. Inside an element, indentation has no meaning.
func (w *markdownWriter) write(text string) {
	if len(w.open) > 0 && w.inCode == 0 {
		text = indentation.ReplaceAllString(text, "\n")
	}
	w.writeVerbatim(text)
}

func (w *markdownWriter) writeVerbatim(text string) {
	if w.gap != "" {
		trimmed := strings.TrimLeftFunc(text, unicode.IsSpace)
		if strings.Count(text[:len(text)-len(trimmed)], "\n") > 1 {
			w.separate("\n\n")
		}
		text = trimmed
	}
	if text != "" {
		w.flush()
		w.out = append(w.out, text...)
	}
}

// separate asks for a gap before the next text. A blank line outranks a line break, and that a
// space. The first block in a list item stays on the item's line.
func (w *markdownWriter) separate(gap string) {
	if w.prefix == "" && strings.Count(gap, "\n") >= strings.Count(w.gap, "\n") {
		w.gap = gap
	}
}

func (w *markdownWriter) flush() {
	if w.gap == "" {
		return
	}
	w.out = bytes.TrimRightFunc(w.out, unicode.IsSpace)
	if len(w.out) > 0 {
		w.out = append(w.out, w.gap...)
	}
	w.out = append(w.out, w.prefix...)
	w.gap = ""
	w.prefix = ""
}

func (w *markdownWriter) writeTag(tag, name string, ends bool) {
	element, known := htmlElements[name]
	switch {
	case !known, !element.alone && !w.closed[name]:
		w.write(tag)
	case name == "br" && w.inTableRow():
		w.separate(" ")
	case name == "br" && w.gap == element.gap: // the second in a row
		w.separate("\n\n")
	case name == "img":
		w.write(markdownLink(attributeOf(tag, "alt"), attributeOf(tag, "src")))
	case ends:
		w.end(name)
		w.prefix = ""
		w.separate(element.gap)
	default:
		w.start(tag, name)
	}
}

// inTableRow reports whether the current line belongs to a Markdown table, which a line break would end.
func (w *markdownWriter) inTableRow() bool {
	const longestRow = 2000 // bytes
	tail := w.out[max(len(w.out)-longestRow, 0):]
	return bytes.HasPrefix(bytes.TrimSpace(tail[bytes.LastIndexByte(tail, '\n')+1:]), []byte("|"))
}

func (w *markdownWriter) start(tag, name string) {
	element := htmlElements[name]
	w.separate(element.gap)
	if element.prefix != "" {
		w.prefix = element.prefix
	}
	if !w.closed[name] || len(w.open) == maxOpenElements {
		return
	}
	if element.gap == "" || isCode(name) {
		w.flush() // its text is rewritten at its end
	}
	if isCode(name) {
		w.inCode++
	}
	w.open = append(w.open, openElement{name: name, tag: tag, start: len(w.out)})
}

// end closes the innermost element with a name, and those that are open inside it.
func (w *markdownWriter) end(name string) {
	for i := len(w.open) - 1; i >= 0; i-- {
		if w.open[i].name != name {
			continue
		}
		for len(w.open) > i {
			w.endInnermost()
		}
		return
	}
}

func (w *markdownWriter) endInnermost() {
	e := w.open[len(w.open)-1]
	w.open = w.open[:len(w.open)-1]
	if isCode(e.name) {
		w.inCode--
	}
	if w.inCode > 0 {
		return
	}
	start := min(e.start, len(w.out))
	inner := string(w.out[start:])
	content := strings.TrimSpace(inner)
	if content != "" {
		w.out = append(w.out[:start], strings.Replace(inner, content, e.format(content), 1)...)
	}
}

func (e openElement) format(content string) string {
	switch mark := htmlElements[e.name].mark; {
	case e.name == "script", e.name == "style":
		return ""
	case isCode(e.name):
		return markdownCode(html.UnescapeString(content), e.name == "pre")
	case strings.Contains(content, "\n\n"): // emphasis and links cannot span paragraphs
		return content
	case e.name == "a":
		return markdownLink(content, attributeOf(e.tag, "href"))
	default:
		return mark + content + mark
	}
}

func markdownCode(code string, block bool) string {
	switch {
	case block:
		return "```\n" + code + "\n```"
	case strings.Contains(code, "`"):
		return "`` " + code + " ``"
	}
	return "`" + code + "`"
}

func markdownLink(label, url string) string {
	if url == "" || label == "" {
		return label
	}
	return "[" + label + "](" + escapeURL.Replace(url) + ")"
}

func attributeOf(tag, name string) string {
	for _, match := range attribute.FindAllStringSubmatch(tag, -1) {
		if strings.EqualFold(match[1], name) {
			return html.UnescapeString(strings.Trim(match[2], `"'`))
		}
	}
	return ""
}
