package surehook

import (
	"crypto/x509"
	"encoding/pem"
	"time"
)

// Limits of batches.
const (
	MaxBatchEvents = 1000        // the highest Batch.MaxEvents
	MaxBatchWait   = time.Minute // the highest Batch.MaxWait
	MaxBatchBytes  = 1 << 20     // of a request's body; a larger event is sent in a batch of its own
)

// A request is a batch if it has BatchSizeHeader and its webhook-id starts with BatchIDPrefix.
const (
	BatchSizeHeader = "Surehook-Batch-Size" // the number of events in the body
	BatchIDPrefix   = "batch_"
)

// Batch makes an endpoint receive a JSON array of events in each request. The zero
// value sends one event per request, without an array.
type Batch struct {
	MaxEvents int           // per request
	MaxWait   time.Duration // how long a due event may wait for a batch to fill
}

// Enabled reports whether requests are batches.
func (b Batch) Enabled() bool { return b.MaxEvents > 0 }

// MaxEarlierFilters is the number of replaced filters that an endpoint keeps.
const MaxEarlierFilters = 16

// EarlierFilter is a filter that an endpoint had for events accepted after From, up to
// and including Until. It decides about deliveries that were queued in that time.
type EarlierFilter struct {
	Filter string    `json:"filter,omitempty"` // empty: the endpoint had none
	From   time.Time `json:"from,omitzero"`
	Until  time.Time `json:"until"`

	// AfterKey and LastKey are From and Until as keys of events. Each replaces its time
	// unless it is 0, because a clock can be set back.
	AfterKey int64 `json:"after_key,omitempty"`
	LastKey  int64 `json:"last_key,omitempty"`
}

// Credentials authenticate Surehook to a receiver. Nil fields are unused.
//
// The engine takes ClientSecret, Password, PrivateKey, Secret and a destination's keys
// in clear text. In an Endpoint, these fields always hold ciphertext.
type Credentials struct {
	OAuth2             *OAuth2             `json:",omitempty"`
	BasicAuth          *BasicAuth          `json:",omitempty"`
	TLS                *ClientTLS          `json:",omitempty"`
	SecondarySignature *SecondarySignature `json:",omitempty"`
	Destination        *Destination        `json:",omitempty"`
}

// OAuth2 configures the OAuth 2.0 client credentials grant.
type OAuth2 struct {
	TokenURL     string
	ClientID     string
	ClientSecret string
	Scopes       []string
	Audience     string // optional; some providers require it
	Resource     string `json:",omitempty"` // optional; selects the API, as in RFC 8707
}

// BasicAuth configures HTTP basic authentication. Without a password, the username is
// treated as an API key and encrypted.
type BasicAuth struct {
	Username string
	Password string
}

// ClientTLS is a client certificate with its key, trusted CAs, or both, in PEM format.
// It can also limit the TLS version.
type ClientTLS struct {
	Certificate string
	PrivateKey  string
	CA          string
	MaxVersion  string `json:",omitempty"` // for the receiver: "1.2" or "1.3" (default)
}

// TLSSummary describes a ClientTLS for display.
type TLSSummary struct {
	Subject  string    // empty without a client certificate
	NotAfter time.Time // zero without a client certificate
	HasCA    bool
}

// Summary describes the settings without any PEM text.
func (c ClientTLS) Summary() TLSSummary {
	summary := TLSSummary{HasCA: c.CA != ""}
	if block, _ := pem.Decode([]byte(c.Certificate)); block != nil {
		if leaf, err := x509.ParseCertificate(block.Bytes); err == nil {
			summary.Subject, summary.NotAfter = leaf.Subject.String(), leaf.NotAfter
		}
	}
	return summary
}

// SecondarySignature is an HMAC that is sent in addition to the standard signature.
type SecondarySignature struct {
	Format    string // github, stripe, shopify or hmac
	Header    string // required for hmac; the other formats have a default
	Secret    string // used as the key without decoding
	Algorithm string // hmac only: sha256 (default), sha1 or sha512
	Encoding  string // hmac only: hex (default) or base64
	Prefix    string // hmac only: text before the digest, such as "sha256="

	// These two are for hmac only.
	TimestampHeader string `json:",omitempty"` // carries the attempt's Unix time
	Content         string `json:",omitempty"` // the signed text, such as "{timestamp}:{body}"; empty: the body
}
