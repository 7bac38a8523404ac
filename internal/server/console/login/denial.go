package login

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/signin"
)

// denial is a refused sign-in. say and cause are logged, so they hold no token, no code and
// no claim about the user.
type denial struct {
	status  int
	say     string
	cause   error
	account string // only the page names it
}

// Error returns the page's text.
func (d *denial) Error() string {
	if d.account == "" {
		return d.say
	}
	return "You signed in as " + format.Inert(d.account) + ". " + d.say
}

// discoveryDenial tells a wrong issuer, which waiting does not fix, from a provider that is down.
func discoveryDenial(err error) *denial {
	if wrongIssuer(err) {
		return &denial{status: http.StatusBadGateway, say: "No identity provider matches the configured issuer. Ask your administrator to check --oidc-issuer and the server log, or sign in with an API key.",
			cause: fmt.Errorf("no provider matches --oidc-issuer: %w", err)}
	}
	return &denial{status: http.StatusBadGateway, say: "The identity provider is unreachable. Try again shortly, or sign in with an API key. See the server log for details.",
		cause: fmt.Errorf("the provider is unreachable: %w", err)}
}

// wrongIssuer reports whether discovery found an unknown host, or a response that is neither
// a temporary failure nor this issuer's document.
func wrongIssuer(err error) bool {
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return dns.IsNotFound
	}
	if _, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return true
	}
	// The library has no error types for a status or an invalid document.
	text := err.Error()
	code, _, _ := strings.Cut(text, " ")
	if status, err := strconv.Atoi(strings.TrimSuffix(code, ":")); err == nil {
		return status < 500 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests
	}
	return strings.HasPrefix(text, "oidc: failed to decode")
}

// unmatchedDenial explains why no rule admits a user. err is from MatchLoginRule, and may be nil.
func unmatchedDenial(claims map[string]any, who string, err error) *denial {
	var say string
	switch withheld, isWithheld := errors.AsType[*signin.WithheldClaimError](err); {
	case isWithheld:
		say = "The identity provider left out your " + withheld.Claim + " claim, as Entra ID does for a user in more than 200 groups. " +
			"Ask its administrator to send only the groups assigned to this application."
	case err != nil && signin.EmailVerification(claims) == nil:
		say = "The identity provider sent no email_verified claim (xms_edov for Entra ID) for your email address. Ask its administrator to add the claim."
	case err != nil:
		say = "The identity provider has not verified your email address. Verify it with the provider, then sign in again."
	default:
		say = "This account does not have access. Ask your administrator to add it to --oidc-rules, or use another account."
		err = errors.New("no rule matches")
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(claims)), func(name string) bool { return claims[name] == nil })
	return &denial{status: http.StatusForbidden, say: say, account: who,
		cause: fmt.Errorf("%w; claims received: %s", err, format.Inert(strings.Join(names, ", ")))}
}
