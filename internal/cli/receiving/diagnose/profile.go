package diagnose

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/signing"
)

// ErrNothingSigned means that a profile has neither a signature nor a header with the secret.
var ErrNothingSigned = errors.New("the profile has no signature and no {secret} header, so a secret cannot verify its requests")

// ProfileInput is Input for a custom profile.
type ProfileInput struct {
	Format    *recorded.Format
	Receiver  recorded.Receiver
	Secrets   []string // as the endpoint has them
	Request   *recorded.Request
	Now       time.Time
	Tolerance time.Duration // applies to times that are signed; 0 accepts any age
}

// JudgeProfile is Judge for a custom profile. Every signature of the profile must match.
func JudgeProfile(in ProfileInput) (Verdict, error) {
	if !in.Format.Authenticates() {
		return Verdict{}, ErrNothingSigned
	}
	var keys []*wire.Keys
	for _, secret := range in.Secrets {
		k, err := wire.ParseKeys(in.Format.Profile(), secret)
		if err != nil {
			return Verdict{}, err
		}
		keys = append(keys, k)
	}
	result := in.Format.Verify(in.Request, in.Receiver, keys...)
	if len(result.Failures) > 0 {
		return Verdict{Reason: errors.New(result.Failures[0].Message), Causes: explainProfile(in, keys, result)}, nil
	}
	v := Verdict{Matches: true}
	for _, at := range result.SignedTimes {
		switch age := in.Now.Sub(at); {
		case in.Tolerance <= 0, age.Abs() <= in.Tolerance:
			continue
		case at.IsZero():
			v.Reason = errors.New("the body does not have the profile's time field")
			v.Causes = causesOf(result.Problems)
			return v, nil
		case age > 0:
			v.Reason = signing.ErrTooOld
		default:
			v.Reason = signing.ErrTooNew
		}
		v.Causes = append(causesOf(result.Problems), skewAt(at, in.Now, in.Tolerance))
		return v, nil
	}
	v.Valid = true
	return v, nil
}

func causesOf(differences []recorded.Difference) (causes []Cause) {
	for _, d := range differences {
		causes = append(causes, Cause{Code: string(d.Kind), Text: d.Message, Advice: d.Hint})
	}
	return causes
}

// explainProfile names the one change to the secret or the body that makes the request valid, or
// else lists what is wrong with it.
func explainProfile(in ProfileInput, keys []*wire.Keys, result recorded.Verification) []Cause {
	if cause := findSlip(in, keys); cause != nil {
		return []Cause{*cause}
	}
	causes := causesOf(slices.Concat(result.Failures, result.Problems))
	for i, d := range result.Failures {
		if other := lookalike(in.Request.Header, d.Header); d.Kind == recorded.MissingHeader && other != "" {
			causes[i].Advice = fmt.Sprintf("the request has the similar header %s; check whether a proxy or framework renamed it", other)
		}
	}
	mismatch := slices.ContainsFunc(result.Failures, func(d recorded.Difference) bool { return d.Kind == recorded.NoMatch })
	if mismatch && in.Format.Profile().Uses(profiles.URL) {
		causes = append(causes, Cause{Code: "signed_url", Text: "the profile uses {url}, which a proxy or a tunnel may have changed",
			Advice: "pass the endpoint's URL in --url, exactly as it is registered"})
	} else if mismatch && in.Format.Profile().Uses(profiles.Path) {
		causes = append(causes, Cause{Code: "signed_url", Text: "the profile uses {path}, which a proxy or a tunnel may have changed",
			Advice: "pass the endpoint's URL in --url"})
	}
	return causes
}

func findSlip(in ProfileInput, keys []*wire.Keys) (found *Cause) {
	if len(in.Request.Body) > maxTried {
		return nil
	}
	matches := func(r *recorded.Request, keys ...*wire.Keys) bool {
		return found == nil && len(in.Format.Verify(r, in.Receiver, keys...).Failures) == 0
	}
	for _, secret := range in.Secrets {
		textSlips(secret, func(key []byte, cause *Cause) {
			if k, err := wire.ParseKeys(in.Format.Profile(), string(key)); err == nil && matches(in.Request, k) {
				found = cause
			}
		})
	}
	for _, other := range bodyAxis(Input{Body: in.Request.Body})[1:] {
		changed := *in.Request
		changed.Body = other.body
		if matches(&changed, keys...) {
			found = other.what
		}
	}
	return found
}
