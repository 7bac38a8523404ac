package source

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/core/storage"
)

func TestABudgetWarnsAtHalfOfAnyLimit(t *testing.T) {
	for used, want := range map[storage.RefusalUsage]string{
		{Bytes: MaxWholeBytes/2 - 1, Messages: MaxWholeRefusals/2 - 1}: "",
		{Bytes: MaxWholeBytes / 2}:                                     "50%",
		{Messages: MaxWholeRefusals}:                                   "100%",
	} {
		got := newBudget(used).Warning()
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("with %+v, the warning is %q, want %q", used, got, want)
		}
	}
}
