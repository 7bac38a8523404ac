package endpointform

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/server/console/display"
)

func TestAGroupsPatternSelectsExactlyItsTypes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		prefix := []string{"", "com.acme.", "a/"}[random.IntN(3)]
		names := map[string]bool{}
		for range random.IntN(120) {
			name := prefix + fmt.Sprint("t", random.IntN(6))
			for range random.IntN(3) {
				name += fmt.Sprint(string("..:/"[random.IntN(4)]), "s", random.IntN(9))
			}
			names[name] = true
		}
		var types []display.EventType
		for name := range names {
			types = append(types, display.EventType{Name: name})
		}
		listed := 0
		for _, g := range groupTypes(types) {
			listed += len(g.Types)
			for name := range names {
				member := slices.ContainsFunc(g.Types, func(t display.EventType) bool { return t.Name == name })
				if g.Pattern != "" && member != accept.MatchesType([]string{g.Pattern}, name) {
					t.Fatalf("%s is in the group %s: %v", name, g.Pattern, member)
				}
			}
		}
		if listed != len(types) {
			t.Fatalf("%d of %d types are listed", listed, len(types))
		}
	}
}
