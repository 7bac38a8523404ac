package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// commandVariables are read by commands rather than by Load.
var commandVariables = []string{"SUREHOOK_CONFIG", "SUREHOOK_URL", "SUREHOOK_KEY", "SUREHOOK_SECRET", "SUREHOOK_SESSION"}

// serviceLink matches the NAME=value pairs that Kubernetes injects for a Service named
// surehook or surehook-anything. SUREHOOK_PORT=8080 is not one of them.
var serviceLink = regexp.MustCompile(`^\w+_(SERVICE_HOST=|SERVICE_PORT(_\w+)?=|PORT=(tcp|udp|sctp)://|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?=)`)

// synonyms maps names that other servers use, without separators, to settings.
var synonyms = map[string]string{
	"retention": "retain", "retentiondays": "retain", "port": "listen", "host": "listen", "addr": "listen", "address": "listen", "bind": "listen",
	"db": "database", "dburl": "database", "dsn": "database", "dbdsn": "database", "postgresurl": "database", "apikey": "admin-key", "baseurl": "public-url",
}

// Synonym returns the setting that other servers call name, or "".
func Synonym(name string) string { return synonyms[squash(name)] }

// squash returns a name in lower case, without separators.
func squash(name string) string {
	return strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name))
}

func option(name string) (Option, bool) {
	if i := slices.IndexFunc(table, func(o Option) bool { return o.Name == name }); i >= 0 {
		return table[i], true
	}
	return Option{}, false
}

// closest returns the setting that an unknown name most likely means, or the zero Option.
func closest(name string) Option {
	if o, ok := option(Synonym(name)); ok {
		return o
	}
	name = squash(name)
	names := make([]string, len(table))
	for i, o := range table {
		names[i] = squash(o.Name)
	}
	if i := slices.Index(names, parse.Closest(name, names)); i >= 0 {
		return table[i]
	}
	best, longest := Option{}, 3
	for i, known := range names {
		if n := min(len(known), len(name)); n > longest && known[:n] == name[:n] {
			best, longest = table[i], n
		}
	}
	return best
}

// closestVariable is closest for an environment variable.
func closestVariable(name string) string {
	if o := closest(name[len(Prefix):]); o.Env != "" {
		return o.Env
	}
	if strings.HasPrefix(name, "SUREHOOK_CONF") {
		return "SUREHOOK_CONFIG"
	}
	return parse.Closest(name, commandVariables)
}
