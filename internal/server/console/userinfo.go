package console

import (
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// verificationClaims say whether the email claim is verified, in order of
// precedence. Microsoft Entra ID sends only the second.
var verificationClaims = []string{"email_verified", "xms_edov"}

// verification returns the email's verification flag, or nil if there is none.
func verification(claims map[string]any) any {
	for _, name := range verificationClaims {
		if flag := claims[name]; flag != nil {
			return flag
		}
	}
	return nil
}

// needsUserInfo reports whether the ID token lacks a claim that decides which rule applies.
func needsUserInfo(rules []Rule, claims map[string]any) bool {
	for i, rule := range rules {
		if matches, _ := rules[i].match(claims); matches {
			return false
		}
		if len(values(claims, rule.Claim)) == 0 || rule.Claim == "email" && verification(claims) == nil {
			return true
		}
	}
	return false
}

// withUserInfo adds missing claims from the provider's UserInfo endpoint, which is
// where the authorization code flow returns the claims requested by scope.
func (p *provider) withUserInfo(ctx context.Context, found *oidc.Provider, token *oauth2.Token, claims map[string]any) (map[string]any, error) {
	if found.UserInfoEndpoint() == "" || !needsUserInfo(p.Rules, claims) {
		return claims, nil
	}
	var extra map[string]any
	info, err := found.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err == nil {
		err = info.Claims(&extra)
	}
	if err != nil {
		if rule, _ := choose(p.Rules, claims); rule != nil {
			return claims, nil // the ID token alone admits this user
		}
		cause, _, _ := strings.Cut(err.Error(), ": ") // the response body follows, and may repeat the token
		return nil, errors.New("the UserInfo request failed: " + cause)
	}
	if info.Subject == "" || claims["sub"] != info.Subject {
		return nil, errors.New("UserInfo describes another user: its sub differs from the ID token's")
	}
	return mergeClaims(claims, extra), nil
}

// mergeClaims prefers the ID token's claims. A verification flag is kept only
// together with the address that it came with.
func mergeClaims(token, userInfo map[string]any) map[string]any {
	tokenEmail, _ := token["email"].(string)
	infoEmail, _ := userInfo["email"].(string)
	source := token
	if tokenEmail == "" || verification(token) == nil && strings.EqualFold(tokenEmail, infoEmail) {
		source = userInfo
	}
	merged := maps.Clone(userInfo)
	for name, value := range token {
		if value != nil {
			merged[name] = value
		}
	}
	for _, name := range append([]string{"email"}, verificationClaims...) {
		merged[name] = source[name]
	}
	return merged
}
