package inbound

import (
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/signing"
)

func TestAWrongSecretIsAFailureUntilASignatureIsValid(t *testing.T) {
	s := open(t)
	const requests = 20
	for _, provider := range providers {
		for range requests {
			s.post(signed(provider, unknown, "1", sample("1"), time.Now()), 401)
		}
		s.wantStatus(provider, status{state: source.Blocked, counts: source.Counts{Refused: requests}, lastError: "secret"})
		if reason := s.tracker.Statuses()[provider].Reason(); reason != source.ReasonSignature {
			t.Errorf("%s: the reason is %q", provider, reason)
		}
		s.post(now(provider, "1", sample("1")), 200)
		s.wantStatus(provider, status{state: source.Running, counts: source.Counts{Accepted: 1, Refused: requests}, lastError: "secret"})
	}
	log := s.log.String()
	if strings.Count(log, "\n") != len(providers) || strings.Count(log, "reason=signature") != len(providers) {
		t.Errorf("want one line for each source, got %s", log)
	}
}

func stateAfter(h *health, d time.Duration) source.State {
	<-time.After(d)
	synctest.Wait()
	state, _, _ := h.status.Local()
	return state
}

func TestASecretThatTheProviderChangesIsAFailure(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		h := newHealth(source.NewStatus(), slog.New(slog.DiscardHandler))
		h.verified()
		for range provenRejections {
			h.rejected(signing.ErrNoMatch)
		}
		for _, step := range []struct {
			after time.Duration
			want  source.State
		}{{validFor - time.Second, source.Running}, {time.Second, source.Blocked}, {rejectionExpiry, source.Running}} {
			if state := stateAfter(h, step.after); state != step.want {
				t.Errorf("%s after another %v, want %s", state, step.after, step.want)
			}
		}
	})
}

func TestStrangersAreNoFailure(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 0))
		h := newHealth(source.NewStatus(), slog.New(slog.DiscardHandler))
		for range 500 {
			h.verified()
			// A busy source can get many bad signatures, and a quiet one a few. Unsigned requests never count.
			bad := random.IntN(100)
			pause := time.Duration(random.Int64N(int64(validFor)))
			if random.IntN(2) == 0 {
				bad = random.IntN(provenRejections)
				pause = time.Duration(random.Int64N(int64(24 * time.Hour)))
			}
			for range bad {
				h.rejected(signing.ErrNoMatch)
				h.rejected(signing.ErrMissingHeader)
			}
			if state := stateAfter(h, pause); state != source.Running {
				t.Fatalf("%s after %d bad signatures and %v", state, bad, pause)
			}
		}
	})
}
