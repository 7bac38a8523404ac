// Package motoserver runs moto, an implementation of AWS services for tests, on loopback.
package motoserver

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/surehook/surehook/internal/testkit"
)

// The account and the region of everything that tests create.
const (
	Account = "123456789012"
	Region  = "us-east-1"
)

// Server is a running moto.
type Server struct {
	Addr  string
	admin Keys // signs this package's own requests
}

// Keys are an access key.
type Keys struct {
	ID     string `xml:"CreateAccessKeyResult>AccessKey>AccessKeyId"`
	Secret string `xml:"CreateAccessKeyResult>AccessKey>SecretAccessKey"`
}

// dummyKeys work until a server checks signatures.
var dummyKeys = Keys{ID: "test", Secret: "test"}

// Start runs moto until the test ends. It accepts any credentials.
func Start(t *testing.T) *Server {
	t.Helper()
	files := filepath.Join(testkit.Root(t), "internal/testkit/motoserver/testdata")
	python := testkit.Venv(t, "moto", filepath.Join(files, "requirements.txt"))
	s := &Server{Addr: testkit.FreeAddr(t), admin: dummyKeys}
	host, port, _ := net.SplitHostPort(s.Addr)
	cmd := exec.CommandContext(t.Context(), python, filepath.Join(files, "serve.py"), "-H", host, "-p", port) //nolint:gosec // a free port
	cmd.Env = Env(s.Addr)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context kills it
	testkit.WaitFor(t, 3*time.Minute, "moto to start", func() bool {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.Addr+"/moto-api/data.json", nil)
		if err != nil {
			return false
		}
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			return false
		}
		return res.Body.Close() == nil
	})
	return s
}

// StartWithAuth is like Start, but moto checks the signature and the IAM policy of every request.
func StartWithAuth(t *testing.T) *Server {
	t.Helper()
	s := Start(t)
	s.admin = s.NewUser(t, Allow("*"))
	const unauthenticatedRequests = "0"
	s.send(t, "", http.MethodPost, "/moto-api/reset-auth", http.Header{"Content-Type": {"text/plain"}}, unauthenticatedRequests)
	return s
}

// URL returns the endpoint of all services.
func (s *Server) URL() string { return "http://" + s.Addr }

// Proxy returns a handler that forwards requests to moto. It keeps their Host header, which is signed.
func (s *Server) Proxy() *httputil.ReverseProxy {
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = s.Addr
		},
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // tests kill its clients
	}
}

// Config returns the configuration of a client that may do everything.
func (s *Server) Config() aws.Config {
	return aws.Config{Region: Region, BaseEndpoint: aws.String(s.URL()), Credentials: credentials.NewStaticCredentialsProvider(s.admin.ID, s.admin.Secret, "")}
}

// Env returns the variables that point an AWS SDK to an address, and away from real accounts.
func Env(addr string) []string { return dummyKeys.Env(addr) }

// Env is like the function Env, with these keys.
func (k Keys) Env(addr string) []string {
	return []string{"AWS_ENDPOINT_URL=http://" + addr, "AWS_ACCESS_KEY_ID=" + k.ID, "AWS_SECRET_ACCESS_KEY=" + k.Secret, "AWS_EC2_METADATA_DISABLED=true"}
}
