package endpoints

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// OAuth2Input configures the client credentials grant.
type OAuth2Input struct {
	TokenURL     string   `json:"token_url" doc:"The token endpoint. The rules for endpoint URLs apply."`
	ClientID     string   `json:"client_id" doc:"The client's ID."`
	ClientSecret string   `json:"client_secret,omitempty" doc:"The client's secret. It is never returned. An update with the same token_url may omit it to keep it."`
	Scopes       []string `json:"scopes,omitempty" doc:"The scopes to request."`
	Audience     string   `json:"audience,omitempty" doc:"The audience parameter, which some providers require."`
	Resource     string   `json:"resource,omitempty" doc:"The resource parameter of RFC 8707, with which some providers select the API."`
}

// BasicAuthInput configures HTTP basic authentication.
type BasicAuthInput struct {
	Username string `json:"username" doc:"The user name, without a colon."`
	Password string `json:"password,omitempty" doc:"The password. It is never returned. An update with the same username may omit it to keep it."`
}

// TLSInput is a client certificate, trusted CAs, or both.
type TLSInput struct {
	Certificate string `json:"certificate,omitempty" doc:"The client certificate and its intermediates, in PEM format."`
	PrivateKey  string `json:"private_key,omitempty" doc:"The certificate's unencrypted key, in PEM format. It is never returned. An update may omit it if the stored key matches the certificate."`
	CA          string `json:"ca,omitempty" doc:"The CA certificates that verify the receiver, in PEM format."`
	MaxVersion  string `json:"max_version,omitempty" enum:"1.2,1.3" doc:"The highest TLS version to use with the receiver. Default: 1.3."`
}

// SecondarySignatureInput configures an additional HMAC header.
type SecondarySignatureInput struct {
	Format    string `json:"format" enum:"github,stripe,shopify,hmac" doc:"The signature's format."`
	Header    string `json:"header,omitempty" doc:"The header's name. Required for hmac; the other formats have a default."`
	Secret    string `json:"secret,omitempty" doc:"The key, used without decoding. It is never returned. An update may omit it to keep it."`
	Algorithm string `json:"algorithm,omitempty" enum:"sha256,sha1,sha512" doc:"For hmac, the hash function. Default: sha256."`
	Encoding  string `json:"encoding,omitempty" enum:"hex,base64" doc:"For hmac, the digest's encoding. Default: hex."`
	Prefix    string `json:"prefix,omitempty" doc:"For hmac, text before the digest, such as sha256=."`

	TimestampHeader string `json:"timestamp_header,omitempty" doc:"For hmac, a header that carries the attempt's Unix time in seconds."`
	Content         string `json:"content,omitempty" doc:"For hmac, the signed text, of up to 200 bytes. It contains {body} once, and may contain {timestamp}. Default: {timestamp}:{body} with timestamp_header, and otherwise {body}."`
}

// CredentialsView describes an endpoint's credentials without their secrets.
type CredentialsView struct {
	OAuth2             *OAuth2View             `json:"oauth2,omitempty" doc:"The OAuth 2.0 client, without its secret."`
	BasicAuth          *BasicAuthView          `json:"basic_auth,omitempty" doc:"Basic authentication, without the password."`
	TLS                *TLSView                `json:"tls,omitempty" doc:"A summary of the client certificate and CA."`
	SecondarySignature *SecondarySignatureView `json:"secondary_signature,omitempty" doc:"The additional signature, without its secret."`
	Destination        *DestinationView        `json:"destination,omitempty" doc:"The AWS service that the endpoint delivers to, without its keys."`
}

// OAuth2View is an OAuth2Input without its secret.
type OAuth2View struct {
	TokenURL string   `json:"token_url" doc:"The token endpoint. Hidden from keys without webhooks:manage."`
	ClientID string   `json:"client_id" doc:"The client's ID."`
	Scopes   []string `json:"scopes,omitempty" doc:"The requested scopes."`
	Audience string   `json:"audience,omitempty" doc:"The requested audience."`
	Resource string   `json:"resource,omitempty" doc:"The requested resource."`
}

