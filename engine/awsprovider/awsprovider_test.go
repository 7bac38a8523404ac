package awsprovider_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/awsprovider"
	_ "github.com/surehook/surehook/internal/testkit" // hides the machine's AWS credentials
)

const serverARN = "arn:aws-cn:sts::111122223333:assumed-role/server/node-1"

// countingTransport stands for the engine's guarded transport.
type countingTransport struct{ requests int }

func (c *countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	c.requests++
	return http.DefaultTransport.RoundTrip(r)
}

func newProvider(t *testing.T, sts http.HandlerFunc) *awsprovider.Provider {
	s := httptest.NewServer(sts)
	t.Cleanup(s.Close)
	return awsprovider.FromConfig(aws.Config{Region: "us-east-1", BaseEndpoint: &s.URL, Credentials: credentials.NewStaticCredentialsProvider("test", "test", "")})
}

func newRole(transport http.RoundTripper) surehook.AWSRole {
	return surehook.AWSRole{ARN: "arn:aws:iam::123456789012:role/orders", SessionName: "surehook-test", Region: "eu-west-1", Transport: transport}
}

func TestAssumeRoleIsNotCached(t *testing.T) {
	want := surehook.AWSCredentials{AccessKeyID: "id", SecretAccessKey: "secret", SessionToken: "token", Expires: time.Now().Add(time.Hour).Truncate(time.Second).UTC()}
	p := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>id</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
			<SessionToken>token</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`, want.Expires.Format(time.RFC3339))
	})
	transport := new(countingTransport)
	for range 2 {
		got, err := p.AssumeRole(t.Context(), newRole(transport))
		if err != nil {
			t.Fatal(err)
		}
		if got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if transport.requests != 2 {
		t.Errorf("%d requests used the transport, want 2", transport.requests)
	}
}

func TestAssumeRoleErrors(t *testing.T) {
	stsError := func(code string) string {
		return "<ErrorResponse><Error><Code>" + code + "</Code><Message>User: " + serverARN + "</Message></Error></ErrorResponse>"
	}
	for name, c := range map[string]struct {
		status   int
		body     string
		sentinel error
		text     string
	}{
		"denied":              {http.StatusForbidden, stsError("AccessDenied"), surehook.ErrRoleDenied, "AccessDenied"},
		"unknown server key":  {http.StatusForbidden, stsError("InvalidClientTokenId"), surehook.ErrNoAWSIdentity, "InvalidClientTokenId"},
		"disabled region":     {http.StatusForbidden, stsError("RegionDisabledException"), nil, "RegionDisabledException"},
		"throttled":           {http.StatusBadRequest, stsError("Throttling"), nil, "Throttling"},
		"a proxy's refusal":   {http.StatusForbidden, "<html>Forbidden</html>", nil, "STS"},
		"a page":              {http.StatusOK, "<html>Welcome</html>", nil, "no valid response"},
		"an empty response":   {http.StatusOK, "", nil, "no valid response"},
		"missing credentials": {http.StatusOK, "<AssumeRoleResponse><AssumeRoleResult><Credentials/></AssumeRoleResult></AssumeRoleResponse>", nil, "no valid response"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(c.status)
				fmt.Fprint(w, c.body)
			})
			transport := new(countingTransport)
			_, err := p.AssumeRole(t.Context(), newRole(transport))
			if err == nil {
				t.Fatal("no error")
			}
			for _, sentinel := range []error{surehook.ErrRoleDenied, surehook.ErrNoAWSIdentity} {
				if errors.Is(err, sentinel) != errors.Is(c.sentinel, sentinel) {
					t.Errorf("got %q, want an error that wraps %v", err, c.sentinel)
				}
			}
			if !strings.Contains(err.Error(), c.text) || strings.Contains(err.Error(), serverARN) {
				t.Errorf("got %q, want %q without the server's ARN", err, c.text)
			}
			var d interface{ Reason() string }
			if name == "denied" && (!errors.As(err, &d) || !strings.Contains(d.Reason(), serverARN)) {
				t.Errorf("got %#v, want STS's message for the log", err)
			}
			if transport.requests != 1 {
				t.Errorf("%d requests, want 1", transport.requests)
			}
		})
	}
}

func TestPrincipalIsTheAccount(t *testing.T) {
	p := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<GetCallerIdentityResponse><GetCallerIdentityResult><Arn>"+serverARN+"</Arn></GetCallerIdentityResult></GetCallerIdentityResponse>")
	})
	got, err := p.Principal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if want := "arn:aws-cn:iam::111122223333:root"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestNoIdentity(t *testing.T) {
	for _, p := range []*awsprovider.Provider{awsprovider.New(), awsprovider.FromConfig(aws.Config{})} {
		if _, err := p.Credentials(t.Context()); !errors.Is(err, surehook.ErrNoAWSIdentity) {
			t.Errorf("got %v", err)
		}
	}
}

func TestRolesAreAssumedInTheServersRegion(t *testing.T) {
	for _, c := range []struct{ own, partition, destination, want string }{
		{"eu-west-1", "aws", "eu-central-2", "eu-west-1"},
		{"", "aws", "eu-central-2", "us-east-1"},
		{"aws-global", "aws", "ap-east-1", "us-east-1"},
		{"cn-north-1", "aws-cn", "cn-northwest-1", "cn-north-1"},
		{"", "aws-us-gov", "us-gov-west-1", "us-gov-west-1"},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if signature := r.Header.Get("Authorization"); !strings.Contains(signature, "/"+c.want+"/sts/") {
				t.Errorf("%+v: %s", c, signature)
			}
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>")
		}))
		t.Cleanup(s.Close)
		p := awsprovider.FromConfig(aws.Config{Region: c.own, BaseEndpoint: &s.URL, Credentials: credentials.NewStaticCredentialsProvider("test", "test", "")})
		role := newRole(http.DefaultTransport)
		role.ARN = "arn:" + c.partition + ":iam::123456789012:role/orders"
		role.Region = c.destination
		if _, err := p.AssumeRole(t.Context(), role); !errors.Is(err, surehook.ErrRoleDenied) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
