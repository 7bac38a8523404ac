package kit

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
)

// Explain adds an exit code and a hint to an error from the API.
func (c *CLI) Explain(err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*ExitError](err); ok {
		return err
	}
	if wrong := c.wrongServerPath(err); wrong != nil {
		return wrong
	}
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		if errors.Is(err, context.Canceled) {
			return Fail(ExitFailed, "", "interrupted")
		}
		if _, ok := errors.AsType[*client.ReachError](err); ok || errors.Is(err, context.DeadlineExceeded) {
			return Fail(ExitUnavailable, connectionHint(err), "%w", err)
		}
		if _, ok := errors.AsType[*client.AnswerError](err); ok {
			return Fail(ExitFailed, "the request may have succeeded, so check before retrying; also compare surehook version with the server's /version", "%w", err)
		}
		return err
	}
	detail := p.Error()
	for _, f := range p.Errors {
		if !strings.Contains(detail, f.Message) {
			detail += "\n  " + f.Path + ": " + f.Message
		}
	}
	code, hint := ExitFailed, ""
	switch {
	case strings.HasPrefix(p.Code, "provider_"):
		hint = "run surehook sentinel providers NAME for the provider's status and setup steps"
	case p.Status == 401:
		code, hint = ExitRefused, "set SUREHOOK_KEY to a valid API key for this server"
	case p.Status == 403:
		code, hint = ExitRefused, keyHint(p.Details)
	case p.Status == 404:
		code = ExitNotFound
	case p.Status == 400 && p.Code == "" && !strings.HasPrefix(strings.ToLower(c.Server()), "https:"):
		// The API always sends a code. TLS listeners reject plain HTTP without one.
		code, hint = ExitUsage, "the server appears to expect HTTPS; use https:// in SUREHOOK_URL or --server"
	case p.Status == 400:
		code, hint = ExitUsage, NothingChanged
	case p.Code == string(surehook.TenantQuota):
		code, hint = ExitUnavailable, quotaHint
	case p.Status == 429 || p.Status == 503 || p.Status == 502 || p.Status == 504:
		code, hint = ExitUnavailable, "try again in a moment"
	case p.Status >= 500 && p.RequestID != "":
		hint = "for details, search the server log for request ID " + p.RequestID
	}
	return Fail(code, hint, "%s", detail)
}

const quotaHint = "raise the tenant's quota with surehook tenants put, or wait until it resets"

// connectionHint suggests a fix for a request that got no response.
func connectionHint(err error) string {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "set SUREHOOK_URL or --server to a host name that the server's certificate covers"
	}
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok && e.Reason == x509.Expired {
		return "renew the server's certificate, or check this machine's clock"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "to trust a private CA, set SSL_CERT_FILE to its PEM certificate (on macOS and Windows, add it to the system trust store)"
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return "the server uses plain HTTP; use http:// in SUREHOOK_URL or --server"
	}
	return "check that the server is running and that SUREHOOK_URL or --server is correct"
}

// unknownPath matches the 404 for a path that is not a route, from current and older servers.
var unknownPath = regexp.MustCompile(`unknown path|route`)

// pagePath matches a path that was copied from the console or the API reference.
var pagePath = regexp.MustCompile(`/(console|portal|docs|v1)(/.*)?$`)

// wrongServerPath explains a response that is due to such a path in the server's URL.
// The path is not simply removed, because a proxy may serve the API under it.
func (c *CLI) wrongServerPath(err error) error {
	_, notAPI := errors.AsType[*client.AnswerError](err)
	if p, ok := errors.AsType[*client.Problem](err); ok {
		notAPI = p.Status < 500 && (p.Code == "" || p.Status == 404 && unknownPath.MatchString(p.Detail))
	}
	if u, bad := url.Parse(c.Server()); bad == nil && notAPI {
		if m := pagePath.FindStringSubmatch(u.Path); m != nil {
			base := u.Scheme + "://" + u.Host + strings.TrimSuffix(u.Path, m[0])
			return Fail(ExitUsage, "set SUREHOOK_URL or --server to "+base, "the server's URL must not include /%s", m[1])
		}
	}
	return nil
}

// keyHint says which kind of key would have been let in.
func keyHint(d client.Details) string {
	const from = "; an admin can create one with "
	switch {
	case d.Scope == "platform":
		return "a platform key can do this" + from + "surehook keys create --platform"
	case d.Required != "":
		return "this requires a key with the " + d.Required + " permission" + from + "surehook keys create --permission " + d.Required + " and --tenant or --platform"
	}
	return "use another API key; surehook keys list shows each key's permissions"
}
