package operator

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/relay"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/text/parse"
)

const healthTimeout = 3 * time.Second

// HealthcheckCmd returns the healthcheck command.
func HealthcheckCmd(c *kit.CLI) *cobra.Command {
	command := &cobra.Command{
		Use:   "healthcheck [URL]",
		Short: "Exit 0 if the server is ready, and 1 if it is not",
		Long: `Request /readyz, and exit 0 if the response is 200 within 3 seconds. Otherwise exit 1.
No API key or proxy is used, and redirects are not followed.

Without a URL, the address comes from the same environment and file as for serve;
a wildcard address means loopback. With tls-cert set, the request uses HTTPS and
does not verify the certificate, which rarely names the listen address. If nothing
listens there, the relay that uses the data directory is asked instead.

A URL without a path gets /readyz appended. Its certificate is verified.`,
		Example: "  surehook healthcheck\n  surehook healthcheck http://127.0.0.1:9000/healthz",
		Args:    kit.UpTo(1),
	}
	load := serverFlags(c, command, "listen", "tls-cert", "tls-key", "data")
	command.RunE = func(cc *cobra.Command, args []string) error {
		if err := checkHealth(cc.Context(), args, load); err != nil {
			return err // not a usage error: Docker reserves exit code 2
		}
		if c.JSON {
			return c.Out.Value(map[string]string{"status": "ready"})
		}
		c.Out.Line("ready")
		return nil
	}
	return command
}

func checkHealth(ctx context.Context, args []string, load func() (config.Config, error)) error {
	if len(args) == 0 {
		cfg, err := load()
		if err != nil {
			return err
		}
		return checkOwnHealth(ctx, cfg)
	}
	u, err := url.Parse(parse.Trim(args[0]))
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("the URL must look like http://host:port or https://host:port/path")
	}
	if u.Path == "" || u.Path == "/" {
		u.Path = "/readyz"
	}
	return notReady(u, probeHealth(ctx, u, false))
}

// checkOwnHealth asks the server, or the relay of its data directory if no server listens.
func checkOwnHealth(ctx context.Context, cfg config.Config) error {
	err := checkListener(ctx, cfg)
	if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != "dial" {
		return err
	}
	if address, readErr := os.ReadFile(filepath.Join(cfg.Data, relay.AddressFile)); readErr == nil {
		return checkListener(ctx, config.Config{Listen: string(address)})
	}
	return err
}

func checkListener(ctx context.Context, cfg config.Config) error {
	u, err := ownHealthURL(cfg)
	if err != nil {
		return err
	}
	return notReady(u, probeHealth(ctx, u, true))
}

func notReady(target *url.URL, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s://%s is not ready: %w", target.Scheme, target.Host, err)
}

// localAddress returns the address at which this machine reaches a listener.
func localAddress(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return listen
	}
	// Go's listener on [::] also accepts IPv4, and containers often have no ::1.
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

func ownHealthURL(cfg config.Config) (*url.URL, error) {
	_, port, err := net.SplitHostPort(cfg.Listen)
	if err != nil {
		return nil, err
	}
	if port == "0" {
		return nil, errors.New("the listen address has no fixed port; give the server's URL")
	}
	u := &url.URL{Scheme: "http", Host: localAddress(cfg.Listen), Path: "/readyz"}
	if cfg.TLSCert != "" {
		u.Scheme = "https"
	}
	return u, nil
}

func probeHealth(ctx context.Context, target *url.URL, ownListener bool) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return err
	}
	client := http.Client{
		Timeout:       healthTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{InsecureSkipVerify: ownListener}}, //nolint:gosec // a local probe that sends no secret
	}
	res, err := client.Do(req)
	if err != nil {
		return errors.Unwrap(err) // always a *url.Error, whose URL may hold a secret
	}
	defer res.Body.Close()
	if res.StatusCode >= 300 && res.StatusCode < 500 {
		return fmt.Errorf("HTTP status %d; check whether the server uses HTTPS, and that the path ends in /readyz", res.StatusCode)
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("HTTP status %d", res.StatusCode)
	}
	return nil
}
