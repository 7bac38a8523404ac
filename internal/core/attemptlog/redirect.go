package attemptlog

import (
	"strconv"

	"github.com/surehook/surehook"
)

// ErrorWithoutTarget returns an attempt's error without the target of a redirect. The
// receiver chose that text, so it can contain secrets or the event's data.
func ErrorWithoutTarget(a *surehook.Attempt) string {
	if a.Code != surehook.Redirect {
		return a.Error
	}
	return "responded with " + strconv.Itoa(a.HTTPStatus) + "; redirects aren't followed"
}

// ErrorWithoutTargetSQL is ErrorWithoutTarget for a row of attempts.
const ErrorWithoutTargetSQL = `CASE WHEN code = 'redirect' THEN 'responded with ' || http_status || '; redirects aren''t followed' ELSE error END`
