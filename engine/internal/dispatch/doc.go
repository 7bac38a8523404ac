// Package dispatch runs deliveries: it has the locks, timers and workers, makes the claims
// and records the outcomes. Package schedule makes the decisions, and package request
// builds and sends the requests.
//
// docs/ARCHITECTURE.md follows an event through this package, and
// docs/contributing/glossary.md defines more terms.
//
// # Terms
//
//   - A row is one pending delivery in the store. To claim a row is to mark it as this node's.
//   - A lane is one endpoint's queue of claimed rows on this node, with its limits. The type lane
//     wraps a schedule.Lane: lane.stepLocked passes it an event, and starts the actions that it returns.
//   - A reservation is space in a lane for a row that an append is about to store.
//   - A turn is the permission to make one request, and a grant is that request's share of the
//     node's capacity.
//   - A parcel is an event in memory, which its deliveries share. A recall marks the parcels of
//     erased events and canceled deliveries.
//   - An outcome says what must happen to a row: it is completed, retried, failed, skipped
//     (filtered out) or released unsent, or only its attempt is recorded.
//   - A step is a transaction that records an ordered delivery and claims the next one of its
//     sequence. It is unrelated to the method Lane.Step.
//
// # Invariants
//
//   - Every row in a lane is attempted, released, or freed when this node's lease ends.
//   - A row stays claimed until its outcome is recorded, so no other claim can take it while
//     the lease lasts. If the process dies first, the request is repeated.
//   - Recording bounds sending. No attempt starts while an outcome has waited for recordLate, and a
//     worker blocks in recorder.put while recordBacklog outcomes are queued.
//   - First attempts, retries, replays and tests all use Sender.Send.
//   - The options bound the memory, whatever the size of the backlog. Other rows stay in the store.
//   - A goroutine never holds the locks of two lanes, and takes Dispatcher.mu before lane.mu. It
//     must not call recorder.put with a lane's lock.
//
// The rules that the dispatcher shares with the stores are in docs/adr/0020, and the reasons for
// lanes in docs/adr/0005.
//
// # How a row reaches its lane
//
//   - From an append, if Dispatcher.Reserve found space: the append stores the row as claimed,
//     and Dispatcher.HandOff queues it without a query.
//   - From a step: steps.settle queues the next row of the sequence.
//   - From a claim in every other case, such as a retry, a replay, a full lane or a crash: claims.claim.
//
// All three end in Dispatcher.handleRows, which checks the rows against recalls that ran meanwhile.
//
// # How an outcome is recorded
//
// For a single delivery, worker.conclude chooses between the first two of three writers.
//
//  1. steps (steps.go) gets a success or a skip at an ordered endpoint. steps.record calls the store's
//     Queue.Step once, and passes every outcome that is still unrecorded to the recorder.
//     steps.offer declines if its queue is full, or if the endpoint has outcomes in lockedOutcomes.
//     See docs/adr/0049.
//  2. The recorder (recorder.go) gets all other outcomes, including the failures at ordered
//     endpoints, and the outcomes of batch requests. recorder.record writes them in batches with
//     Queue.Record, and retries while the store is unavailable. A successful first attempt at an
//     unordered endpoint may wait for recordDelay to share a commit; see docs/adr/0036.
//  3. lockedOutcomes (locked.go) gets a batch from the recorder if it has met another database
//     session's lock, and then all later outcomes of the same endpoints. It calls recorder.record
//     for one endpoint or a group, so that the recorder can continue with the others.
//
// If the store refuses a batch for another reason, the recorder writes its outcomes one by one.
// It strips a refused outcome of its details (recorder.bare), and if that fails too, keeps it for
// later (recorder.putAside). A test has no row, so Dispatcher.Test records its attempt directly.
//
// # What detects a stall
//
//   - Recording is slow: recorder.late and steps.late stop all lanes, through laneNode.RecorderLate.
//   - An endpoint's rows are locked: lockedOutcomes.holds stops only that lane.
//   - This node's keys, resolver or proxy fail: Faults.excuses holds the lane, and the request does
//     not count as an attempt.
//   - The store has due rows that no lane knows of: Dispatcher.scan finds them, every minute and
//     after Dispatcher.Look.
//   - Due rows get no decision on any node, whatever the cause: Watcher.Check in package progress
//     reports the endpoint. See docs/adr/0045.
//
// store/postgres/README.md lists the detectors of stalls inside the database.
//
// # Files
//
//   - Entry points and shutdown: dispatch.go, priority.go, shutdown.go
//   - Lanes: lane.go runs one, lanes.go creates and drops them, and node.go tells them the node's state
//   - Rows into lanes: claims.go, recall.go, memory.go
//   - Requests: attempt.go, batch.go, subscription.go, and workers.go for their goroutines
//   - Outcomes: recorder.go, steps.go, locked.go, and turns.go, with which tests wait for them
//   - Rows that are released, expire or end without a request: rows.go
//   - Failures that must not count against an endpoint: faults.go, faults_cluster.go, disabling.go
//   - Reporting: observers.go, stats.go
//
// Of the other subpackages, limiter adapts an endpoint's concurrency, breaker is its circuit
// breaker, and fairshare divides the node's capacity among tenants and endpoints.
package dispatch
