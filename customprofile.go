package surehook

import "time"

// CustomProfile is a stored profile, which reproduces the requests of another sender.
type CustomProfile struct {
	Name       string
	Default    bool // new endpoints that name no profile get this one
	Definition ProfileDefinition
	CreatedAt  time.Time
	UpdatedAt  time.Time
}

// ProfileDefinition is the content of a custom profile. Its JSON form is that of the REST
// API and of profile files. docs/custom-profiles.md lists the placeholders and the limits.
type ProfileDefinition struct {
	// These four fields are the wire format, which cannot change while endpoints use the profile.
	Envelope      Envelope           `json:"envelope,omitempty" doc:"The format of the body: standard (default), payload, thin, cloudevents or pylota."`
	Headers       map[string]string  `json:"headers,omitempty" doc:"Up to 32 headers, whose values may have placeholders such as {id} and {type}. An empty header is not sent."`
	Signatures    []ProfileSignature `json:"signatures,omitempty" doc:"Up to 8 HMAC signatures. Their key comes from the endpoint's secret."`
	BodyTimestamp *BodyTimestamp     `json:"body_timestamp,omitempty" doc:"A top-level field of the body that gets each attempt's time."`

	SecretPrefix    string          `json:"secret_prefix,omitempty" doc:"The start of generated secrets, before 64 hex digits."`
	Limits          *ProfileLimits  `json:"limits,omitempty" doc:"The retry schedule and the timeout. The defaults are those of the standard profile."`
	SuccessStatuses []int           `json:"success_statuses,omitempty" doc:"HTTP statuses that count as success in addition to 2xx."`
	Disable         *ProfileDisable `json:"disable,omitempty" doc:"When failures disable an endpoint. An empty object means never. The default is after 120 hours of failures, or on a 410."`
}

// ProfileSignature is a header that carries an HMAC of the request.
type ProfileSignature struct {
	Header    string `json:"header" doc:"The header's name."`
	Content   string `json:"content,omitempty" doc:"The signed text, which has {body} exactly once. Default: {body}."`
	Value     string `json:"value,omitempty" doc:"The header's value, which has {signature} exactly once. Default: {signature}."`
	Separator string `json:"separator,omitempty" doc:"Joins the signatures of all live secrets, newest first. Without it, a rotation has no overlap."`
	Algorithm string `json:"algorithm,omitempty" doc:"sha256 (default), sha1 or sha512."`
	Encoding  string `json:"encoding,omitempty" doc:"hex (default) or base64."`
	Key       string `json:"key,omitempty" doc:"How the secret becomes the key: text (default), or decoded from base64 or hex after an optional whsec_ prefix."`
}

// BodyTimestamp is a top-level field of the body that is set to each attempt's time.
type BodyTimestamp struct {
	Field string `json:"field" doc:"The field's name. It is replaced in place, or added last."`
	Value string `json:"value,omitempty" doc:"{timestamp} (default) or {timestamp_ms}, which are numbers, or {timestamp_rfc3339}."`
}

// ProfileLimits replace the standard profile's limits. An endpoint's own Limits override them.
type ProfileLimits struct {
	WaitsMS   []int64 `json:"waits_ms,omitempty" doc:"Up to 100 retry delays in milliseconds, each from 1 to 86400000."`
	Attempts  int     `json:"attempts,omitempty" doc:"The maximum number of attempts per delivery, up to 100. Default: one more than the delays."`
	TimeoutMS int64   `json:"timeout_ms,omitempty" doc:"The timeout of one attempt in milliseconds, from 100 to 60000."`
}

// ProfileDisable is the rule for disabling an endpoint. If both Failures and Hours are set,
// both must be reached. The zero value never disables.
type ProfileDisable struct {
	Failures int     `json:"failures,omitempty" doc:"The number of consecutive failed attempts, up to 1000000."`
	Hours    float64 `json:"hours,omitempty" doc:"How long the failures must have lasted, up to 8760. With failures, both must be reached."`
	Gone     bool    `json:"on_410,omitempty" doc:"Whether a 410 response disables the endpoint at once. Otherwise it is an ordinary failure."`
}
