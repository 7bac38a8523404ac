package postgres

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestACustomProfileIsRefusedWhileAnOlderNodeRuns(t *testing.T) {
	o := newOutboxTest(t, Options{})
	put := func() error {
		_, err := storage.Resolve(o.s).Profiles.Put(t.Context(), "acme", &surehook.ProfileDefinition{}, nil, nil)
		return err
	}
	exec(t, o.dsn, `UPDATE surehook.nodes SET format = `+itoa(endpointsettings.FormatCustomProfiles-1))
	if err := put(); surehook.CodeOf(err) != surehook.Conflict {
		t.Errorf("with an older node: %v", err)
	}
	exec(t, o.dsn, `UPDATE surehook.nodes SET format = `+itoa(nodeFormat))
	if err := put(); err != nil {
		t.Fatal(err)
	}
	var format int
	if err := o.admin.QueryRow(t.Context(), `SELECT value FROM surehook.counters WHERE name = 'format'`).Scan(&format); err != nil {
		t.Fatal(err)
	}
	if format != endpointsettings.FormatCustomProfiles {
		t.Errorf("the format in use is %d, so an older node could still register", format)
	}
}
