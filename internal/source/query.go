package source

import (
	"net/url"
	"slices"
	"strings"
	"sync"
)

// Query is the query of a URL as it was sent, without the question mark.
type Query string

// Values returns the decoded parameters. The values of a repeated name are joined by commas.
// Unlike url.ParseQuery, it drops nothing: a semicolon or a malformed escape is kept as text.
func (q Query) Values() map[string]string {
	lists := map[string][]string{}
	for pair := range strings.SplitSeq(string(q), "&") {
		if pair != "" {
			name, value := parameter(pair)
			lists[name] = append(lists[name], value)
		}
	}
	values := make(map[string]string, len(lists))
	for name, list := range lists {
		values[name] = strings.Join(list, ",")
	}
	return values
}

// Lazy returns a function that decodes the query once, or nil if the query is empty.
func (q Query) Lazy() func() map[string]string {
	if q == "" {
		return nil
	}
	return sync.OnceValue(q.Values)
}

func parameter(pair string) (name, value string) {
	name, value, _ = strings.Cut(pair, "=")
	return unescape(name), unescape(value)
}

func unescape(text string) string {
	if decoded, err := url.QueryUnescape(text); err == nil {
		return decoded
	}
	return text
}

// PlainQuery returns a query without the source's secrets and verify token, which must not be stored.
func (w *Webhook) PlainQuery(q Query) Query {
	pairs := slices.DeleteFunc(strings.Split(string(q), "&"), func(pair string) bool {
		name, _ := parameter(pair)
		if w.Handshake != nil && w.Handshake.TokenIn == (Location{InQuery, name}) {
			return true
		}
		return slices.ContainsFunc(w.Secrets, func(secret Secret) bool { return reveals(pair, string(secret)) })
	})
	return Query(strings.Join(pairs, "&"))
}

// minSearchedSecret is the length from which a secret is not part of a parameter by chance.
const minSearchedSecret = 8

// reveals reports whether a parameter has a secret. It also reads the parameter as it was sent,
// because a pasted secret may have an unescaped plus sign.
func reveals(pair, secret string) bool {
	if len(secret) >= minSearchedSecret {
		return strings.Contains(pair, secret) || strings.Contains(unescape(pair), secret)
	}
	_, value, _ := strings.Cut(pair, "=")
	return value == secret || unescape(value) == secret
}
