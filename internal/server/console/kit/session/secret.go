package session

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"time"

	"github.com/surehook/surehook/internal/service/access"
)

// A form that produces a secret redirects to the page that shows it, because a browser cannot
// return to the response to a POST. The secret travels in an encrypted cookie, which any node
// can open. The URL has only a receipt, which says that the page should look for that cookie.
// Each page has one cookie, so a newer secret replaces the previous one.
const (
	secretCookie = "surehook_secret"
	// ReceiptParam is the query parameter that makes a page show its secret.
	ReceiptParam = "receipt"

	// secretLifetime is how long the page shows the secret. The template "secret" and the manual state it.
	secretLifetime = 10 * time.Minute
	// maxSealedSecret keeps the cookie well within the limits of browsers and proxies.
	maxSealedSecret = 2000
)

// ErrSecretTooLarge means that the form's own response must show the secret.
var ErrSecretTooLarge = errors.New("the secret does not fit in a cookie")

// secretEnvelope is the content of the cookie.
type secretEnvelope struct {
	Until time.Time
	Value any
}

// RedirectWithSecret leads to a page of this site, whose handler gets the value from ReadSecret.
// The value must be encodable as JSON.
//
// A repeated form leads to the same URL but does not renew the cookie, because the service
// remembers a response for much longer than a page may show it.
func (v *Visit) RedirectWithSecret(path string, query url.Values, value any) error {
	receipt := cmp.Or(v.Once().IdempotencyKey, access.NewToken())[:12]
	if !v.Repeated {
		sealed, err := v.sealSecret(receipt, value)
		if err != nil {
			return err
		}
		v.writeCookieAt(v.W, v.LinkBase(v.R)+path, secretCookie, sealed, secretLifetime)
	}
	params := url.Values{ReceiptParam: {receipt}}
	maps.Copy(params, query)
	return v.Redirect(path + "?" + params.Encode())
}

func (v *Visit) sealSecret(receipt string, value any) (string, error) {
	plain, err := json.Marshal(secretEnvelope{Until: v.Now().Add(secretLifetime), Value: value})
	if err != nil {
		return "", fmt.Errorf("encoding a secret: %w", err)
	}
	sealed, err := v.Service.SignIn.SealForBrowser(v.secretName(receipt), plain)
	if len(sealed) > maxSealedSecret {
		return "", ErrSecretTooLarge
	}
	return sealed, err
}

// ReadSecret decodes the value of RedirectWithSecret into a pointer. It reports whether the URL
// asks for a secret that is gone: one that has expired, was replaced or is another session's.
func (v *Visit) ReadSecret(into any) (gone bool) {
	receipt := v.Query(ReceiptParam)
	if receipt == "" {
		return false
	}
	cookie, err := v.R.Cookie(secretCookie)
	if err != nil {
		return true
	}
	var value json.RawMessage
	envelope := secretEnvelope{Value: &value}
	if json.Unmarshal(v.Service.SignIn.OpenFromBrowser(v.secretName(receipt), cookie.Value), &envelope) != nil {
		return true
	}
	if v.Now().After(envelope.Until) {
		return true
	}
	return json.Unmarshal(value, into) != nil
}

// secretName binds a secret to its session. An embedded portal starts a new session whenever its
// host page loads, so there the secret passes to the sessions that inherit the form token.
func (v *Visit) secretName(receipt string) string {
	if v.Portal() {
		return fmt.Sprintf("portal-secret:%q %q %q %q", receipt, v.form, v.Session.Tenant, v.Session.Permissions)
	}
	return fmt.Sprintf("console-secret:%q %q", receipt, v.Session.ID)
}
