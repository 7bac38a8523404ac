package app

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

const tlsPollInterval = 2 * time.Second

// watchTLS calls load now, and again whenever the content of the files changes. It
// polls, because mounted secrets are replaced through symbolic links, and also checks
// on SIGHUP. Only the first error is returned; later ones are logged.
func (a *App) watchTLS(load func() error, files ...string) error {
	if files[0] == "" {
		return nil
	}
	loaded := fingerprint(files)
	if err := load(); err != nil {
		return err
	}
	hangup, stop := a.hangups(), make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-hangup:
			case <-time.After(tlsPollInterval):
			}
			current := fingerprint(files)
			if current == loaded {
				continue
			}
			loaded = current
			if err := load(); err != nil {
				a.log.Error("cannot load the replaced TLS files; the previous ones stay in use", "error", err)
			} else {
				a.log.Info("reloaded TLS files", "file", files[0])
			}
		}
	})
	a.stack.push("the TLS file watcher", func(context.Context) error {
		close(stop)
		watcher.Wait()
		return nil
	})
	return nil
}

// fingerprint skips pipes, such as a shell's process substitution, which can be read only once.
func fingerprint(files []string) [sha256.Size]byte {
	var all []byte
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
			content, _ := usertext.ReadFile(file, maxPEMFile) // loading reports the error
			all = append(append(all, content...), 0)
		}
	}
	return sha256.Sum256(all)
}

// startServerTLS loads the certificate of the API and console, if there is one.
func (a *App) startServerTLS(cfg config.Config) error {
	if cfg.TLSCert == "" {
		return nil
	}
	current, err := a.watchKeyPair("tls-cert", cfg.TLSCert, cfg.TLSKey)
	a.tls = &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current.Load(), nil }}
	return err
}

// watchKeyPair returns a certificate that follows its files. setting names it in errors.
func (a *App) watchKeyPair(setting, certFile, keyFile string) (*atomic.Pointer[tls.Certificate], error) {
	var current atomic.Pointer[tls.Certificate]
	return &current, a.watchTLS(func() error {
		cert, err := a.loadKeyPair(certFile, keyFile, current.Load() != nil)
		if err != nil {
			return fmt.Errorf("%s: %w", setting, err)
		}
		current.Store(&cert)
		return nil
	}, certFile, keyFile)
}

// secure adds TLS to a listener if the server has a certificate.
func (a *App) secure(l net.Listener) net.Listener {
	if a.tls == nil {
		return l
	}
	return tls.NewListener(l, a.tls)
}

// outboundTLS holds the current CA pool, and the client certificate of deliveries.
type outboundTLS struct {
	mu           sync.Mutex
	roots        *x509.CertPool
	certificates []tls.Certificate
	engine       *engine.Engine // nil until newEngine
}

func (d *outboundTLS) rootCAs() *x509.CertPool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.roots
}

// RoundTrip sends a request on a new connection that trusts the current CA pool. It
// is meant for infrequent requests, such as those of an OIDC sign-in.
func (d *outboundTLS) RoundTrip(r *http.Request) (*http.Response, error) {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig, t.DisableKeepAlives = &tls.Config{RootCAs: d.rootCAs(), MinVersion: tls.VersionTLS12}, true
	return t.RoundTrip(r)
}

func (d *outboundTLS) update(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
	if d.engine != nil {
		d.engine.SetTLS(d.roots, d.certificates)
	}
}

// newEngine creates an engine that follows the CA file and the client certificates.
// Each is reloaded separately, so that an unusable one does not block the others.
func (a *App) newEngine(cfg config.Config, options engine.Options, adjust func(*engine.Options)) (*engine.Engine, error) {
	d := &a.outbound
	loadRoots := func() error {
		roots, err := rootCAs(cfg)
		if err == nil {
			d.update(func() { d.roots = roots })
		}
		return err
	}
	loadCertificate := func() error {
		cert, err := a.loadKeyPair(cfg.ClientCert, cfg.ClientKey, d.certificates != nil)
		if err != nil {
			return fmt.Errorf("client-cert: %w", err)
		}
		d.update(func() { d.certificates = []tls.Certificate{cert} })
		return nil
	}
	err := cmp.Or(a.watchTLS(loadRoots, cfg.CAFile), a.watchTLS(loadCertificate, cfg.ClientCert, cfg.ClientKey))
	if err != nil {
		return nil, err
	}
	if cfg.EgressProxyCert != "" {
		current, err := a.watchKeyPair("egress-proxy-cert", cfg.EgressProxyCert, cfg.EgressProxyKey)
		if err != nil {
			return nil, err
		}
		options.EgressProxyCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return current.Load(), nil }
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	options.RootCAs, options.ClientCertificates = d.roots, d.certificates
	if adjust != nil {
		adjust(&options)
	}
	d.engine, err = engine.New(options)
	return d.engine, err
}

const maxPEMFile = 16 << 20

// loadKeyPair refuses an expired certificate as a replacement. At startup it only
// warns, so that deliveries which do not need the certificate continue.
func (a *App) loadKeyPair(certFile, keyFile string, replacement bool) (tls.Certificate, error) {
	cert, err := usertext.ReadFile(certFile, maxPEMFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := usertext.ReadFile(keyFile, maxPEMFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil || pair.Leaf == nil || time.Now().Before(pair.Leaf.NotAfter) {
		return pair, err
	}
	if replacement {
		return tls.Certificate{}, fmt.Errorf("%s expired at %s", certFile, pair.Leaf.NotAfter.Format(time.RFC3339))
	}
	a.log.Warn("the TLS certificate has expired; renew it", "file", certFile, "expired_at", pair.Leaf.NotAfter)
	return pair, nil
}

// rootCAs returns the certificate authorities to trust, or nil for only the system's.
func rootCAs(cfg config.Config) (*x509.CertPool, error) {
	if cfg.CAFile == "" {
		return nil, nil
	}
	pem, err := usertext.ReadFile(cfg.CAFile, maxPEMFile)
	if err != nil {
		return nil, fmt.Errorf("ca-file: %w", err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("ca-file: %s contains no PEM certificate", cfg.CAFile)
	}
	return roots, nil
}
