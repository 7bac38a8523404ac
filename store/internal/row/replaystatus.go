package row

// ReplayableSQL matches an event e that can be sent again: it is not erased, canceled or a test.
const ReplayableSQL = `e.data IS NOT NULL AND e.canceled_at = 0 AND e.type <> 'webhook.test'`

// DeliveryFacts is a store's SQL for the facts about an event e at one endpoint. Its methods
// define the statuses of storage.ReplayFilter from them, for both stores.
type DeliveryFacts struct {
	// HasAttempt matches if a Decisive attempt meets a condition, such as IsDead.
	HasAttempt func(condition string) string
	// LatestStatus is the stored status of the last Decisive attempt.
	LatestStatus string
	// Pending matches if the delivery has a pending row.
	Pending string
}

// Succeeded matches a delivery that has ever succeeded.
func (f DeliveryFacts) Succeeded() string { return f.HasAttempt(IsSucceeded) }

// NeverSucceeded is the negation of Succeeded.
func (f DeliveryFacts) NeverSucceeded() string { return `NOT ` + f.Succeeded() }

// Retrying matches a pending delivery whose latest attempt failed.
func (f DeliveryFacts) Retrying() string { return f.LatestStatus + ` = ` + FailedSQL }

// Dead matches a delivery that has failed permanently and never succeeded. The caller looks among
// dead letters and replayed deliveries, which leaves out one whose dead letter was discarded.
func (f DeliveryFacts) Dead() string { return f.HasAttempt(IsDead) + ` AND ` + f.NeverSucceeded() }

// Missed matches an event that has neither succeeded nor is pending. Its delivery failed
// permanently, or was never queued because the endpoint was disabled or did not exist.
func (f DeliveryFacts) Missed() string { return f.NeverSucceeded() + ` AND NOT ` + f.Pending }

// Unsent is Missed without the deliveries that failed permanently, even if their dead letters were discarded.
func (f DeliveryFacts) Unsent() string { return f.Missed() + ` AND NOT ` + f.HasAttempt(IsDead) }
