package engineparts

// FaultKind is a reason, not the customer's, why a node cannot send to an endpoint. It is
// also the code of the operator's problem.
type FaultKind string

// The kinds of faults.
const (
	SecretUnavailable   FaultKind = "secret_unavailable"
	ResolverUnreachable FaultKind = "resolver_unreachable"
	ProxyUnreachable    FaultKind = "proxy_unreachable"
	DestinationUnknown  FaultKind = "destination_unknown"
	ProfileMissing      FaultKind = "profile_missing"
)

// Fault is a failure that only the operator can correct.
type Fault struct {
	Kind  FaultKind
	Cause string // has no secret, but may describe the operator's network
}

// FaultSummary describes the current faults of one kind.
type FaultSummary struct {
	Fault            // of the example
	Example   string // an endpoint's ID
	Endpoints int
}

// Faults reports the faults that this node has met.
type Faults interface {
	// Current returns at most one summary of each kind, in a fixed order.
	Current() []FaultSummary
	// WithheldForSecrets counts the requests that a SecretUnavailable fault has kept from becoming attempts.
	WithheldForSecrets() int64
}
