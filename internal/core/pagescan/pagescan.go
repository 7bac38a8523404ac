// Package pagescan divides the search for one page of a filtered list into steps.
package pagescan

import (
	"time"

	"github.com/surehook/surehook"
)

const (
	// TimeLimit is how long a search starts new steps. It is also the time that a store
	// allows for one read, so it only shortens a page that a single read could not deliver.
	TimeLimit = 5 * time.Second

	maxStep = 8192
)

// Run calls step with the number of rows to examine next, until step is done, or for
// scanLimit rows or TimeLimit. Most pages fill up at once, so the first step is little
// more than a page, and later steps grow.
//
// If a later step runs out of time, the page ends where the previous step did. A step that
// fails must therefore leave the page and its cursor unchanged.
func Run(pageSize, scanLimit int, step func(n int) (done bool, err error)) error {
	start := time.Now()
	n := max(pageSize+pageSize/4, 1)
	for left := scanLimit; left > 0; n = Grow(n) {
		done, err := step(min(n, left))
		late := time.Since(start) >= TimeLimit
		if late && left < scanLimit && surehook.CodeOf(err) == surehook.Unavailable {
			return nil
		}
		if err != nil {
			return err
		}
		if done || late {
			return nil
		}
		left -= n
	}
	return nil
}

// Grow returns the size of the step that follows one of n rows.
func Grow(n int) int { return min(4*n, maxStep) }
