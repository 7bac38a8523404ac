package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

const maxFile = 1 << 20

// readDocument returns the file's only document that has content, or nil.
func readDocument(path string) (*yaml.Node, error) {
	text, err := usertext.ReadFile(path, maxFile)
	if err != nil {
		return nil, fmt.Errorf("cannot read the configuration file: %w", err)
	}
	root, bad := yamlfile.DecodeYAML(text, yamlfile.Small)
	if bad != nil {
		return nil, fmt.Errorf("%s: %w", path, *bad)
	}
	if root != nil && root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s: line %d: expected settings in the form \"name: value\"", path, root.Line)
	}
	return root, nil
}

func (l *loader) readFile() error {
	root, err := readDocument(l.File)
	if root == nil {
		return err
	}
	seen := map[string]int{}
	for pair := range slices.Chunk(root.Content, 2) {
		key, value := pair[0], pair[1]
		at := fmt.Sprintf("%s line %d", l.File, key.Line)
		switch o, known := option(key.Value); {
		case !known:
			l.refuse(key.Value, at, "unknown setting "+key.Value+parse.DidYouMean(closest(key.Value).Name))
		case o.EnvOnly:
			l.refuse(o.Name, at, o.Name+" cannot be set in a file; set "+o.Env+" in the environment")
		case seen[o.Name] != 0:
			l.refuse(o.Name, at, fmt.Sprintf("%s is already defined at line %d", o.Name, seen[o.Name]))
		case !flat(value):
			l.refuse(o.Name, at, o.Name+" takes a value or a list of values, not a group of settings")
		default:
			seen[o.Name] = key.Line
			at += ": " + o.Name
			l.values[o.Name] = rawValue{text: nodeText(o, value), from: at}
			if lost := lostText(o, key, value); lost != "" {
				l.warn("%s: YAML reads %s; if that is part of the value, put the value in quotes", at, lost)
			}
		}
	}
	return nil
}

// flat reports whether a node is a scalar or a list of scalars. It rejects aliases, because a few of
// them can expand to a million values.
func flat(n *yaml.Node) bool {
	if n.Kind == yaml.SequenceNode {
		return !slices.ContainsFunc(n.Content, func(item *yaml.Node) bool { return item.Kind != yaml.ScalarNode })
	}
	return n.Kind == yaml.ScalarNode
}

// yamlNumber matches 1_000, 0x10, 1e3 and 12.0. It leaves out 010, which YAML reads as
// eight, and 1.000, which may mean a thousand.
var yamlNumber = regexp.MustCompile(`^0[xob]|[_eE]|\.0$`)

// nodeText returns a value as it was written, with commas between the items of a list.
func nodeText(o Option, n *yaml.Node) string {
	switch {
	case n.Kind == yaml.SequenceNode:
		parts := make([]string, len(n.Content))
		for i, item := range n.Content {
			parts[i] = nodeText(o, item)
		}
		return strings.Join(parts, ",")
	case n.Tag == "!!null":
		return ""
	case slices.Contains([]string{"n", "size", "adaptive|n"}, o.Value) && yamlNumber.MatchString(n.Value):
		var number any
		if n.Decode(&number) == nil {
			return fmt.Sprint(number)
		}
	}
	return n.Value
}

// lostText describes characters that YAML took as syntax but that look like a value.
func lostText(o Option, key, value *yaml.Node) string {
	comment := key.LineComment + value.LineComment
	plain := value.Kind == yaml.ScalarNode && value.Style == 0
	switch {
	case plain && comment != "" && (value.Value == "" || !strings.HasPrefix(comment, "# ")):
		return "the text from # on as a comment"
	case value.Anchor != "" || !strings.HasPrefix(value.Tag, "!!"):
		return "a first word that starts with & or ! as markup"
	case value.Kind == yaml.SequenceNode && !strings.HasSuffix(o.Value, ",..."):
		return "brackets or dashes as a list"
	case value.Tag == "!!null" && len(value.Value) > 1 && o.Value == "name":
		return "the word null as no value"
	}
	return ""
}
