// Package storage is the contract between the engine and its two stores, SQLite and PostgreSQL.
// [Store] has every method. It is made of small interfaces, so that each part of the engine and
// the server can take only those that it uses. Package storetest checks both stores against it.
//
// The database's clock decides what is due and when a lease ends. If a store cannot write because
// it is full, read-only or unreachable, it returns an error with the code surehook.Unavailable.
// A method that takes an audit entry writes it in the same transaction. Most accept nil.
package storage
