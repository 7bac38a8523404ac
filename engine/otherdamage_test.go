package engine_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

func TestAMissingEventDoesNotBlockItsSequence(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		b.hook(r, func(w *engine.Webhook) {
			w.Ordered = true
			w.Limits.Paused = true
		})
		for _, id := range []string{"e1", "e2", "e3"} {
			_, err := b.Publish(t.Context(), surehook.Event{ID: id, Type: "a", Owner: "o", Data: []byte(`{}`)})
			b.require(err)
		}
		b.restartAfter(`DELETE FROM surehook.events WHERE id = 'e2'; UPDATE surehook.endpoints SET limits = '{}'`)
		if got := ids(r.Wait(t, 2)); !slices.Equal(got, []string{"e1", "e3"}) {
			t.Errorf("the receiver got %v, want e1 and e3", got)
		}
	})
}

func TestOtherDamagedRowsStopNoStartOrList(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r)
		b.publish("a", `{}`)
		r.Wait(t, 1)
		b.require(b.store.CreateKey(t.Context(), &storage.APIKey{ID: "key_a", Hash: []byte("a"), Permissions: []string{"read"}}, nil))
		enginetest.WaitRecorded(t, b.Engine)
		b.runJobs("clock checkpoint")
		attemptDamage := `status = 99`
		if dsn == "" { // PostgreSQL's type allows no other length
			attemptDamage += `, id = x'ff00'`
		}
		b.restartAfter(`UPDATE surehook.attempts SET ` + attemptDamage + `;
			UPDATE surehook.api_keys SET permissions = '[';
			UPDATE surehook.settings SET value = substr(value, 2) WHERE name = 'clock_checkpoint';
			DELETE FROM surehook.endpoint_secrets`)

		key, err := b.store.KeyByHash(t.Context(), []byte("a"))
		b.require(err)
		if len(key.Permissions) > 0 {
			t.Errorf("the damaged key has the permissions %v, want none", key.Permissions)
		}
		b.publish("a", `{}`)
		b.until("the missing secret is listed", func() bool { return len(engineparts.Of(b.Engine).Faults.Current()) == 1 })
		if attempts := b.attempts(ep); len(attempts) != 1 || attempts[0].Status != surehook.AttemptFailed {
			t.Errorf("the attempts are %+v, want only the damaged one, as failed", attempts)
		}
	})
}

func TestADamagedSchemaOrExampleAffectsOnlyItsType(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		for _, name := range []string{"a.example", "a.schema", "a.sound"} {
			b.require(storetest.PutEventType(t.Context(), b.store, &surehook.EventType{Name: name, Example: []byte(`{}`), Schema: []byte(`{}`), Validate: true}, nil))
		}
		b.restartAfter(`UPDATE surehook.event_types SET example = '{x' WHERE name = 'a.example';
			UPDATE surehook.event_types SET schema = '{x' WHERE name = 'a.schema'`)
		types, err := b.store.EventTypes(t.Context())
		b.require(err)
		var got []string
		for _, et := range types {
			got = append(got, fmt.Sprintf("%s,%s,%t,%t", et.Example, et.Schema, et.Validate, et.Attributes != nil && et.Attributes.Archived))
		}
		if want := []string{",{},true,true", "{},,false,true", "{},{},true,false"}; !slices.Equal(got, want) {
			t.Errorf("the types' examples, schemas, validation and archiving are %q, want %q", got, want)
		}
	})
}

func TestADamagedStatusKeepsItsTenantSuspended(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.require(b.store.PutTenant(t.Context(), &surehook.Tenant{ID: "acme", Suspended: new(true)}, nil))
		b.restartAfter(`UPDATE surehook.tenants SET status = 'suspenxed'`)
		tenant, err := b.store.Tenant(t.Context(), "acme")
		b.require(err)
		held, err := engineparts.Of(b.Engine).Store.Holds(t.Context(), storage.Holds{})
		b.require(err)
		if !tenant.IsSuspended() || !slices.Contains(held.Tenants, "acme") {
			t.Errorf("the tenant is %+v, and the suspended tenants are %v, want it suspended", tenant, held.Tenants)
		}
	})
}

