// Package migration moves endpoints in bulk. It applies and exports the operator's file, imports
// another sender's endpoints, and compares that sender's recorded requests with Surehook's.
package migration
