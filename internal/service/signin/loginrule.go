package signin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/access"
)

// LoginRule grants the permissions and scope of a key to OIDC users whose claim has a value.
type LoginRule struct {
	Claim string // its name; with dots where it is within another
	Value string // the whole of it, or what it ends with after a *
	Key   storage.APIKey
	Text  string // as it was configured
}

// roles are names of many permissions. Any other permission goes by its own name.
var roles = map[string][]string{
	"read":   {surehook.PermRead},
	"manage": {surehook.PermRead, surehook.PermWebhooksManage},
	"admin":  {surehook.PermRead, surehook.PermWebhooksManage, surehook.PermEventsWrite, surehook.PermEventsPull, surehook.PermAdmin},
}

// ParseLoginRule reads claim=value=role, such as groups=ops=admin; @tenant:acme or
// @partner:north after it bounds it to what is theirs.
func ParseLoginRule(text string) (LoginRule, error) {
	claim, rest, ok := strings.Cut(text, "=")
	i := strings.LastIndex(rest, "=")
	if !ok || claim == "" || i < 1 || strings.Contains(rest[1:i], "*") {
		return LoginRule{}, fmt.Errorf("%q must be claim=value=role, such as groups=ops=admin or email=*@example.com=read; * is allowed only at the start of the value", text)
	}
	r := LoginRule{Claim: claim, Value: rest[:i], Text: text}
	rights, of, bound := strings.Cut(rest[i+1:], "@")
	if bound {
		kind, id, _ := strings.Cut(of, ":")
		kind = strings.ToLower(kind)
		switch {
		case id == "" || kind != "tenant" && kind != "partner":
			return LoginRule{}, fmt.Errorf("%q: @ must be followed by tenant:id or partner:id", text)
		case kind == "tenant":
			r.Key.Tenant = id
		default:
			r.Key.Partner = id
		}
	}
	perms := map[string]bool{surehook.PermRead: true} // a console is looked at
	for _, name := range strings.Split(rights, "+") {
		name = parse.Trim(name)
		switch given, role := roles[strings.ToLower(name)]; {
		case role && strings.EqualFold(name, "admin") && bound:
			return LoginRule{}, fmt.Errorf("%q: the admin role cannot be limited to a tenant or partner; use manage", text)
		case role:
			for _, p := range given {
				perms[p] = true
			}
		case strings.Contains(name, ":") && !strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c > '~' }):
			perms[name] = true
		default:
			return LoginRule{}, fmt.Errorf("%q: unknown role %q; use read, manage, admin, or a permission such as mail:read, joined by +", text, name)
		}
	}
	r.Key.Permissions = slices.Sorted(maps.Keys(perms))
	return r, nil
}

// Bind derives the key's hash, so that changing the provider or the rule ends its sessions.
func (r *LoginRule) Bind(issuer, client string) {
	r.Key.Hash = access.HashToken("oidc\x00" + issuer + "\x00" + client + "\x00" + r.Text)
}

var errUnverified = errors.New("the identity provider has not verified this email address")

// match tells whether claims have what the rule asks for.
func (r *LoginRule) match(claims map[string]any) (bool, error) {
	found := false
	for _, v := range claimValues(claims, r.Claim) {
		want := r.Value
		if r.Claim == "email" { // the same mailbox, however it is written
			v, want = strings.ToLower(v), strings.ToLower(want)
		}
		if end, wild := strings.CutPrefix(want, "*"); v == want || wild && v != "" && strings.HasSuffix(v, end) {
			found = true
		}
	}
	if found && r.Claim == "email" && !EmailVerified(claims) {
		return false, errUnverified
	}
	return found, nil
}

// EmailVerified reports whether the provider verified the email address. Some send a string.
func EmailVerified(claims map[string]any) bool {
	flag := EmailVerification(claims)
	return flag == true || flag == "true" || flag == "1"
}