// Only SQLite can store text in such a column, and reads it as zero.
func TestTextInANumberColumnGrantsAndLosesNothing(t *testing.T) {
	b := startOn(t, "", keep30Days)
	ctx := t.Context()
	ep, _ := b.hook(receivertest.New(t, nil), onlyType("held"))
	b.require(b.store.PutTenant(ctx, &surehook.Tenant{ID: "acme", EventsDays: 90}, nil))
	b.require(b.store.PutPartner(ctx, &surehook.Partner{ID: "reseller", Suspended: true}, false, nil))
	b.require(b.store.CreateKey(ctx, &storage.APIKey{ID: "key_a", Hash: []byte("a"), Permissions: []string{"read"}, RevokedAt: b.now()}, nil))
	old := b.publishFor("acme", "a")
	b.leap(45 * day)
	b.restartAfter(`UPDATE tenants SET events_days = 'x'; UPDATE partners SET suspended = 'x';
		UPDATE api_keys SET revoked_at = 'x'; UPDATE endpoints SET enabled = 'x'`)

	b.prune()
	if !b.there(old) {
		t.Error("the tenant's event was deleted, want it kept")
	}
	key, err := b.store.KeyByHash(ctx, []byte("a"))
	b.require(err)
	if len(key.Permissions) > 0 {
		t.Errorf("the revoked key has the permissions %v, want none", key.Permissions)
	}
	partner, err := b.store.Partner(ctx, "reseller")
	b.require(err)
	suspended, err := b.store.SuspendedPartners(ctx)
	b.require(err)
	if !partner.Suspended || len(suspended) != 1 {
		t.Errorf("the partner is %+v, and the suspended partners are %v, want it suspended", partner, suspended)
	}
	b.publishFor("acme", "held")
	if damaged := engineparts.Of(b.Engine).DamagedEndpoints(); len(damaged) != 1 || damaged[0].ID != ep.ID {
		t.Errorf("the damaged endpoints are %v, want %s", damaged, ep.ID)
	}
	b.restartAfter(`UPDATE endpoints SET enabled = 1`)
	b.until("the held event's attempt", func() bool { return len(b.attempts(ep)) > 0 })
}

func TestADamagedUsageRowAffectsOnlyItsTenant(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.restartAfter(fmt.Sprintf(`INSERT INTO surehook.usage_days (day, tenant, partner, events, bytes, deliveries, attempts)
			VALUES (%[1]d, 'damaged', '', %[2]d, 0, 0, 0), (%[1]d + 1, 'damaged', '', %[2]d, 0, 0, 0)`, storage.DayOf(b.now()), int64(math.MaxInt64)))
		b.publishFor("damaged", "a")
		sound := storage.TenantDay{Tenant: "sound", Day: storage.DayOf(b.now())}
		b.publishFor(sound.Tenant, "a")
		nextDay := storage.TenantDay{Tenant: sound.Tenant, Day: sound.Day + 1} // midnight may have passed

		parts := engineparts.Of(b.Engine)
		b.until("the other tenant's count", func() bool {
			totals, err := parts.Store.UsageTotals(t.Context(), []storage.TenantDay{sound, nextDay})
			b.require(err)
			return totals[sound].Events+totals[nextDay].Events == 1
		})
		b.until("the job to name the tenant", func() bool {
			err := enginetest.TryJob(t, b.Engine, "usage counts")
			return err != nil && strings.Contains(err.Error(), `"damaged"`)
		})
	})
}

func TestADamagedKeySettingIsNamedAndCanBeReplaced(t *testing.T) {
	for _, setting := range []string{seal.CheckSetting, seal.EventIDKey} {
		t.Run(setting, func(t *testing.T) {
			b := startOn(t, "")
			r := receivertest.New(t, nil)
			b.hook(r)
			b.require(b.Stop(t.Context()))
			_, err := b.store.PutSetting(t.Context(), setting, []byte("damaged"), true)
			b.require(err)
			next, err := engine.New(engine.Options{Store: b.store, MasterKeys: b.opt.MasterKeys})
			b.require(err)
			if err := next.Start(t.Context()); err == nil || !strings.Contains(err.Error(), setting) {
				t.Errorf("the start returned %v, want an error that names the row", err)
			}
			b.require(next.Stop(t.Context()))

			for _, lost := range []bool{true, false} {
				b.opt.KeyLost = lost
				b.restart()
			}
			b.publish("a", `{}`)
			r.Wait(t, 1)
		})
	}
}
