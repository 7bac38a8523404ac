package config

import (
	"errors"
	"net/url"
)

// proxyURL parses the egress proxy. Errors omit the value, which may contain a password.
func proxyURL(v string) (*url.URL, error) {
	u, err := url.Parse(v)
	switch {
	case err == nil && u.Scheme == "socks5h":
		return nil, errors.New("must use socks5:// instead of socks5h://: Surehook resolves host names itself to check their addresses")
	case err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" && u.Scheme != "socks5":
		return nil, errors.New("must be an http://, https:// or socks5:// URL; percent-encode special characters in a password")
	}
	return u, nil
}

func (c *Config) proxyProblems() Problems {
	switch {
	case (c.EgressProxyCert == "") != (c.EgressProxyKey == ""):
		return Problems{{Option: "egress-proxy-cert", From: "--egress-proxy-cert and --egress-proxy-key", Message: "must be set together"}}
	case c.EgressProxyCert != "" && (c.EgressProxy == nil || c.EgressProxy.Scheme != "https"):
		return Problems{{Option: "egress-proxy-cert", From: "--egress-proxy-cert", Message: "requires an https:// URL in --egress-proxy"}}
	}
	return nil
}
