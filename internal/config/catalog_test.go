package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestCatalogSettings(t *testing.T) {
	for environment, want := range map[string]string{
		"SUREHOOK_SOURCE_ADDRESSES=192.0.2.7,2001:db8::/48":                     "false [192.0.2.7/32 2001:db8::/48]",
		"SUREHOOK_SOURCE_ADDRESSES=hooks.example.com":                           `"hooks.example.com" is neither a network`,
		"SUREHOOK_SOURCE_ADDRESSES=192.0.2.7/24":                                "write the network 192.0.2.0/24 or the address 192.0.2.7",
		"SUREHOOK_SOURCE_ADDRESSES=" + strings.Repeat("192.0.2.7,", 101):        "at most 100 entries",
		"SUREHOOK_PUBLIC_URL=https://a.test/catalog":                            "false []",
		"SUREHOOK_PUBLIC_URL=https://a.test/catalogs SUREHOOK_PUBLIC_CATALOG=1": "true []",
		"SUREHOOK_PUBLIC_URL=https://a.test/catalog SUREHOOK_PUBLIC_CATALOG=1":  "must not start with /catalog",
	} {
		c, err := Load(Source{Environ: strings.Fields(environment)})
		got := fmt.Sprint(c.PublicCatalog, c.SourceAddresses)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", environment, got, want)
		}
	}
}
