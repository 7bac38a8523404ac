package parse

import (
	"net/url"
	"strings"
)

// ambiguous reports whether browsers, proxies or routers treat an ID as a part of a path's
// structure, even if it is percent-encoded.
func ambiguous(id string) bool { return id == "." || id == ".." || id == "/" }

// PathSegment encodes an ID as one segment of a path. It adds a space to an ambiguous ID,
// which TenantSegment removes. No tenant's ID has a space.
func PathSegment(id string) string {
	if ambiguous(id) {
		id += " "
	}
	return url.PathEscape(id)
}

// TenantSegment returns the tenant that a percent-decoded path segment names.
func TenantSegment(segment string) string {
	if id := strings.TrimSuffix(segment, " "); ambiguous(id) {
		return id
	}
	return segment
}
