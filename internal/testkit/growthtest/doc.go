// Package growthtest checks that the cost of every read route is independent of other
// tenants' data, of the length of the history and of the page size. It is a package of
// its own because it counts for the whole process.
package growthtest
