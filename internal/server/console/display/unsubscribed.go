package display

import (
	"strconv"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// SavedPath returns the page that follows a change of an endpoint. Its query carries the
// count of pending deliveries that no longer match, for ReadUnsubscribed.
func SavedPath(saved endpoints.WebhookView) string {
	path := "/endpoints/" + format.Segment(saved.ID) + "?done=saved"
	if u := saved.Unsubscribed; u != nil {
		path += "&unsubscribed=" + strconv.Itoa(u.Pending.Min()) + "&more=" + strconv.FormatBool(u.More)
	}
	return path
}

// ReadUnsubscribed returns the count that SavedPath has put in the query, or nil.
func ReadUnsubscribed(v *session.Visit) *endpoints.Unsubscribed {
	pending, err := strconv.Atoi(v.Query("unsubscribed"))
	if err != nil || pending < 0 {
		return nil
	}
	return endpoints.NewUnsubscribed(pending, v.Query("more") == "true")
}
