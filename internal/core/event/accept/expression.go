package accept

// The limits of filters and transforms.
const (
	// MaxExpressionCost bounds one evaluation, in steps.
	MaxExpressionCost = 500_000
	// BaseTransformBytes plus twice the size of the event's data is the size limit of a body.
	// It depends on the event because requests in flight are budgeted by event size.
	BaseTransformBytes = 64 << 10

	// A request transform's limits keep a request within the defaults of common servers.
	MaxComputedSegments    = 16
	MaxComputedParameters  = 32
	MaxComputedHeaders     = 20
	MaxComputedHeaderBytes = 4 << 10 // names and values together
)
