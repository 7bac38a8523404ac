package credential

import "testing"

// Invalid JSON would fail the encoding of the entry's whole page.
func TestDamagedAuditDetailsAreLeftOut(t *testing.T) {
	for _, details := range []string{`{"a":`, `{"replaced_secrets":["fingerprint"]`} {
		if got := WithoutReplaced(details); got != nil {
			t.Errorf("the API would show %s, want no details", got)
		}
	}
}
