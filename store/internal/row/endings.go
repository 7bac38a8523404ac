package row

import (
	"encoding/json"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// notEnded is the result of CountedAsSQL for a delivery that has never ended.
const notEnded = "-"

// CountedAsSQL returns an expression for what a delivery counts as so far, which ParseCountedAs reads.
// attempts is a FROM item a with the delivery's attempts, and cancellation one with its cancellation.
//
// A cancellation's own attempt is left out, because it stays when a replay withdraws the cancellation.
func CountedAsSQL(attempts, cancellation string) string {
	const canceled = `'` + string(surehook.CanceledDelivery) + `'`
	return `coalesce((SELECT CASE WHEN a.` + IsSucceeded + ` THEN '' ELSE a.code END FROM ` + attempts + `
		WHERE a.` + IsSucceeded + ` AND a.` + NotTest + ` OR a.` + IsDead + ` AND a.` + Decisive + ` AND a.code <> ` + canceled + `
		ORDER BY a.status, a.number LIMIT 1), (SELECT ` + canceled + ` FROM ` + cancellation + `), '` + notEnded + `')`
}

// ParseCountedAs decodes the result of CountedAsSQL.
func ParseCountedAs(text string) storage.Ending {
	if text == notEnded {
		return storage.NotEnded
	}
	return storage.EndingOf(surehook.Code(text))
}

// NoDelays is the stored form of an empty histogram.
const NoDelays = `{}`

// Histogram returns the stored form of a histogram: a JSON object with a count for each bucket.
func Histogram(h storage.Histogram) string {
	if len(h) == 0 {
		return NoDelays
	}
	b, _ := json.Marshal(h) // numbers always marshal
	return string(b)
}

// ParseHistogram reverses Histogram. Damaged text gives an empty histogram.
func ParseHistogram(text string) (h storage.Histogram) {
	if json.Unmarshal([]byte(text), &h) != nil {
		return nil
	}
	return h
}
