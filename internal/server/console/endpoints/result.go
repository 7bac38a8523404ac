package endpoints

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
)

// result is the part of a form's outcome that must not be in a URL. A cookie carries it through the
// redirect, possibly to a node of another release, so keep the names of its fields.
type result struct {
	Secret         string
	Rotated        bool
	SecondaryOffer string // set if a rotation left the old secret in the secondary signature
	Unsent         string // why the test of a new endpoint was not sent
}

// AboutSecret reports whether the page starts with a secret, or says that it is gone. That part
// has its own button for a test.
func (p Page) AboutSecret() bool { return p.Result.Secret != "" || p.SecretGone }

// showResult leads to the endpoint's page, which shows the result.
func showResult(v *session.Visit, id string, query url.Values, r result) error {
	path := "/endpoints/" + format.Segment(id)
	if r == (result{}) {
		return v.Redirect(path + "?" + query.Encode())
	}
	err := v.RedirectWithSecret(path, query, r)
	if errors.Is(err, session.ErrSecretTooLarge) { // only a secret that the user chose is that long
		v.R.SetPathValue("id", id)
		return Render(v, http.StatusOK, Page{Result: r})
	}
	return err
}

// secretQuery returns the parameters that select a page with a secret, or none for other pages.
func secretQuery(v *session.Visit) url.Values {
	if v.Query(session.ReceiptParam) == "" {
		return url.Values{}
	}
	return forms.Only(v.R.URL.Query(), session.ReceiptParam, "done", "tab")
}

// ShowCreated leads to the page of a new endpoint, with its secret. It can send a test first.
func ShowCreated(v *session.Visit, e display.Endpoint, secret string, test bool) error {
	var r result
	if e.UsesSecret() {
		r.Secret = secret
	}
	query := url.Values{"done": {"created"}}
	if test {
		v.R.SetPathValue("id", e.ID)
		attempt, err := sendTest(v, testPage{})
		if err != nil {
			r.Unsent = unsentNote(err)
		} else {
			query.Set("tested", attempt.EventID)
		}
	}
	return showResult(v, e.ID, query, r)
}
