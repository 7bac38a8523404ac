package motoserver

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sigv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// NewName returns an unused name that is valid for every kind of resource.
func NewName() string { return "test-" + strings.ToLower(rand.Text()) }

// send makes a request that must succeed, and signs it unless service is empty. Plain
// requests keep the SDK's large IAM, S3 and EventBridge clients out of the module.
func (s *Server) send(t *testing.T, service, method, escapedPath string, header http.Header, body string) (http.Header, []byte) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.URL()+escapedPath, strings.NewReader(body))
	check(t, err)
	req.Header = header
	if service != "" {
		sum := sha256.Sum256([]byte(body))
		hash := hex.EncodeToString(sum[:])
		req.Header.Set("X-Amz-Content-Sha256", hash)
		signer := sigv4.NewSigner(func(o *sigv4.SignerOptions) { o.DisableURIPathEscaping = true })
		keys := aws.Credentials{AccessKeyID: s.admin.ID, SecretAccessKey: s.admin.Secret}
		check(t, signer.SignHTTP(t.Context(), keys, req, hash, service, Region, time.Now()))
	}
	res, err := http.DefaultClient.Do(req)
	check(t, err)
	defer func() { _ = res.Body.Close() }()
	out, err := io.ReadAll(res.Body)
	check(t, err)
	if res.StatusCode != http.StatusOK {
		t.Fatalf("moto responded to %s %s of %s with %d: %s", method, escapedPath, service, res.StatusCode, out)
	}
	return res.Header, out
}

func (s *Server) callEventBridge(t *testing.T, action string, input map[string]any) {
	t.Helper()
	body, err := json.Marshal(input)
	check(t, err)
	header := http.Header{"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {"AWSEvents." + action}}
	s.send(t, "events", http.MethodPost, "/", header, string(body))
}
