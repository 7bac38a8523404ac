package config

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var prefixSyntax = regexp.MustCompile(`^(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)*/*$`)

// ownPaths cannot start a prefix, because requests are accepted both with and without it.
var ownPaths = []string{"v1", "console", "portal", "sentinels", "providers", "docs", "openapi.json", "metrics", "healthz", "readyz", "version"}

// PathPrefix is the path of the public URL without a trailing slash, such as "/hooks".
func (c Config) PathPrefix() string {
	if c.PublicURL == nil {
		return ""
	}
	return strings.TrimRight(c.PublicURL.Path, "/")
}

func publicURL(v string) (*url.URL, error) {
	u, err := httpURL(v)
	if err != nil {
		return nil, err
	}
	switch first, _, _ := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/"); {
	case u.RawQuery != "" || u.Fragment != "" || u.User != nil:
		return nil, errors.New("must have only a scheme, a host and an optional path, such as https://example.com/hooks")
	case len(u.Path) > 200 || !prefixSyntax.MatchString(u.EscapedPath()):
		return nil, errors.New("must have a path of at most 200 letters, digits and the characters / - _ . ~, with no segment that is empty or starts with a dot")
	case slices.Contains(ownPaths, first):
		return nil, fmt.Errorf("must not have a path that starts with /%s, which is one of the server's own routes", first)
	}
	return u, nil
}
