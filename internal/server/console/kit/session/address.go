package session

import (
	"net"
	"net/url"
	"strings"
)

// APIURL returns the value of SUREHOOK_URL for the machine that the browser runs on.
func (v *Visit) APIURL() string {
	api := url.URL{Scheme: "http", Host: v.R.Host}
	if v.R.TLS != nil {
		api.Scheme = "https"
	}
	switch separate := v.Settings.API; {
	case separate != nil && separate.IP.IsUnspecified():
		_, port, _ := net.SplitHostPort(separate.String()) // a TCP address has a port
		api.Host = net.JoinHostPort(api.Hostname(), port)
	case separate != nil:
		api.Host = separate.String()
	case v.Settings.Public != nil:
		return strings.TrimSuffix(v.Settings.Public.String(), "/")
	}
	return api.String()
}
