package engine_test

import (
	"bytes"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestExternalIDsReturnWhenALostMasterKeyIsFound(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		second := bytes.Repeat([]byte{2}, 32)
		third := bytes.Repeat([]byte{3}, 32)
		externalID := func(lost bool, keys ...[]byte) string {
			t.Helper()
			b.opt.KeyLost = lost
			b.opt.MasterKeys = keys
			b.restart()
			id, err := b.ExternalID(t.Context(), "acme", "")
			if err != nil {
				t.Fatal(err)
			}
			return id
		}
		original := externalID(false, masterKey)
		substitute := externalID(true, second)
		if substitute == original {
			t.Fatal("the external ID does not depend on a secret")
		}
		if externalID(false, second) != substitute {
			t.Error("the substitute changed with a restart")
		}
		externalID(true, third)
		if externalID(false, third, second) != substitute {
			t.Error("the substitute did not return with its key")
		}
		if externalID(false, third, masterKey) != original {
			t.Error("the original did not return with its key")
		}
		if externalID(false, third) != original {
			t.Error("the original did not outlast the removal of its key")
		}
	})
}
