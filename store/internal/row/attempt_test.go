package row

import (
	"fmt"
	"slices"
	"testing"

	"github.com/surehook/surehook"
)

func TestSQLNamesTheStoredNumbers(t *testing.T) {
	status := func(s surehook.AttemptStatus) string { return fmt.Sprint("status = ", slices.Index(Statuses, s)) }
	for got, want := range map[string]string{
		IsSucceeded: status(surehook.AttemptSucceeded),
		IsFailed:    status(surehook.AttemptFailed),
		IsDead:      status(surehook.AttemptDead),
		NotTest:     fmt.Sprintf("flags & %d = 0", Test),
		LateFlag:    fmt.Sprint("flags & ", Late),
	} {
		if got != want {
			t.Errorf("the SQL is %q, want %q", got, want)
		}
	}
}
