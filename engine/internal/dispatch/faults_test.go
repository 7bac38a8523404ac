package dispatch

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/seal"
)

// foreign is a value under a master key that someKeys lacks, and damaged is one that no key opens.
const (
	foreign = "pm1.OTHERKEY.AAAAAAAAAAAAAAAA.AAAAAAAAAAAAAAAAAAAAAA"
	damaged = "pm1.damaged"
)

type someKeys struct{ openKeys }

func (k someKeys) Open(table, column, row, sealed string) ([]byte, error) {
	switch sealed {
	case foreign:
		return nil, seal.ErrUnknownKey
	case damaged:
		return nil, seal.ErrFormat
	}
	return k.openKeys.Open(table, column, row, sealed)
}

func withSomeKeys(o *Options) { o.Keyring = someKeys{} }

func (k *desk) recordedAttempts() (n int) {
	k.m.set(func() {
		for _, tries := range k.m.tries {
			n += tries
		}
	})
	return n
}

// wantFault checks the only listed fault. An empty kind means none.
func (k *desk) wantFault(kind engineparts.FaultKind, cause string) {
	k.t.Helper()
	got := k.Faults.Current()
	if kind == "" && len(got) == 0 {
		return
	}
	if len(got) != 1 || got[0].Kind != kind || !strings.Contains(got[0].Cause, cause) {
		k.t.Errorf("the faults are %+v, want %q with %q", got, kind, cause)
	}
}

func TestAnEndpointThatThisNodeCannotServeIsHeld(t *testing.T) {
	for name, tc := range map[string]struct {
		spoil func(*surehook.Endpoint)
		kind  engineparts.FaultKind
		cause string
	}{
		"the secret":       {func(e *surehook.Endpoint) { e.Secrets.Current = foreign }, engineparts.SecretUnavailable, "OTHERKEY"},
		"a damaged secret": {func(e *surehook.Endpoint) { e.Secrets.Current = damaged }, engineparts.SecretUnavailable, "damaged"},
		"the URL":          {func(e *surehook.Endpoint) { e.URL += "#sealed:" + foreign }, engineparts.SecretUnavailable, "OTHERKEY"},
		"a password": {func(e *surehook.Endpoint) {
			e.Credentials.BasicAuth = &surehook.BasicAuth{Username: "u", Password: foreign}
		}, engineparts.SecretUnavailable, "OTHERKEY"},
		"batches": {func(e *surehook.Endpoint) {
			e.Secrets.Current = foreign
			e.Batch.MaxEvents = 4
		}, engineparts.SecretUnavailable, "OTHERKEY"},
		"a later destination": {func(e *surehook.Endpoint) {
			e.Credentials.Destination = &surehook.Destination{Type: "pubsub"}
		}, engineparts.DestinationUnknown, "pubsub"},
		"a missing profile": {func(e *surehook.Endpoint) { e.Profile = "lost" }, engineparts.ProfileMissing, "lost"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(k *desk) {
				good := *k.endpoint(1)
				k.endpoint(2)
				k.change(1, tc.spoil)
				for range 10 {
					k.publish(1, 1, 2)
				}
				after(5*schedule.FaultRetry + time.Second)
				want(t, "attempts, all of the other endpoint", k.recordedAttempts(), 10)
				want(t, "pending deliveries", k.left(), 10)
				k.wantFault(tc.kind, tc.cause)
				if stats, _ := k.LaneStats(1); stats.Waiting != schedule.WaitHeld {
					t.Errorf("the lane waits for %q, want held", stats.Waiting)
				}
				k.change(1, func(e *surehook.Endpoint) {
					good.Version = e.Version
					*e = good
				})
				after(time.Second)
				want(t, "requests after the correction", k.w.count(host(1)), 10)
				k.wantFault("", "")
			}, withSomeKeys, func(o *Options) { o.Window = windowOf(24 * time.Hour) })
		})
	}
}

