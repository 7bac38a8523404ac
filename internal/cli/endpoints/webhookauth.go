package endpoints

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// authFlags are an endpoint's receiver credentials. Secrets are read only from files,
// because arguments are visible in the process list.
type authFlags struct {
	oauth2    client.OAuth2
	basic     client.BasicAuth
	secondary client.SecondarySignature
	maxTLS    string
}

func (a *authFlags) add(cc *cobra.Command) {
	f := cc.Flags()
	file := func(name, content string) { f.String(name, "", "file with "+content+"; - for standard input") }
	f.StringVar(&a.oauth2.TokenURL, "oauth2-token-url", "", "token endpoint for the OAuth 2.0 client credentials grant")
	f.StringVar(&a.oauth2.ClientID, "oauth2-client-id", "", "OAuth 2.0 client ID")
	file("oauth2-secret-file", "the OAuth 2.0 client secret")
	f.StringSliceVar(&a.oauth2.Scopes, "oauth2-scope", nil, "OAuth 2.0 scopes to request")
	f.StringVar(&a.oauth2.Audience, "oauth2-audience", "", "audience parameter of the token request")
	f.StringVar(&a.oauth2.Resource, "oauth2-resource", "", "resource parameter of the token request (RFC 8707)")
	f.StringVar(&a.basic.Username, "basic-auth-user", "", "user name for HTTP basic authentication")
	file("basic-auth-password-file", "the password, which may be empty")
	file("tls-cert-file", "the client certificate in PEM format")
	file("tls-key-file", "the client certificate's key in PEM format")
	file("tls-ca-file", "the CA certificates that verify the receiver, in PEM format")
	f.StringVar(&a.maxTLS, "tls-max-version", "", "highest TLS version to use with the receiver: 1.2 or 1.3 (default)")
	f.StringVar(&a.secondary.Format, "secondary-signature", "", "format of an additional signature: github, stripe, shopify or hmac")
	file("secondary-secret-file", "the additional signature's secret")
	f.StringVar(&a.secondary.Header, "secondary-header", "", "header name of the additional signature; required for hmac")
	f.StringVar(&a.secondary.Algorithm, "secondary-algorithm", "", "for hmac: sha256 (default), sha1 or sha512")
	f.StringVar(&a.secondary.Encoding, "secondary-encoding", "", "for hmac: hex (default) or base64")
	f.StringVar(&a.secondary.Prefix, "secondary-prefix", "", "for hmac: text before the digest, such as sha256=")
	f.StringVar(&a.secondary.TimestampHeader, "secondary-timestamp-header", "", "for hmac: header that carries the attempt's Unix time")
	f.StringVar(&a.secondary.Content, "secondary-content", "", "for hmac: the signed text, such as {timestamp}:{body}")
	kit.Offer(cc, "tls-max-version", "1.2", "1.3")
	kit.Offer(cc, "secondary-signature", "github", "stripe", "shopify", "hmac")
	kit.Offer(cc, "secondary-algorithm", "sha256", "sha1", "sha512")
	kit.Offer(cc, "secondary-encoding", "hex", "base64")
}

// requiredAuthFlags lists the flags that each group needs once one of its flags is used.
var requiredAuthFlags = []struct{ group, required []string }{
	{settingFlags["oauth2"], []string{"oauth2-token-url", "oauth2-client-id", "oauth2-secret-file"}},
	{settingFlags["basic_auth"], settingFlags["basic_auth"]},
	{[]string{"tls-cert-file", "tls-key-file"}, []string{"tls-cert-file", "tls-key-file"}},
	{settingFlags["secondary_signature"], []string{"secondary-signature", "secondary-secret-file"}},
}

// read sets the credentials whose flags were given.
func (a *authFlags) read(files *kit.FlagFiles, in *client.WebhookInput) error {
	f := files.Flags
	for _, r := range requiredAuthFlags {
		missing := slices.DeleteFunc(slices.Clone(r.required), f.Changed)
		if i := slices.IndexFunc(r.group, f.Changed); i >= 0 && len(missing) > 0 {
			return kit.Usage("--%s also needs --%s", r.group[i], strings.Join(missing, " and --"))
		}
	}
	if given(f, settingFlags["oauth2"]) {
		a.oauth2.ClientSecret = files.Secret("oauth2-secret-file")
		a.oauth2.Scopes = strings.Fields(strings.Join(a.oauth2.Scopes, " ")) // providers list them with spaces
		in.OAuth2 = &a.oauth2
	}
	if given(f, settingFlags["basic_auth"]) {
		a.basic.Password = files.Line("basic-auth-password-file")
		in.BasicAuth = &a.basic
	}
	if given(f, settingFlags["tls"]) {
		in.TLS = &client.TLS{Certificate: files.PEM("tls-cert-file"), PrivateKey: files.PEM("tls-key-file"), CA: files.PEM("tls-ca-file"), MaxVersion: a.maxTLS}
	}
	if given(f, settingFlags["secondary_signature"]) {
		a.secondary.Secret = files.SigningSecret("secondary-secret-file")
		in.SecondarySignature = &a.secondary
	}
	return files.Err
}

// authFields returns the labels and values that describe an endpoint's credentials.
func authFields(w client.Webhook) (fields []string) {
	if o := w.OAuth2; o != nil {
		fields = append(fields, "oauth2 token URL", o.TokenURL, "oauth2 client", o.ClientID, "oauth2 scopes", strings.Join(o.Scopes, ", "), "oauth2 audience", o.Audience,
			"oauth2 resource", o.Resource)
	}
	if b := w.BasicAuth; b != nil {
		fields = append(fields, "basic auth", cmp.Or(b.Username, "set"))
	}
	if t := w.TLS; t != nil {
		fields = append(fields, "client certificate", t.Subject, "certificate expires", kit.Moment(kit.Deref(t.ExpiresAt)), "max TLS version", t.MaxVersion)
		if t.HasCA {
			fields = append(fields, "custom CA", "set")
		}
	}
	if s := w.SecondarySignature; s != nil {
		fields = append(fields, "secondary signature", strings.Join(slices.DeleteFunc([]string{s.Format, s.Header, s.Algorithm, s.Encoding, s.Prefix}, kit.IsBlank), ", "),
			"timestamp header", s.TimestampHeader, "signed content", s.Content)
	}
	return fields
}
