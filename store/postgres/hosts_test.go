package postgres

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// The server is the second address of the second host name.
func TestConnectionsTryTheLastPrimaryFirst(t *testing.T) {
	cfg, err := pgx.ParseConfig(pgserver.Database(t))
	must(t, err)
	actual := net.JoinHostPort(cfg.Host, fmt.Sprint(cfg.Port))
	base, err := pgx.ParseConfig(fmt.Sprintf("host=a,b port=5432 sslmode=disable user='%s' password='%s' dbname='%s'", cfg.User, cfg.Password, cfg.Database))
	must(t, err)
	base.LookupFunc = func(_ context.Context, host string) ([]string, error) {
		return map[string][]string{"a": {"127.0.0.2"}, "b": {"127.0.0.3", "127.0.0.4"}}[host], nil
	}
	var dialed []string
	base.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		dialed = append(dialed, ipOf(address))
		if ipOf(address) != "127.0.0.4" {
			return nil, errCut
		}
		return new(net.Dialer).DialContext(ctx, network, actual)
	}
	var hosts hostList
	const all = "127.0.0.2 127.0.0.3 127.0.0.4"
	for _, step := range []struct{ readOnly, want string }{
		{"on", all},
		{"off", all}, // a read-only server is not remembered
		{"off", "127.0.0.4"},
	} {
		dialed = nil
		base.RuntimeParams["default_transaction_read_only"] = step.readOnly
		conn, err := pgx.ConnectConfig(t.Context(), hosts.configure(base, newSocketGroup()))
		must(t, err)
		must(t, conn.Close(t.Context()))
		if !slices.Equal(dialed, strings.Fields(step.want)) {
			t.Errorf("dialed %v, want %s", dialed, step.want)
		}
	}
}

// A name can list a standby before the primary, and the address need not ask for a primary.
func TestConnectionsFindThePrimaryAmongTheAddressesOfAName(t *testing.T) {
	readOnly := own(t)
	must(t, readOnly.SetSettings(t.Context(), map[string]string{"default_transaction_read_only": "on"}))
	base, err := pgx.ParseConfig(own(t).DSN("postgres"))
	must(t, err)
	primary := net.JoinHostPort(base.Host, fmt.Sprint(base.Port))
	base.Host = "db"
	base.LookupFunc = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.2", "127.0.0.3", "127.0.0.4"}, nil
	}
	base.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if ipOf(address) == "127.0.0.4" {
			return new(net.Dialer).DialContext(ctx, network, primary)
		}
		return new(net.Dialer).DialContext(ctx, network, fmt.Sprint("127.0.0.1:", readOnly.Port()))
	}
	var hosts hostList
	first, err := hosts.connect(t.Context(), base, newSocketGroup())
	must(t, err)
	must(t, first.Close(t.Context()))
	must(t, withConnection(t.Context(), hosts.configure(base, newSocketGroup()), func(conn *pgx.Conn) error {
		_, err := conn.Exec(t.Context(), `CREATE TABLE written ()`)
		return err
	}))
}
