// Command floor is "the limit" in the benchmarks' reports: a net/http program that signs each
// event and forwards it once, and stores nothing. It has just enough of Surehook's command line
// and REST API for the benchmarks, and no authentication.
package main

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/surehook/surehook/signing"
)

// requestTimeout is that of Surehook's standard profile.
const requestTimeout = 15 * time.Second

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 || args[0] != "serve" || args[1] != "--listen" {
		return errors.New("usage: floor serve --listen ADDRESS")
	}
	pem, err := os.ReadFile(os.Getenv("SUREHOOK_CA_FILE"))
	if err != nil {
		return fmt.Errorf("read SUREHOOK_CA_FILE: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	secret, err := signing.NewSecret(rand.Reader)
	if err != nil {
		return err
	}
	handler, err := newForwarder(secret, roots)
	if err != nil {
		return err
	}
	server := &http.Server{Addr: args[2], Handler: handler, ReadHeaderTimeout: requestTimeout}
	return server.ListenAndServe()
}
