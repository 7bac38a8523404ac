package request

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire"
)

// compileAuth decrypts the endpoint's credentials, if it has any.
func (s *Sender) compileAuth(r *Route) {
	if r.Credentials == (surehook.Credentials{}) || r.broken != surehook.OK {
		return
	}
	plain, err := credential.OpenSecrets(routeKeyring{s.opt.Keyring, r}, r.Endpoint)
	if err == nil {
		if !wire.SendsBasicAuth(r.Endpoint) {
			plain.BasicAuth = nil
		}
		r.auth, err = auth.NewSender(s.opt.Client, plain, s.tokens.For(r.Key, plain, s.opt.Now), s.userAgent(r))
	}
	if err != nil {
		r.broken, r.reason = surehook.SecretUnavailable, err.Error()
		s.opt.Logger.Error("cannot load an endpoint's credentials", "webhook_id", r.ID, "error", err)
		return
	}
	r.keys.Secondary = plain.SecondarySignature
	r.auth.SuccessStatuses = retry.SuccessStatuses(r.Endpoint)
	if plain.Destination != nil {
		r.auth.UseDestination(s.opt.AWS, r.Endpoint)
	}
}

// exchange sends a request with the endpoint's credentials and applies its extra
// success statuses to the result.
func (s *Sender) exchange(ctx context.Context, r *Route, a *surehook.Attempt, req *egress.Request) (res egress.Result) {
	req.Method = r.Method
	req.ResendOnIdleClose = r.profile.ResendOnIdleClose
	if r.auth == nil {
		res = s.opt.Client.Do(ctx, req)
	} else {
		res = r.auth.Do(ctx, req, a.CreatedAt)
	}
	switch {
	case res.Code == surehook.TokenFailed:
		a.RequestRecord = nil // the outcome is not that of a request to the receiver
	case r.extraSuccess(res.Status):
		res.Code, res.Err = surehook.OK, ""
	}
	return res
}

// ConnectionSettings returns an empty request with the route's target, timeouts and TLS settings.
func (r *Route) ConnectionSettings() *egress.Request {
	req := r.newRequest(nil, nil, Params{})
	if r.auth != nil {
		req.TLS = r.auth.TLS()
	}
	return req
}

func (r *Route) extraSuccess(status int) bool {
	return status >= 300 && slices.Contains(retry.SuccessStatuses(r.Endpoint), status)
}
