package config

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// maxSourceAddresses keeps the list short enough for every event type's page.
const maxSourceAddresses = 100

var catalogOptions = []Option{
	{Name: "public-catalog", Default: "false", Flag: true, Help: "publish the documentation of event types at /catalog/, without a login",
		set: func(c *Config, v string) (err error) {
			c.PublicCatalog, err = parse.Bool(v)
			return err
		}},
	{Name: "source-addresses", Value: "network,...", Help: "up to 100 addresses or networks that receivers see deliveries come from; they are only listed in the catalog and the portal",
		set: func(c *Config, v string) (err error) {
			c.SourceAddresses, err = sourceAddresses(v)
			return err
		}},
}

func sourceAddresses(v string) ([]netip.Prefix, error) {
	networks, err := prefixes(v)
	if err != nil {
		return nil, err
	}
	if len(networks) > maxSourceAddresses {
		return nil, fmt.Errorf("must have at most %d entries", maxSourceAddresses)
	}
	for _, network := range networks {
		if network != network.Masked() { // customers copy the list into firewalls, which may refuse such an entry
			return nil, fmt.Errorf("%q is ambiguous; write the network %s or the address %s", network, network.Masked(), network.Addr())
		}
	}
	return networks, nil
}

// catalogProblems is not part of publicURL, because the path is free without the catalog.
func (c *Config) catalogProblems() Problems {
	if c.PublicCatalog && strings.HasPrefix(c.PathPrefix()+"/", "/catalog/") {
		return Problems{{Option: "public-catalog", From: "public-catalog and public-url", Message: "the URL's path must not start with /catalog, which is the catalog's own route"}}
	}
	return nil
}
