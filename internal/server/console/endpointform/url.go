package endpointform

import (
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// urlVerdict is the text below the form's URL.
type urlVerdict struct {
	Rule    string // which URLs the server accepts
	Allowed bool
	Reason  string // why the URL is refused
	Advice  string // what to do about that
	Command string // follows Advice
}

// checkURL validates a URL while the user types it.
func checkURL(v *session.Visit) error {
	given := strings.TrimSpace(v.R.PostForm.Get("url"))
	if given == "" {
		return v.Part("endpoint-form.html", "url-verdict", explainURL(v, "", ""))
	}
	out, err := session.Call(v, v.Service.Endpoints.CheckURL, endpoints.CheckURLInput{URL: given})
	if p, ok := errors.AsType[*forms.Problem](err); ok && p.Status < 500 {
		return v.Part("endpoint-form.html", "url-verdict", urlVerdict{Reason: p.Detail})
	}
	if err != nil {
		return err
	}
	verdict := explainURL(v, given, out.Reason)
	verdict.Allowed = out.Allowed
	return v.Part("endpoint-form.html", "url-verdict", verdict)
}

// explainURL describes the server's rules, and a URL's refusal if there is a reason. Only the
// operator learns which private networks are allowed.
func explainURL(v *session.Visit, raw, reason string) urlVerdict {
	rules := v.Service.Endpoints.URLRules()
	operator := v.Platform() && !v.Portal()
	verdict := urlVerdict{Rule: describeRules(rules, operator), Reason: reason}
	if reason == "" {
		return verdict
	}
	missing := missingNetworks(raw, rules.Networks)
	switch {
	case !operator:
		verdict.Reason = forms.OperatorHints.Replace(reason)
		if len(missing) > 0 {
			verdict.Advice = "This address is not reachable from the internet. Enter your receiver’s public URL. " +
				"To test on your own computer, use a tunnel that gives it a public HTTPS URL."
		}
	case len(missing) > 0:
		verdict.Advice = "Local addresses are blocked, so that no tenant can reach your network. For development, restart the server with its current flags and this one:"
		verdict.Command = "surehook serve --allow-networks " + joinNetworks(slices.Concat(rules.Networks, missing), ",")
	case hasHostName(raw):
		verdict.Advice = "If the receiver is in a private network, add its IP address to the flag --allow-networks of surehook serve."
	}
	return verdict
}

func describeRules(rules endpoints.URLRules, operator bool) string {
	rule := "Must use HTTPS and a public hostname"
	if rules.HTTP {
		rule = "Must use HTTPS or HTTP, and a public hostname"
	}
	switch {
	case len(rules.Networks) == 0:
		return rule + "."
	case operator:
		return rule + ", or an address in " + joinNetworks(rules.Networks, ", ") + ", where HTTP works too."
	}
	return rule + ", unless the sender has allowed your receiver’s address."
}

func joinNetworks(networks []netip.Prefix, separator string) string {
	names := make([]string, len(networks))
	for i, network := range networks {
		names[i] = network.String()
	}
	return strings.Join(names, separator)
}

// anyNetwork is a guard that refuses only the URLs that no setting could allow.
var anyNetwork = egress.NewGuard([]netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}, nil)

// hostOf returns a URL's host, or "" if the URL is malformed.
func hostOf(raw string) string {
	target, err := anyNetwork.ParseURL(raw)
	if err != nil {
		return ""
	}
	u, err := url.Parse(target.URL())
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// hasHostName reports whether a URL has a name that may resolve to a private address.
func hasHostName(raw string) bool {
	host := hostOf(raw)
	return host != "" && len(addressesOf(host)) == 0
}

// addressesOf returns the addresses of a host that needs no resolver.
func addressesOf(host string) []netip.Addr {
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()}
	}
	address, err := netip.ParseAddr(host)
	if err != nil {
		return nil
	}
	return []netip.Addr{address}
}

// missingNetworks returns what the server would have to allow for a URL with a loopback or
// private address. It never suggests another blocked address, such as a cloud's metadata service.
func missingNetworks(raw string, allowed []netip.Prefix) (missing []netip.Prefix) {
	for _, address := range addressesOf(hostOf(raw)) {
		if !address.IsLoopback() && !address.IsPrivate() {
			continue
		}
		if slices.ContainsFunc(allowed, func(network netip.Prefix) bool { return network.Contains(address) }) {
			continue
		}
		missing = append(missing, networkOf(address))
	}
	return missing
}

// networkOf returns the network to allow for an address, as the manual and the CLI write it.
func networkOf(address netip.Addr) netip.Prefix {
	if address.Is4() && address.IsLoopback() {
		return netip.MustParsePrefix("127.0.0.0/8")
	}
	return netip.PrefixFrom(address, address.BitLen())
}
