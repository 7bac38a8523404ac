package source

import (
	"maps"
	"net/textproto"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

// HeaderPatterns are names of headers. One that ends in * stands for all names with that prefix.
type HeaderPatterns []string

// providerHeaders are the headers that handlers of each provider's webhooks read.
var providerHeaders = map[string]HeaderPatterns{
	"github":  {"X-GitHub-*"},
	"shopify": {"X-Shopify-*", "Shopify-*"},
	"slack":   {"X-Slack-Retry-Num", "X-Slack-Retry-Reason"},
	"twilio":  {"I-Twilio-Idempotency-Token"},
	"zoom":    {"x-zm-trackingid"},
}

// Select returns the matching headers, spelled as in their patterns. The keys of headers
// are lowercase. It omits a header that an event cannot carry or has no room for, because
// refusing the webhook would lose more.
func (patterns HeaderPatterns) Select(headers map[string]string) map[string]string {
	if len(patterns) == 0 {
		return nil
	}
	selected := map[string]string{}
	taken := map[string]bool{}
	size := 0
	names := slices.Sorted(maps.Keys(headers))
	for _, pattern := range patterns {
		for _, name := range names {
			spelled, matches := matchHeader(pattern, name)
			if !matches || taken[accept.FoldHeader(name)] {
				continue
			}
			value := headers[name]
			if !accept.ForwardableHeader(name) || !accept.ValidHeaderValue(value) {
				continue
			}
			if len(selected) == accept.MaxHeaders || size+len(name)+len(value) > accept.MaxHeaderBytes {
				continue
			}
			selected[spelled] = value
			taken[accept.FoldHeader(name)] = true
			size += len(name) + len(value)
		}
	}
	if len(selected) == 0 {
		return nil
	}
	return selected
}

func matchHeader(pattern, name string) (spelled string, matches bool) {
	prefix, wildcard := strings.CutSuffix(pattern, "*")
	if !wildcard {
		return pattern, strings.EqualFold(pattern, name)
	}
	if !strings.HasPrefix(name, strings.ToLower(prefix)) {
		return "", false
	}
	return prefix + textproto.CanonicalMIMEHeaderKey(name)[len(prefix):], true
}

// SecretHeader reports whether a header of this source's requests is a credential or a signature.
func (w *Webhook) SecretHeader(name string) bool {
	name = accept.FoldHeader(name)
	if w.HMAC != nil && name == accept.FoldHeader(w.HMAC.Signature.Header) {
		return true
	}
	if w.Credential != nil && name == accept.FoldHeader(w.Credential.Header) {
		return true
	}
	if w.Handshake != nil && w.Handshake.TokenIn.Part == InHeader && name == accept.FoldHeader(w.Handshake.TokenIn.Name) {
		return true
	}
	return accept.SecretHeader(name)
}

// forwardHeaders reads forward_headers, which replaces the provider's default.
func forwardHeaders(v yamlfile.Value, w *Webhook) HeaderPatterns {
	if !v.Given() {
		return defaultHeaders(w)
	}
	entries := v.List()
	if len(entries) > accept.MaxHeaders {
		v.Fault("has more than %d entries", accept.MaxHeaders)
		return nil
	}
	var patterns HeaderPatterns
	for _, entry := range entries {
		pattern := optional(entry)
		name := strings.TrimSuffix(pattern, "*")
		switch {
		case pattern == "": // reported already
		case !isHeaderName(name):
			entry.Fault("must be a header's name of up to %d characters, or the start of one followed by *, such as X-Acme-*", accept.MaxHeaderName)
		case w.SecretHeader(name):
			entry.Fault("is a credential or a signature, which is never forwarded; to sign in the provider's format, give the endpoint a secondary_signature")
		case !accept.ForwardableHeader(name):
			entry.Fault("cannot be forwarded, because Surehook sets it or it describes the original request")
		default:
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

func isHeaderName(name string) bool {
	if len(name) > accept.MaxHeaderName || strings.Contains(name, "*") {
		return false
	}
	return egress.ValidHeader(name, "")
}

func defaultHeaders(w *Webhook) HeaderPatterns {
	if patterns, ok := providerHeaders[w.Provider]; ok || w.Labels == (Labels{}) {
		return patterns
	}
	return slices.DeleteFunc(HeaderPatterns{w.Labels.TypeHeader, w.Labels.IDHeader}, func(name string) bool { return name == "" })
}
