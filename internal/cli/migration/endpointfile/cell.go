package endpointfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// cell is one value of a row.
type cell struct {
	text    string
	quoted  bool // it is text, even if it reads NULL
	dialect Dialect
}

func (col *column) refuse(err error) error { return fmt.Errorf("%s: %w", col.name, err) }

func (col *column) field(e *client.ImportedWebhook) reflect.Value {
	return reflect.ValueOf(e).Elem().FieldByIndex(col.index)
}

func (col *column) identifies() bool {
	return col.name == "uid" || col.name == "tenant_id" || col.name == "partner_id"
}

func (col *column) isSecret() bool { return col.name == "secret" || col.name == "previous_secret" }

// isFreeText reports whether a column keeps its surrounding spaces.
func (col *column) isFreeText() bool { return col.isSecret() || col.name == "description" }

// nullMarkers are what database clients and data frames write for a missing value.
var nullMarkers = []string{`\N`, "NULL", "null", "(NULL)", "(null)", "<null>", "[NULL]", "NaN", "nan"}

// emptyAggregates are the lists that an outer join gives for an endpoint without subscriptions.
var emptyAggregates = []string{"{NULL}", "[null]"}

// set gives the endpoint a cell's value. An empty or null cell leaves the field zero.
func (col *column) set(e *client.ImportedWebhook, c cell) error {
	if !utf8.ValidString(c.text) {
		return col.refuse(errors.New("is not valid UTF-8; save the file as UTF-8"))
	}
	if !col.isFreeText() {
		c.text = parse.Trim(c.text)
	}
	if slices.Contains(nullMarkers, c.text) {
		switch {
		case !col.isFreeText() && !col.identifies(): // no such column can hold that text
			return nil
		case c.quoted || c.dialect == Text:
		case c.dialect == SQL:
			return nil
		default:
			return col.refuse(errors.New("may be a null marker or text; add --dialect sql if it means no value, or --dialect text to keep it"))
		}
	}
	if c.text == "" {
		return nil
	}
	if col.name == "event_types" && slices.Contains(emptyAggregates, c.text) {
		c.text = "[]"
	}
	if err := col.parse(c.text, col.field(e).Addr().Interface()); err != nil {
		return col.refuse(err)
	}
	return nil
}

func (col *column) parse(text string, field any) (err error) {
	switch field := field.(type) {
	case *string:
		if err := col.checkText(text); err != nil {
			return err
		}
		*field = text
	case *bool:
		*field, err = parse.Bool(text)
	case **bool:
		*field = new(bool)
		**field, err = parse.Bool(text)
	case *[]string:
		*field, err = parseList(text, col.name == "event_types")
	case *[]int:
		*field, err = parseNumbers(text)
	case *map[string]string:
		*field, err = parseMap(text)
	default:
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.DisallowUnknownFields()
		if !json.Valid([]byte(text)) || decoder.Decode(field) != nil {
			return errors.New("must be a JSON object with the fields and types that the API takes")
		}
	}
	return err
}

func (col *column) checkText(text string) error {
	switch {
	case col.isSecret() && strings.ContainsRune(text, unicode.ReplacementChar):
		return errors.New("has a character that was lost in a change of encoding; export it again as UTF-8")
	case !col.isSecret() && looksLikeSecret(text):
		return errors.New("looks like a signing secret; check the order of the columns")
	}
	return nil
}

var (
	// arrayItem matches one element of a PostgreSQL array, with its comma.
	arrayItem     = regexp.MustCompile(`^\s*(?:"((?:[^"\\]|\\.)*)"|([^",{}\\]+?))\s*(?:,|$)`)
	arrayEscape   = regexp.MustCompile(`\\(.)`)
	errList       = errors.New(`must be a list such as a,b or ["a","b"] or {a,b}`)
	errNullInList = errors.New("has an empty or null element")
)

// parseList returns an empty list, not nil, for [] and {}. With words, no element can
// contain a space or a semicolon, so those separate elements too.
func parseList(text string, words bool) ([]string, error) {
	switch {
	case strings.HasPrefix(text, "["):
		return parseJSONList(text)
	case strings.HasPrefix(text, "{"):
		return parseArray(text)
	case strings.HasPrefix(text, "---"): // YAML
		return nil, errList
	}
	items := []string{}
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || words && (r == ';' || parse.IsBlank(r)) }) {
		item = parse.Trim(item)
		if strings.ContainsFunc(item, unicode.IsSpace) {
			return nil, errors.New("has a space that may separate elements; use commas, or a JSON array")
		}
		items = append(items, item)
	}
	return items, nil
}

func parseJSONList(text string) ([]string, error) {
	if !json.Valid([]byte(text)) {
		return nil, errList
	}
	items := []string{}
	for _, item := range gjson.Parse(text).Array() {
		switch item.Type {
		case gjson.String:
			items = append(items, item.Str)
		case gjson.Number:
			items = append(items, item.Raw)
		case gjson.Null:
			return nil, errNullInList
		default:
			return nil, errList
		}
	}
	return items, nil
}

func parseArray(text string) ([]string, error) {
	rest, closed := strings.CutSuffix(text[1:], "}")
	if !closed {
		return nil, errList
	}
	items := []string{}
	for rest != "" {
		m := arrayItem.FindStringSubmatch(rest)
		if m == nil {
			return nil, errList
		}
		if m[2] == "NULL" {
			return nil, errNullInList
		}
		items = append(items, arrayEscape.ReplaceAllString(m[1], "$1")+m[2])
		rest = rest[len(m[0]):]
	}
	return items, nil
}

func parseNumbers(text string) ([]int, error) {
	items, err := parseList(text, true)
	if err != nil {
		return nil, err
	}
	numbers := make([]int, len(items))
	for i, item := range items {
		if numbers[i], err = strconv.Atoi(item); err != nil {
			return nil, errors.New("must be a list of whole numbers")
		}
	}
	return numbers, nil
}

func parseMap(text string) (map[string]string, error) {
	if text == "[]" { // PHP's empty map
		return map[string]string{}, nil
	}
	if !strings.HasPrefix(text, "{") || !json.Valid([]byte(text)) {
		return nil, errors.New(`must be a JSON object, such as {"name":"value"}`)
	}
	entries := map[string]string{}
	var err error
	gjson.Parse(text).ForEach(func(name, value gjson.Result) bool {
		_, repeated := entries[name.Str]
		switch {
		case repeated:
			err = errors.New("has the same name twice")
		case value.Type == gjson.String:
			entries[name.Str] = value.Str
		case value.Type == gjson.Null || value.Type == gjson.JSON:
			err = errors.New("must have only strings as values")
		default:
			entries[name.Str] = value.Raw
		}
		return err == nil
	})
	return entries, err
}
