// Package pagescan divides the search for one page of a filtered list into steps.
package pagescan

import (
	"iter"
	"time"
)

const (
	// TimeLimit is how long a search starts new steps. It is also the time that a store
	// allows for one read, so it only shortens a page that a single read could not deliver.
	TimeLimit = 5 * time.Second

	maxStep = 8192
)

// Steps yields how many rows to examine next for a page of pageSize rows. Most pages
// fill up at once, so the first step is little more than a page, and later steps grow.
// It stops after scanLimit rows or TimeLimit.
func Steps(pageSize, scanLimit int) iter.Seq[int] {
	return func(yield func(int) bool) {
		start := time.Now()
		step := max(pageSize+pageSize/4, 1)
		for left := scanLimit; left > 0; step = Grow(step) {
			if !yield(min(step, left)) || time.Since(start) >= TimeLimit {
				return
			}
			left -= step
		}
	}
}

// Grow returns the size of the step that follows one of n rows.
func Grow(n int) int { return min(4*n, maxStep) }
