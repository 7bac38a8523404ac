package client

// OAuth2 configures the OAuth 2.0 client credentials grant for an endpoint.
type OAuth2 struct {
	TokenURL     string   `json:"token_url"`
	ClientID     string   `json:"client_id"`
	ClientSecret string   `json:"client_secret,omitempty"` // never returned
	Scopes       []string `json:"scopes,omitempty"`
	Audience     string   `json:"audience,omitempty"`
	Resource     string   `json:"resource,omitempty"`
}

// BasicAuth configures HTTP basic authentication for an endpoint.
type BasicAuth struct {
	Username string `json:"username"`
	Password string `json:"password"`
}

// BasicAuthInfo describes a saved BasicAuth.
type BasicAuthInfo struct {
	Username string `json:"username"`
}

// TLS is a client certificate with its key, trusted CAs, or both, in PEM format.
type TLS struct {
	Certificate string `json:"certificate,omitempty"`
	PrivateKey  string `json:"private_key,omitempty"`
	CA          string `json:"ca,omitempty"`
	MaxVersion  string `json:"max_version,omitempty"` // 1.2 or 1.3 (default)
}

// TLSInfo describes a saved TLS.
type TLSInfo struct {
	Subject    string  `json:"subject,omitempty"`
	ExpiresAt  *string `json:"expires_at"` // nil without a client certificate
	HasCA      bool    `json:"has_ca"`
	MaxVersion string  `json:"max_version,omitempty"`
}

// SecondarySignature is an HMAC that is sent in addition to the standard signature.
type SecondarySignature struct {
	Format    string `json:"format"`              // github, stripe, shopify or hmac
	Header    string `json:"header,omitempty"`    // required for hmac
	Secret    string `json:"secret,omitempty"`    // never returned
	Algorithm string `json:"algorithm,omitempty"` // hmac only: sha256 (default), sha1 or sha512
	Encoding  string `json:"encoding,omitempty"`  // hmac only: hex (default) or base64
	Prefix    string `json:"prefix,omitempty"`    // hmac only: text before the digest

	TimestampHeader string `json:"timestamp_header,omitempty"` // hmac only: carries the attempt's Unix time
	Content         string `json:"content,omitempty"`          // hmac only: the signed text, such as "{timestamp}:{body}"
}
