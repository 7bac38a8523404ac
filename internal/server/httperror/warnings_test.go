package httperror

import (
	"slices"
	"strings"
	"testing"
)

func TestWarningsFitIntoHeaders(t *testing.T) {
	values := WarningValues(slices.Repeat([]string{"é\r\n" + strings.Repeat("a", 5000)}, 100))
	if all := strings.Join(values, ""); len(all) > 2500 || !strings.HasPrefix(all, "???a") || !strings.HasSuffix(all, "95 more.") {
		t.Errorf("got %q", values)
	}
}
