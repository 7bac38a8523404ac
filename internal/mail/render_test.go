package mail

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
)

func TestAMessageStatesTheProfilesDisablingRule(t *testing.T) {
	for _, c := range []struct {
		profile string
		custom  profile.DisableRule
		want    string
	}{
		{"standard", profile.DisableRule{}, "for 5 days."},
		{"pylota", profile.DisableRule{}, "100 times in a row and for 24 hours."},
		{"acme", profile.DisableRule{After: 7}, "7 times in a row."},
		{"acme", profile.DisableRule{Over: 60 * time.Hour}, "for 60 hours."},
		{"acme", profile.DisableRule{Over: 90 * time.Minute}, "for 90 minutes."},
		{"acme", profile.DisableRule{}, ""},
	} {
		text := describe(storage.DigestItem{Profile: c.profile, CustomRule: c.custom})
		if _, got, _ := strings.Cut(text, "It will be disabled once it has failed "); got != c.want {
			t.Errorf("%s with %+v: %s", c.profile, c.custom, text)
		}
	}
}