// outage makes requests fail with a suspect, whose check fails while down is set.
func outage(k *desk, kind egress.DependencyKind, down *atomic.Bool) {
	suspect := egress.NewDependency(kind, func(context.Context) error {
		if down.Load() {
			return errors.New("it is down")
		}
		return nil
	})
	k.w.use(func(context.Context, string, string) egress.Result {
		return egress.Result{Code: surehook.DNS, Err: "no response", Suspect: suspect}
	})
}

func TestAnOutageOfTheOperatorsNetworkUsesNoAttempts(t *testing.T) {
	oauth := func(e *surehook.Endpoint) {
		e.Credentials.OAuth2 = &surehook.OAuth2{TokenURL: "http://127.0.0.9:9000/token", ClientID: "id"}
	}
	for name, tc := range map[string]struct {
		dependency egress.DependencyKind
		kind       engineparts.FaultKind
	}{
		"resolver": {egress.NameServers, engineparts.ResolverUnreachable},
		"proxy":    {egress.Proxy, engineparts.ProxyUnreachable},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(k *desk) {
				var down atomic.Bool
				down.Store(true)
				outage(k, tc.dependency, &down)
				k.endpoint(1)
				k.endpoint(2, oauth)
				for range 10 {
					k.publish(1, 1, 2)
				}
				after(10*time.Minute + 10*time.Second)
				want(t, "attempts", k.recordedAttempts(), 0)
				k.wantFault(tc.kind, "it is down")
				if counted := k.stops.since(1, time.Hour, time.Now()); counted > schedule.FaultRetry {
					t.Errorf("%s of the outage would count towards disabling", counted)
				}
				k.w.use(func(context.Context, string, string) egress.Result {
					return egress.Result{Status: 200, Body: []byte(`{"access_token":"t"}`)}
				})
				down.Store(false)
				after(outageCheck + time.Second)
				want(t, "pending deliveries, although they are older than the replay window", k.left(), 0)
				want(t, "attempts", k.recordedAttempts(), 20)
				k.wantFault("", "")
			}, func(o *Options) { o.Window = windowOf(time.Minute) })
		})
	}
}

func TestACustomersOwnDNSFailureCounts(t *testing.T) {
	bubble(t, func(k *desk) {
		outage(k, egress.NameServers, new(atomic.Bool))
		k.endpoint(1)
		k.publish(1, 1)
		after(2 * time.Hour)
		want(t, "attempts", k.recordedAttempts(), 4)
		k.wantFault("", "")
	})
}

func TestAFixedScheduleKeepsItsRulesDuringAFault(t *testing.T) {
	bubble(t, func(k *desk) {
		var down atomic.Bool
		down.Store(true)
		outage(k, egress.NameServers, &down)
		k.endpoint(1, func(e *surehook.Endpoint) { e.Profile = "pylota" })
		k.publish(1, 1)
		after(10 * time.Second)
		want(t, "attempts during the outage", k.recordedAttempts(), 2)
		k.wantFault(engineparts.ResolverUnreachable, "")

		down.Store(false)
		k.change(1, func(e *surehook.Endpoint) { e.Secrets.Current = foreign })
		after(2 * time.Hour)
		want(t, "attempts without the key", k.recordedAttempts(), 4)
		k.wantFault(engineparts.SecretUnavailable, "OTHERKEY")
	}, withSomeKeys)
}

func TestANodeWithoutTheKeyLeavesDeliveriesToTheOthers(t *testing.T) {
	s := &twoNodes{}
	bubble(t, func(k *desk) {
		e := k.endpoint(1, func(e *surehook.Endpoint) { e.Secrets.Current = foreign })
		k.publish(1, 1)
		after(time.Second)
		if s.announced.Load() == 0 {
			t.Error("the released delivery was not announced")
		}
		if target := k.Reserve([]*surehook.Endpoint{e}, 1)[0]; target.Owned || !target.Remote {
			t.Errorf("a new delivery gets %+v, want it left to other nodes", target)
		}
	}, withSomeKeys, func(o *Options) {
		s.model = o.Store.(*model)
		o.Store = s
	})
}
