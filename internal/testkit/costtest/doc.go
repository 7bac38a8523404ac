// Package costtest limits the heap allocations and SQL statements that an event
// costs, from the REST request until its attempt is recorded. It is a package of
// its own because it counts for the whole process.
package costtest