// BasicAuthView is a BasicAuthInput without its password.
type BasicAuthView struct {
	Username string `json:"username" doc:"The user name. Hidden from keys without webhooks:manage, and from all keys if the password is empty."`
}

// TLSView summarizes a TLSInput.
type TLSView struct {
	Subject    string             `json:"subject,omitempty" doc:"The client certificate's subject."`
	ExpiresAt  apitypes.Timestamp `json:"expires_at" doc:"When the client certificate expires. Null if there is none."`
	HasCA      bool               `json:"has_ca" doc:"Whether the endpoint has its own CA certificates."`
	MaxVersion string             `json:"max_version,omitempty" doc:"The highest TLS version, if one was set."`
}

// SecondarySignatureView is a SecondarySignatureInput without its secret.
type SecondarySignatureView struct {
	Format    string `json:"format" doc:"The signature's format: github, stripe, shopify or hmac."`
	Header    string `json:"header,omitempty" doc:"The header's name. If absent, the format's default applies."`
	Algorithm string `json:"algorithm,omitempty" doc:"For hmac, the hash function."`
	Encoding  string `json:"encoding,omitempty" doc:"For hmac, the digest's encoding."`
	Prefix    string `json:"prefix,omitempty" doc:"For hmac, text before the digest."`

	TimestampHeader string `json:"timestamp_header,omitempty" doc:"For hmac, the header that carries the attempt's Unix time."`
	Content         string `json:"content,omitempty" doc:"For hmac, the signed text. If absent, the body is signed."`
}

// Credentials returns the receiver credentials and the destination of an input.
func (b *WebhookInput) Credentials() surehook.Credentials {
	return surehook.Credentials{OAuth2: (*surehook.OAuth2)(b.OAuth2), BasicAuth: (*surehook.BasicAuth)(b.BasicAuth),
		TLS: (*surehook.ClientTLS)(b.TLS), SecondarySignature: (*surehook.SecondarySignature)(b.SecondarySignature),
		Destination: b.Destination.domain()}
}

// refuseEmptyCredentials rejects objects that the engine would treat as a removal.
// They usually come from unset variables. It also rejects a masked user name.
func refuseEmptyCredentials(oauth2 *OAuth2Input, basic *BasicAuthInput, tls *TLSInput) error {
	switch {
	case oauth2 != nil && oauth2.TokenURL == "":
		return surehook.Invalid("oauth2.token_url", "is required")
	case basic != nil && *basic == BasicAuthInput{}:
		return surehook.Invalid("basic_auth", "must have a username or a password")
	case basic != nil && basic.Username == credential.Hidden:
		return surehook.Invalid("basic_auth.username", "is the placeholder from a response; omit basic_auth to keep the stored value")
	case tls != nil && *tls == TLSInput{}:
		return surehook.Invalid("tls", "must have a certificate with its private key, a CA, or both, or a max_version")
	}
	return nil
}

func viewCredentials(c *access.Principal, saved surehook.Credentials) (v CredentialsView) {
	if o := saved.OAuth2; o != nil {
		v.OAuth2 = &OAuth2View{TokenURL: c.ForManagers(o.TokenURL), ClientID: o.ClientID, Scopes: o.Scopes, Audience: o.Audience, Resource: o.Resource}
	}
	if b := saved.BasicAuth; b != nil {
		v.BasicAuth = &BasicAuthView{Username: c.ForManagers(b.Username)}
		if b.Password == "" { // the user name is an API key
			v.BasicAuth.Username = credential.Hidden
		}
	}
	if saved.TLS != nil {
		summary := saved.TLS.Summary()
		v.TLS = &TLSView{Subject: summary.Subject, ExpiresAt: apitypes.Timestamp(summary.NotAfter), HasCA: summary.HasCA, MaxVersion: saved.TLS.MaxVersion}
	}
	if s := saved.SecondarySignature; s != nil {
		v.SecondarySignature = &SecondarySignatureView{Format: s.Format, Header: s.Header, Algorithm: s.Algorithm, Encoding: s.Encoding, Prefix: s.Prefix,
			TimestampHeader: s.TimestampHeader, Content: s.Content}
	}
	v.Destination = viewDestination(saved.Destination)
	return v
}
