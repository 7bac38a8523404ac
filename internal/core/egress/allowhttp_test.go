package egress

import (
	"net/netip"
	"testing"
)

func TestAllowHTTPKeepsTheAddressGuard(t *testing.T) {
	names := resolving("hooks.example.com", pub4)
	names.set("inside.example.com", "10.2.0.1")
	names.set("mixed.example.com", pub4, "127.0.0.1")
	if v := newClient(t, Config{Resolver: names}).Check(t.Context(), "http://hooks.example.com/", true); v.Verdict != "block" {
		t.Errorf("by default: %+v", v)
	}
	for _, networks := range [][]netip.Prefix{nil, {netip.MustParsePrefix("10.1.0.0/16")}} {
		c := newClient(t, Config{AllowHTTP: true, AllowNetworks: networks, OwnHosts: []string{"own.example.com"}, Resolver: names})
		for raw, verdict := range map[string]string{
			"http://hooks.example.com/in":    "allow",
			"http://hooks.example.com:8080/": "allow",
			"https://hooks.example.com/":     "allow",
			"https://hooks.example.com:80/":  "block",
			"http://hooks.example.com:25/":   "block",
			"http://hooks.example.com:6379/": "block",
			"http://inside.example.com/":     "block",
			"http://mixed.example.com/":      "block",
			"http://own.example.com/":        "block",
			"http://127.0.0.1/":              "block",
			"http://" + pub4 + "/":           "block",
			"ftp://hooks.example.com/":       "block",
		} {
			if v := c.Check(t.Context(), raw, true); v.Verdict != verdict {
				t.Errorf("with networks %v: %+v, want %s", networks, v, verdict)
			}
		}
	}
}
