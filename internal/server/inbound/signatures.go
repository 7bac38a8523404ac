package inbound

import (
	"errors"
	"fmt"
	"time"

	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/signing"
)

// Anyone can send a bad signature, so only an unbroken series of them is a failure.
const (
	// unprovenRejections make a failure if no signature was valid since the start.
	unprovenRejections = 3
	// provenRejections make a failure otherwise, once the last valid signature is validFor old.
	provenRejections = 5
	validFor         = time.Minute
	// rejectionExpiry ends such a series, so that a stranger cannot mark a quiet source for good.
	rejectionExpiry = time.Hour
)

// signatureWatch tells a wrong secret from strangers' requests.
type signatureWatch struct {
	validAt    time.Time // zero until a signature is valid
	rejections int       // since then
	rejectedAt time.Time
	cause      error // of the latest rejection
}

func (w *signatureWatch) addValid(now time.Time) {
	*w = signatureWatch{validAt: now}
}

func (w *signatureWatch) addRejected(cause error, now time.Time) {
	anonymous := errors.Is(cause, signing.ErrMissingHeader) || errors.Is(cause, errNoCredential)
	if w.proven() && anonymous {
		return // the provider is known to sign its requests
	}
	if w.expired(now) {
		w.rejections = 0
	}
	w.rejections++
	w.rejectedAt = now
	w.cause = cause
}

func (w *signatureWatch) proven() bool { return !w.validAt.IsZero() }

func (w *signatureWatch) expired(now time.Time) bool {
	return w.proven() && now.Sub(w.rejectedAt) >= rejectionExpiry
}

// failure returns why the source is blocked, or nil if it is not. The result changes at
// until, if that is not zero, even without another request.
func (w *signatureWatch) failure(now time.Time) (until time.Time, err error) {
	switch {
	case w.rejections < unprovenRejections:
		return time.Time{}, nil
	case !w.proven():
		return time.Time{}, w.describe()
	case w.rejections < provenRejections, w.expired(now):
		return time.Time{}, nil
	case now.Sub(w.validAt) < validFor:
		return w.validAt.Add(validFor), nil
	}
	return w.rejectedAt.Add(rejectionExpiry), w.describe()
}

// describe uses fixed texts, because the request is not authentic.
func (w *signatureWatch) describe() error {
	advice := "the signature does not match; check the source's secret"
	switch {
	case errors.Is(w.cause, errTwilioSignature):
		advice = errTwilioSignature.Error()
	case errors.Is(w.cause, errNoCredential), errors.Is(w.cause, errWrongCredential):
		advice = w.cause.Error() + "; check the source's secret, and its header or username"
	case errors.Is(w.cause, recorded.ErrLayout):
		advice = w.cause.Error() + "; check the source's content, value and headers"
	case errors.Is(w.cause, signing.ErrMissingHeader):
		advice = "a signature header is missing; check the source's provider, and that the sender has a secret"
	case errors.Is(w.cause, signing.ErrTooOld), errors.Is(w.cause, signing.ErrTooNew), errors.Is(w.cause, signing.ErrMalformedTimestamp):
		advice = "the signature's timestamp is not current; check the clocks"
	}
	return source.WithReason(source.ReasonSignature, fmt.Errorf("the last %d requests got 401: %s", w.rejections, advice))
}
