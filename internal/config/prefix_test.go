package config

import "testing"

func TestPublicURLMayHaveAPath(t *testing.T) {
	for path, want := range map[string]string{"": "", "/": "", "/hooks/": "/hooks", "/eu/v1.2": "/eu/v1.2"} {
		u, err := publicURL("https://example.com" + path)
		if got := (Config{PublicURL: u}).PathPrefix(); err != nil || got != want {
			t.Errorf("%q: %q, %v", path, got, err)
		}
	}
	for _, path := range []string{"/console", "/v1/hooks", "//hooks", "/a/../b", "/{id}", "/a%2Fb", "/a;b", "/a?b"} {
		if _, err := publicURL("https://example.com" + path); err == nil {
			t.Errorf("%q is accepted", path)
		}
	}
}
