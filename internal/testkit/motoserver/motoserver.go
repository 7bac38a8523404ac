// Package motoserver runs moto, an implementation of AWS services for tests, on loopback.
package motoserver

import (
	"net"
	"net/http"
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
type Server struct{ Addr string }

// Start runs moto until the test ends.
func Start(t *testing.T) *Server {
	t.Helper()
	files := filepath.Join(testkit.Root(t), "internal/testkit/motoserver/testdata")
	python := testkit.Venv(t, "moto", filepath.Join(files, "requirements.txt"))
	s := &Server{Addr: testkit.FreeAddr(t)}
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

// Config returns the configuration of a client with dummy keys.
func (s *Server) Config() aws.Config {
	return aws.Config{Region: Region, BaseEndpoint: aws.String("http://" + s.Addr), Credentials: credentials.NewStaticCredentialsProvider("test", "test", "")}
}

// Env returns the variables that point an AWS SDK to an address, and away from real accounts.
func Env(addr string) []string {
	return []string{"AWS_ENDPOINT_URL=http://" + addr, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_EC2_METADATA_DISABLED=true"}
}
