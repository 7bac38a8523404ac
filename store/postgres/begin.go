package postgres

// Each transaction states the settings that the store depends on. The server, the
// database and the role may all have other defaults, and session settings do not
// survive a pooler in transaction mode. The one exception is terseTx.alone.
const (
	// Writes need READ COMMITTED: a statement that follows a lock must see what the
	// lock's previous holder committed.
	beginReadCommitted = `BEGIN ISOLATION LEVEL READ COMMITTED`
	beginSnapshot      = `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY`

	// overrides apply to every transaction. JIT is off because a plan type that is
	// disabled (see byIndex) looks expensive enough to compile on every call. Every
	// synchronous_commit level other than off flushes locally and is kept.
	// transaction_timeout does not exist before PostgreSQL 17.
	overrides = `SELECT set_config('jit', 'off', true), set_config('bytea_output', 'hex', true),
		` + flushCommit + `,
		CASE WHEN current_setting('transaction_timeout', true) <> '0' THEN set_config('transaction_timeout', '0', true) END`

	flushCommit = `CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', true) END`

	// supervised marks a transaction that may be ended if its client goes silent; see stalled.go.
	// The lock is shared, so nobody waits for it.
	supervised    = `pg_advisory_xact_lock_shared(` + supervisedKey + `)`
	supervisedKey = `1937076837, 1`

	// writeLimits make a node that stalls in a transaction lose its locks. Its epoch
	// cannot end while it holds them.
	writeLimits = overrides + `, set_config('statement_timeout', '30s', true), set_config('idle_in_transaction_session_timeout', '10s', true), ` + supervised
	limits      = writeLimits + `, set_config('lock_timeout', '25s', true)` // lockPatience
	// terseLimits are for transactions that serve many tenants, and must not wait long for the rows of one.
	terseLimits      = writeLimits + `, set_config('lock_timeout', ` + terseLockTimeout + `, true)`
	terseLockTimeout = `'500ms'` // terseLockWait
	// yieldToLocks is for the rest of a transaction that keeps other tenants waiting.
	yieldToLocks = `SET LOCAL lock_timeout = '50ms'`

	// noLimits also lets a client read a result slowly, which tcp_user_timeout would not.
	noLimits = overrides + `, set_config('statement_timeout', '0', true), set_config('idle_in_transaction_session_timeout', '0', true),
		set_config('lock_timeout', '0', true), set_config('tcp_user_timeout', '0', true)`

	beginWrite       = beginReadCommitted + `; ` + limits
	beginMaintenance = beginReadCommitted + `; ` + noLimits

	// beginRead has a server-side timeout because the server keeps running a query
	// whose caller is gone. A generic plan assumes a large tenant, and would read all
	// events to find those of a small one. Parallel workers would let a few counts take
	// all cores of a small server, and delay appends.
	beginRead = beginSnapshot + `; ` + overrides + `, set_config('statement_timeout', '5s', true), set_config('lock_timeout', '4500ms', true), ` + supervised + `,
		set_config('idle_in_transaction_session_timeout', '10s', true), set_config('plan_cache_mode', 'force_custom_plan', true),
		set_config('max_parallel_workers_per_gather', '0', true)`

	// beginEach begins a snapshot without a time limit.
	beginEach = beginSnapshot + `; ` + noLimits

	// lockTimeout bounds a schema change's wait for a table, because every writer queues
	// behind it. It exceeds the default deadlock_timeout, after which autovacuum yields.
	lockTimeout       = `SET LOCAL lock_timeout = '1500ms'`
	beginSchemaChange = beginMaintenance + `; ` + lockTimeout

	// migrationPreamble runs first in the transaction that goose begins.
	migrationPreamble = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;\n" + noLimits + ";\n" + lockTimeout + ";\n" + setSchemaRole + `;`
)
