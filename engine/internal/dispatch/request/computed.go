package request

import (
	"errors"
	"fmt"
	"hash/crc32"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/wire"
)

// CheckComputed returns why the value of a request transform cannot be added to an
// endpoint's request. The error contains no event data.
func CheckComputed(e *surehook.Endpoint, parts *expr.RequestParts) error {
	if len(extendURL(e.URL, parts)) > egress.MaxURL {
		return fmt.Errorf("the URL is longer than %d bytes", egress.MaxURL)
	}
	for _, parameter := range parts.Query {
		if shadowsQuery(e.URL, parameter.Name) {
			return fmt.Errorf("the query parameter %s is already in the endpoint's URL", quoteName(e, parameter.Name))
		}
	}
	return describe(e).checkComputedHeaders(parts.Headers)
}

// quoteName returns a name for an error, unless the name came from event data.
func quoteName(e *surehook.Endpoint, name string) string {
	if strings.Contains(e.RequestTransform, name) {
		return strconv.Quote(name)
	}
	return "with a computed name"
}

// shadowsQuery reports whether a receiver could take name for one of a URL's parameters.
// Some frameworks ignore case, and some read name[] as name.
func shadowsQuery(endpointURL, name string) bool {
	_, query, _ := strings.Cut(endpointURL, "?")
	base, _, _ := strings.Cut(name, "[")
	for parameter := range strings.SplitSeq(query, "&") {
		own, _, _ := strings.Cut(parameter, "=")
		if decoded, err := url.QueryUnescape(own); err == nil {
			own = decoded
		}
		if own != "" && (strings.EqualFold(own, name) || strings.EqualFold(own, base)) {
			return true
		}
	}
	return false
}

func (r *Route) checkComputedHeaders(headers []expr.Pair) error {
	var own, seen []string
	for name := range wire.OwnHeaders(r.Endpoint) {
		own = append(own, accept.FoldHeader(name))
	}
	size := 0
	for _, h := range headers {
		size += len(h.Name) + len(h.Value)
		name := accept.FoldHeader(h.Name)
		var problem string
		switch {
		case size > accept.MaxComputedHeaderBytes:
			return fmt.Errorf("the headers are larger than %d bytes", accept.MaxComputedHeaderBytes)
		case !egress.ValidHeader(h.Name, h.Value):
			problem = "is not a valid header name"
		case accept.ReservedForEvents(name):
			problem = "is reserved"
		case r.profile.Reserves(name):
			problem = "is already set by the profile"
		case slices.Contains(own, name):
			problem = "is already set by the endpoint"
		case slices.Contains(seen, name):
			problem = "appears twice"
		default:
			seen = append(seen, name)
			continue
		}
		return errors.New("the header " + quoteName(r.Endpoint, h.Name) + " " + problem)
	}
	return nil
}

// extendURL appends computed path segments and query parameters to a URL, which may be
// masked. Each addition follows a slash or a question mark, so the origin cannot change.
func extendURL(base string, parts *expr.RequestParts) string {
	path, query, hasQuery := strings.Cut(base, "?")
	for _, segment := range parts.Path {
		path = strings.TrimSuffix(path, "/") + "/" + percentEncode(segment)
	}
	for _, parameter := range parts.Query {
		if query != "" {
			query += "&"
		}
		query += percentEncode(parameter.Name) + "=" + percentEncode(parameter.Value)
	}
	if query == "" && !hasQuery {
		return path
	}
	return path + "?" + query
}

// percentEncode leaves only the unreserved characters of RFC 3986.
func percentEncode(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// computedFields returns the headers that a request transform adds to one attempt.
func (r *Route) computedFields() (fields []egress.Field) {
	if r.computed == nil {
		return nil
	}
	for _, h := range r.computed.Headers {
		fields = append(fields, egress.Field{Name: h.Name, Value: strings.Trim(h.Value, " ")})
	}
	return fields
}

// targetOf returns the URL of an attempt. A computed one passes the guard like any other.
func (s *Sender) targetOf(r *Route) (*egress.Target, error) {
	if r.computed == nil {
		return r.target, nil
	}
	return s.opt.Client.ParseURL(extendURL(r.target.URL(), r.computed))
}

// fingerprint identifies a request transform in a record. The same expression and event
// always give the same value, so the record needs nothing that derives from event data.
func fingerprint(requestTransform string) string {
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE([]byte(requestTransform))), 16)
}

// Computed reports whether a request transform added to an attempt's request.
func Computed(a *surehook.Attempt) bool {
	return len(a.RequestRecord) > crc32.Size && a.RequestRecord[crc32.Size]&flagComputed != 0
}

// ComputedBy reports whether an attempt used the request transform that e has now.
func ComputedBy(a *surehook.Attempt, e *surehook.Endpoint) bool {
	return Computed(a) && strings.HasSuffix(string(a.RequestRecord), "\n"+fingerprint(e.RequestTransform))
}
