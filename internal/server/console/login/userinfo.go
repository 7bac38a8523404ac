package login

import (
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/surehook/surehook/internal/service/signin"
)

// withUserInfo adds missing claims from the provider's UserInfo endpoint, which is
// where the authorization code flow returns the claims requested by scope.
func (p *provider) withUserInfo(ctx context.Context, found *oidc.Provider, token *oauth2.Token, claims map[string]any) (map[string]any, error) {
	if found.UserInfoEndpoint() == "" || !signin.NeedsUserInfo(p.Rules, claims) {
		return claims, nil
	}
	var extra map[string]any
	info, err := found.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err == nil {
		err = info.Claims(&extra)
	}
	if err != nil {
		_, refusal := signin.MatchLoginRule(p.Rules, claims)
		if _, withheld := errors.AsType[*signin.WithheldClaimError](refusal); withheld || signin.AdmittedWithoutUserInfo(p.Rules, claims) {
			return claims, nil // the ID token alone decides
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
// together with the address that it came with, and a claim that either source withheld stays so.
func mergeClaims(token, userInfo map[string]any) map[string]any {
	tokenEmail, _ := token["email"].(string)
	infoEmail, _ := userInfo["email"].(string)
	source := token
	if tokenEmail == "" || signin.EmailVerification(token) == nil && strings.EqualFold(tokenEmail, infoEmail) {
		source = userInfo
	}
	merged := maps.Clone(userInfo)
	for name, value := range token {
		if value != nil {
			merged[name] = value
		}
	}
	if references, ok := userInfo["_claim_names"].(map[string]any); ok {
		fromToken, _ := token["_claim_names"].(map[string]any)
		maps.Copy(references, fromToken)
		merged["_claim_names"] = references
	}
	for _, name := range append([]string{"email"}, signin.EmailVerificationClaims...) {
		merged[name] = source[name]
	}
	return merged
}
