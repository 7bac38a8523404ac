package postgres

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestACustomProfileIsRefusedWhileAnOlderNodeRuns(t *testing.T) {
	o := newOutboxTest(t, Options{})
	put := func() error {
		_, err := storage.Resolve(o.s).Profiles.Put(t.Context(), "acme", &surehook.ProfileDefinition{}, nil, nil)
		return err
	}
	downgradeNodes(t, o.dsn, endpointsettings.FormatCustomProfiles)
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

	e := &surehook.Endpoint{ID: "whk_1", Profile: "acme", SuccessStatuses: []int{409}}
	if err := o.s.CreateEndpoint(t.Context(), e, 0, nil); err != nil {
		t.Fatal(err)
	}
	var column []byte
	if err := o.admin.QueryRow(t.Context(), `SELECT success_statuses FROM surehook.endpoints WHERE id = 'whk_1'`).Scan(&column); err != nil {
		t.Fatal(err)
	}
	if json.Unmarshal(column, new([]int)) == nil {
		t.Error("an older node without a lease can read the endpoint, and would test it in the standard format")
	}
	if stored, err := o.s.Endpoint(t.Context(), e.ID); err != nil || !slices.Equal(stored.SuccessStatuses, e.SuccessStatuses) {
		t.Errorf("read %+v, %v", stored, err)
	}
}

func TestNewerProfileFeaturesAreRefusedWhileAnOlderNodeRuns(t *testing.T) {
	o := newOutboxTest(t, Options{})
	downgradeNodes(t, o.dsn, endpointsettings.FormatAddressing)
	put := func(s surehook.ProfileSignature) error {
		s.Header = "X-Mac"
		_, err := storage.Resolve(o.s).Profiles.Put(t.Context(), "acme", &surehook.ProfileDefinition{Signatures: []surehook.ProfileSignature{s}}, nil, nil)
		return err
	}
	for _, s := range []surehook.ProfileSignature{{Key: "hex"}, {Content: "{path}{body}"}, {Value: "{delivery_id},{signature}"}} {
		if err := put(s); surehook.CodeOf(err) != surehook.Conflict {
			t.Errorf("%+v: got %v, want a conflict", s, err)
		}
	}
	if err := put(surehook.ProfileSignature{}); err != nil {
		t.Errorf("a profile without them: got %v, want no error", err)
	}
}
