package pgdsn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// unsupported lists libpq features that pgx lacks, with the values that do not need them.
var unsupported = map[string][]string{
	"gssencmode": {"disable", "prefer"}, "gssdelegation": {"0"}, "sslcompression": {"0", "1"}, "load_balance_hosts": {"disable"},
	"ssl_min_protocol_version": {"TLSv1", "TLSv1.1", "TLSv1.2"}, "ssl_max_protocol_version": {"TLSv1.3"},
	"requiressl": {"0"}, "requirepeer": nil, "sslcrl": nil, "sslcrldir": nil,
}

// applyClientKeywords handles the libpq keywords that pgx would pass on to the server,
// which refuses them as unknown parameters.
func applyClientKeywords(c *pgconn.Config) error {
	for name, harmless := range unsupported {
		if value := take(c, name); value != "" && !slices.Contains(harmless, value) {
			return fmt.Errorf("sets %s, which is not supported", name)
		}
	}
	if name := take(c, "fallback_application_name"); name != "" {
		c.RuntimeParams["application_name"] = cmp.Or(c.RuntimeParams["application_name"], name)
	}
	return cmp.Or(applyHostAddr(c), applyKeepalives(c))
}

func take(c *pgconn.Config, name string) string {
	value := c.RuntimeParams[name]
	delete(c.RuntimeParams, name)
	return value
}

// applyHostAddr connects to hostaddr, and leaves host as the name that TLS verifies.
func applyHostAddr(c *pgconn.Config) error {
	addr := take(c, "hostaddr")
	if addr == "" {
		return nil
	}
	if _, err := netip.ParseAddr(addr); err != nil || strings.HasPrefix(c.Host, "/") {
		return errors.New("can use hostaddr only as one IP address next to a host name: put the addresses in host instead")
	}
	c.LookupFunc = func(context.Context, string) ([]string, error) { return []string{addr}, nil }
	return nil
}

func applyKeepalives(c *pgconn.Config) error {
	given := map[string]int{}
	for _, name := range []string{"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count"} {
		if value := take(c, name); value != "" {
			n, err := strconv.ParseUint(value, 10, 15)
			if err != nil {
				return fmt.Errorf("must set %s to a number from 0 to 32767", name)
			}
			given[name] = int(n)
		}
	}
	if len(given) == 0 {
		return nil
	}
	dialer := &net.Dialer{Timeout: c.ConnectTimeout, KeepAlive: -1}
	if on, ok := given["keepalives"]; !ok || on != 0 {
		dialer.KeepAliveConfig = net.KeepAliveConfig{Enable: true, Count: given["keepalives_count"],
			Idle: time.Duration(given["keepalives_idle"]) * time.Second, Interval: time.Duration(given["keepalives_interval"]) * time.Second}
	}
	c.DialFunc = dialer.DialContext
	return nil
}