// claimValues are a claim's texts, one or many.
func claimValues(claims map[string]any, name string) []string {
	v, ok := claims[name]
	for !ok {
		outer, inner, more := strings.Cut(name, ".")
		within, is := claims[outer].(map[string]any)
		if !more || !is {
			return nil
		}
		claims, name = within, inner
		v, ok = claims[name]
	}
	switch v := v.(type) {
	case string:
		return []string{v}
	case []any:
		var out []string
		for _, x := range v {
			if s, ok := x.(string); ok {
				out = append(out, s)
			}
		}
		return out
	}
	return nil
}

// WithheldClaimError reports that a rule cannot be evaluated, because the provider sent a
// reference to its claim instead of the value.
type WithheldClaimError struct{ Claim string }

func (e *WithheldClaimError) Error() string {
	return "a rule depends on the claim " + e.Claim + ", which the provider replaced with _claim_names or hasgroups"
}

// withheld reports whether a claim has values that were not sent. _claim_names lists such
// claims (OpenID Connect Core, section 5.6.2). Entra ID also has hasgroups for that.
func withheld(claims map[string]any, name string) bool {
	if len(claimValues(claims, name)) > 0 {
		return false
	}
	references, _ := claims["_claim_names"].(map[string]any)
	for referenced := range references {
		if name == referenced || strings.HasPrefix(name, referenced+".") {
			return true
		}
	}
	return name == "groups" && (claims["hasgroups"] == true || claims["hasgroups"] == "true")
}

// MatchLoginRule returns the first rule that matches the claims, or nil. It stops at a rule
// whose claim was withheld, because a later rule may grant more than that one would.
func MatchLoginRule(rules []LoginRule, claims map[string]any) (*LoginRule, error) {
	var why error
	for i := range rules {
		if withheld(claims, rules[i].Claim) {
			return nil, &WithheldClaimError{Claim: rules[i].Claim}
		}
		ok, err := rules[i].match(claims)
		if ok {
			return &rules[i], nil
		}
		if err != nil {
			why = err
		}
	}
	return nil, why
}

// EmailVerificationClaims say whether the email claim is verified, in order of
// precedence. Microsoft Entra ID sends only the second.
var EmailVerificationClaims = []string{"email_verified", "xms_edov"}

// EmailVerification returns the email's verification flag, or nil if there is none.
func EmailVerification(claims map[string]any) any {
	for _, name := range EmailVerificationClaims {
		if flag := claims[name]; flag != nil {
			return flag
		}
	}
	return nil
}

// undecidedRules returns the rules before the first match whose claims are missing.
func undecidedRules(rules []LoginRule, claims map[string]any) []LoginRule {
	var undecided []LoginRule
	for _, rule := range rules {
		if matches, _ := rule.match(claims); matches {
			break
		}
		if len(claimValues(claims, rule.Claim)) == 0 || rule.Claim == "email" && EmailVerification(claims) == nil {
			undecided = append(undecided, rule)
		}
	}
	return undecided
}

// NeedsUserInfo reports whether the ID token lacks a claim that decides which rule applies.
func NeedsUserInfo(rules []LoginRule, claims map[string]any) bool {
	return len(undecidedRules(rules, claims)) > 0
}

// AdmittedWithoutUserInfo reports whether the ID token matches a rule, and no claim that it
// lacks could select an earlier rule that grants less.
func AdmittedWithoutUserInfo(rules []LoginRule, claims map[string]any) bool {
	matched, _ := MatchLoginRule(rules, claims)
	return matched != nil && !slices.ContainsFunc(undecidedRules(rules, claims), func(r LoginRule) bool { return !r.includes(matched) })
}

// includes reports whether r grants everything that other does.
func (r *LoginRule) includes(other *LoginRule) bool {
	limited := r.Key.Tenant != "" || r.Key.Partner != ""
	if limited && (r.Key.Tenant != other.Key.Tenant || r.Key.Partner != other.Key.Partner) {
		return false
	}
	return !slices.ContainsFunc(other.Key.Permissions, func(p string) bool { return !slices.Contains(r.Key.Permissions, p) })
}
