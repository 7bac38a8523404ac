package storage

import (
	"time"

	"github.com/surehook/surehook"
)

const (
	// ScanTimeLimit is how long a search starts new steps. It is also the time that a store
	// allows for one read, so it only shortens a page that a single read could not deliver.
	ScanTimeLimit = 5 * time.Second

	maxStep = 8192
)

// ScanPage calls step with the number of rows to examine next, until step is done, or for
// scanLimit rows or ScanTimeLimit. Most pages fill up at once, so the first step is little
// more than a page, and later steps grow.
//
// If a later step runs out of time, the page ends where the previous step did. A step that
// fails must therefore leave the page and its cursor unchanged.
func ScanPage(pageSize, scanLimit int, step func(n int) (done bool, err error)) error {
	start := time.Now()
	n := max(pageSize+pageSize/4, 1)
	for left := scanLimit; left > 0; n = NextScanStep(n) {
		done, err := step(min(n, left))
		late := time.Since(start) >= ScanTimeLimit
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

// NextScanStep returns the size of the step that follows one of n rows.
func NextScanStep(n int) int { return min(4*n, maxStep) }
