package display

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/agents"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/paging"
)

// Sentinel is a sentinel, with the methods that pages need.
type Sentinel sentinel.View

// GetSentinel reads a sentinel.
func GetSentinel(v *session.Visit, id string) (Sentinel, error) {
	w, err := session.Call(v, v.Service.Agents.GetSentinel, apitypes.ByID{ID: id})
	return Sentinel(w), err
}

// ListSentinels reads a page of sentinels.
func ListSentinels(v *session.Visit, in agents.ListSentinelsRequest) (paging.List[Sentinel], error) {
	l, err := session.Call(v, v.Service.Agents.ListSentinels, in)
	return tables.MapItems(paging.List[sentinel.View]{Items: l.Sentinels, Next: l.Next}, func(w sentinel.View) Sentinel { return Sentinel(w) }), err
}

// SessionLink is the page of its session.
func (w Sentinel) SessionLink() string {
	return SessionLink(w.Target.SessionID, w.TenantID, w.PartnerID)
}

// Pulled reports whether the sentinel's events wait in a session's inbox.
func (w Sentinel) Pulled() bool { return w.Target.Kind == "session" }

// Name returns the sentinel's display name.
func (w Sentinel) Name() string {
	if w.Label != "" {
		return w.Label
	}
	if len(w.Match) == 0 {
		return w.ID
	}
	if n := len(w.Match) - 1; n > 0 {
		return fmt.Sprintf("%s and %d more", w.Match[0].Subject, n)
	}
	return w.Match[0].Subject
}

// Host returns the host of the sentinel's webhook.
func (w Sentinel) Host() string { return Endpoint{URL: w.Target.URL}.Host() }

// Address returns the callback URL without secrets.
func (w Sentinel) Address() string { return Endpoint{URL: w.Target.URL}.Address() }

// Because explains the sentinel's status, and what to do about it.
func (w Sentinel) Because() Explanation { return sentinelStates[w.Status] }

// Ended reports whether the sentinel no longer matches events.
func (w Sentinel) Ended() bool { return w.Status == "expired" || w.Status == "orphaned" }

// SessionLink returns the path of a pull session's page.
func SessionLink(id, tenant, partner string) string {
	q := url.Values{}
	if tenant != "" {
		q.Set("tenant_id", tenant)
	} else if partner != "" {
		q.Set("partner_id", partner)
	}
	if len(q) == 0 {
		return "/sessions/" + format.Segment(id)
	}
	return "/sessions/" + format.Segment(id) + "?" + q.Encode()
}

// PullCommand returns a shell command that pulls events, with names escaped for the shell. The portal
// shows only the request, because it gives a tenant neither a key nor the API's address.
func PullCommand(v *session.Visit, collection, id string, q url.Values) string {
	path := "/v1/" + collection + "/" + format.Segment(id) + "/events"
	q = forms.Only(q, "tenant_id", "partner_id")
	q.Set("wait", "60")
	if v.Portal() {
		return "GET " + path + "?" + q.Encode()
	}
	return `curl -H "Authorization: Bearer $SUREHOOK_KEY" "$SUREHOOK_URL` + strings.ReplaceAll(path, "$", "%24") + "?" + q.Encode() + `"`
}
