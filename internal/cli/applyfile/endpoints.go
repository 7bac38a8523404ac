package applyfile

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

var (
	// secretFields may come only from <name>_env or <name>_file.
	secretFields = []string{"secret", "password", "client_secret", "private_key", "access_key_id", "secret_access_key"}
	// indirectFields may come from there too.
	indirectFields = slices.Concat(secretFields, []string{"url", "token_url", "username", "certificate", "ca", "headers"})
)

func (r *reader) readEndpoints(section yamlfile.Value) {
	r.file.Endpoints = []client.AppliedWebhook{}
	for _, entry := range section.List() {
		if !entry.Mapping() {
			continue
		}
		r.warnOfVariables(entry.Node, "")
		var endpoint client.AppliedWebhook
		r.decodeStruct(entry, reflect.ValueOf(&endpoint).Elem())
		r.file.Endpoints = append(r.file.Endpoints, endpoint)
		r.file.EndpointPlaces = append(r.file.EndpointPlaces, r.place(entry))
	}
}

// variable matches ${TOKEN}, ${{ secrets.TOKEN }} and $TOKEN.
var variable = regexp.MustCompile(`\$\{[{ ]*[A-Za-z_]|\$[A-Z][A-Z0-9_]{2,}\b`)

const maxVariableWarnings = 20

// warnOfVariables reports values that their author probably expects to be substituted. It does
// not follow aliases, so that a value is reported once.
func (r *reader) warnOfVariables(n *yaml.Node, key string) {
	if r.variables < maxVariableWarnings && variable.MatchString(n.Value) {
		r.variables++
		r.file.Warnings = append(r.file.Warnings, fmt.Sprintf("%s:%d: %.100q seems to contain a variable, but is used as written; "+
			"only fields such as url_env and headers_env read variables", r.path, n.Line, key))
	}
	for i, child := range n.Content {
		if n.Kind != yaml.MappingNode {
			r.warnOfVariables(child, key)
		} else if i%2 == 1 {
			r.warnOfVariables(child, n.Content[i-1].Value)
		}
	}
}

// decodeStruct fills one of the client's structs, so that a file has the API's field names.
func (r *reader) decodeStruct(v yamlfile.Value, into reflect.Value) {
	fields := slices.DeleteFunc(reflect.VisibleFields(into.Type()), func(f reflect.StructField) bool { return f.Anonymous })
	var known []string
	for _, field := range fields {
		name := jsonName(field)
		known = append(known, name)
		if slices.Contains(r.indirect, name) {
			known = append(known, name+"_env", name+"_file")
		}
	}
	get := v.Fields(known...)
	refuseNulls(v, "give one, or remove the field")
	for _, field := range fields {
		name := jsonName(field)
		target := into.FieldByIndex(field.Index)
		r.decode(get(name), target, name)
		switch {
		case !slices.Contains(r.indirect, name):
		case name == "headers":
			r.readSecretHeaders(get, target)
		default:
			r.readIndirect(v, get, name, target)
		}
	}
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}

func (r *reader) decode(v yamlfile.Value, into reflect.Value, name string) {
	if !v.Given() {
		return
	}
	switch into.Kind() {
	case reflect.Pointer:
		into.Set(reflect.New(into.Type().Elem()))
		r.decode(v, into.Elem(), name)
	case reflect.Struct:
		r.decodeStruct(v, into)
	case reflect.Map:
		into.Set(reflect.ValueOf(v.Texts()))
	case reflect.Slice:
		items := v.List()
		into.Set(reflect.MakeSlice(into.Type(), len(items), len(items)))
		for i, item := range items {
			r.decode(item, into.Index(i), name)
		}
	case reflect.Bool:
		into.SetBool(v.Flag(false))
	case reflect.Int, reflect.Int64:
		into.SetInt(readInt(v, name))
	case reflect.Float64:
		into.SetFloat(readFloat(v))
	default:
		into.SetString(readText(v, name))
	}
}

// readInt also accepts a duration such as 30s for milliseconds, as the API does.
func readInt(v yamlfile.Value, name string) int64 {
	if !strings.HasSuffix(name, "_ms") || v.Node.Tag != "!!str" {
		return int64(v.Number(0, math.MaxInt32, 0))
	}
	duration, err := parse.Duration(v.Node.Value)
	if err != nil || duration%time.Millisecond != 0 {
		v.Fault("must be whole milliseconds, or a duration such as 30s")
	}
	return duration.Milliseconds()
}

func readFloat(v yamlfile.Value) float64 {
	n, err := strconv.ParseFloat(v.Node.Value, 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		v.Fault("must be a number")
		return 0
	}
	return n
}

// readText refuses empty text, which the client would leave out of the request. An export has
// an empty password for a user name that is an API key.
func readText(v yamlfile.Value, name string) string {
	text := v.Text()
	if v.Node.Tag == "!!str" && text == "" && name != "description" && name != "password" {
		v.Fault("is empty; give a value, or remove the field")
	}
	return text
}

// readIndirect sets a field from its _env or _file form. An export's placeholder may stay beside them.
func (r *reader) readIndirect(parent yamlfile.Value, get func(string) yamlfile.Value, name string, target reflect.Value) {
	inline := target.String() != "" && !strings.Contains(target.String(), credential.Hidden)
	if inline && slices.Contains(secretFields, name) {
		get(name).Fault("must not be in the file; use %[1]s_env or %[1]s_file", name)
		return
	}
	value := r.secrets.Read(parent, get, name, false)
	if value == nil {
		return
	}
	if inline {
		get(name).Fault("conflicts with %[1]s_env or %[1]s_file; set only one of them", name)
	}
	target.SetString(secretText(get(name+"_file"), value))
}

// secretText removes what an editor adds to a file. file is not given for a variable.
func secretText(file yamlfile.Value, value []byte) string {
	if !file.Given() {
		return string(value)
	}
	text, err := usertext.Decode(value)
	if err != nil {
		file.Fault("names a file that is not text")
	}
	return strings.TrimRight(string(text), yamlfile.TrailingSpace)
}

// readSecretHeaders adds headers_env and headers_file, which map header names to variables and files.
func (r *reader) readSecretHeaders(get func(string) yamlfile.Value, target reflect.Value) {
	headers := target.Interface().(map[string]string)
	if headers == nil {
		headers = map[string]string{}
	}
	for _, form := range []string{"headers_env", "headers_file"} {
		sources := get(form)
		if !sources.Mapping() {
			continue
		}
		for key, node := range sources.Pairs() {
			source := sources.Field(key.Value, node)
			if value, set := headers[key.Value]; set && value != credential.Hidden {
				source.Fault("is set twice")
			}
			only := func(name string) yamlfile.Value {
				if name == form {
					return source
				}
				return yamlfile.Value{}
			}
			headers[key.Value] = secretText(only("headers_file"), r.secrets.Read(sources, only, "headers", true))
		}
	}
	target.Set(reflect.ValueOf(headers))
}
