package surehook

// Credentials authenticate Surehook to a receiver. Nil fields are unused.
type Credentials struct {
	OAuth2             *OAuth2
	BasicAuth          *BasicAuth
	TLS                *ClientTLS
	SecondarySignature *SecondarySignature
}

// OAuth2 configures the OAuth 2.0 client credentials grant.
type OAuth2 struct {
	TokenURL     string
	ClientID     string
	ClientSecret string
	Scopes       []string
}

// BasicAuth configures HTTP basic authentication.
type BasicAuth struct {
	Username string
	Password string
}

// ClientTLS is a client certificate with its key, trusted CAs, or both, in PEM format.
type ClientTLS struct {
	Certificate string
	PrivateKey  string
	CA          string
}

// SecondarySignature is an HMAC that is sent in addition to the standard signature.
type SecondarySignature struct {
	Format    string // github, stripe, shopify or hmac
	Header    string // required for hmac; the other formats have a default
	Secret    string // used as the key without decoding
	Algorithm string // hmac only: sha256 (default), sha1 or sha512
	Encoding  string // hmac only: hex (default) or base64
	Prefix    string // hmac only: text before the digest, such as "sha256="
}
