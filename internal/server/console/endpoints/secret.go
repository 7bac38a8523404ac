package endpoints

import (
	"math"
	"net/url"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/endpoints"
)

// rotate replaces the secret, and shows the new one unless the user chose it.
func rotate(v *session.Visit) error {
	hours, ok := forms.Number(v.R.PostForm.Get("overlap_hours"))
	if !ok {
		return ShowRefused(v, forms.Refused(map[string]string{"overlap_hours": "must be between 0 and 168 hours"}))
	}
	e, err := display.EndpointInPath(v)
	if err != nil {
		return err
	}
	in := endpoints.RotateSecretRequest{ByWebhook: v.ByWebhook(), Idempotency: v.Once()}
	in.Body.OverlapHours = &hours
	in.Body.Secret = v.R.PostForm.Get("new_secret")
	if !e.ResolvedProfile().TextSecret() { // white space cannot be a part of an encoded key
		in.Body.Secret = strings.TrimSpace(in.Body.Secret)
	}
	out, err := session.Call(v, v.Service.Endpoints.RotateSecret, in)
	if err != nil {
		return ShowRefused(v, err)
	}
	r := result{Rotated: true}
	if out.SecondaryUsesOldSecret {
		r.SecondaryOffer, err = v.Service.Endpoints.OfferSecondarySecret(in.ID, out.Secret)
		if err != nil {
			return err
		}
	}
	if in.Body.Secret == "" {
		r.Secret = out.Secret
	}
	return showResult(v, in.ID, url.Values{"done": {"rotated"}}, r)
}

// replaceSecondary accepts the offer that rotate made.
func replaceSecondary(v *session.Visit) error {
	in := endpoints.AcceptOfferRequest{ByWebhook: v.ByWebhook(), Offer: v.R.PostForm.Get("offer")}
	if _, err := session.Call(v, v.Service.Endpoints.AcceptSecondarySecret, in); err != nil {
		return ShowRefused(v, err)
	}
	return v.Redirect("/endpoints/" + format.Segment(in.ID) + "?done=secondary")
}

// DefaultOverlap is the rotation form's first value in hours.
func (p Page) DefaultOverlap() string {
	hours := math.Floor(p.Endpoint.ResolvedProfile().OverlapDefault.Hours()*100) / 100
	return strconv.FormatFloat(hours, 'f', -1, 64)
}

func revokePrevious(v *session.Visit) error {
	if !v.Confirmed() {
		return ShowRefused(v, forms.Refused(map[string]string{"old": "Select the checkbox to confirm."}))
	}
	if err := session.CallNoResult(v, v.Service.Endpoints.RevokePreviousSecret, v.ByWebhook()); err != nil {
		return err
	}
	return v.Redirect("/endpoints/" + format.Segment(v.R.PathValue("id")) + "?done=revoked")
}

// revealSecret shows the current secret in the same way as a new one.
func revealSecret(v *session.Visit) error {
	out, err := session.Call(v, v.Service.Endpoints.RevealSecret, v.ByWebhook())
	if refused, ok := forms.InvalidInput(err); ok {
		return Render(v, refused.Status, Page{Problem: "The secret cannot be revealed: " + refused.Detail})
	}
	if err != nil {
		return err
	}
	return showResult(v, v.ByWebhook().ID, url.Values{"tab": {"settings"}}, result{Secret: out.Secret})
}
