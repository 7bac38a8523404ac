package wire

import "testing"

func TestTheDerivationOfADeliveryIDIsFixed(t *testing.T) {
	const want = "a293cd15-542b-411b-8d81-816cbf7f4fb4"
	if got := deliveryUUID("whk_1", "acme", "e"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestThePathIsThatOfTheRequestLine(t *testing.T) {
	for url, want := range map[string]string{
		"https://example.com":            "/",
		"https://example.com?a=/b":       "/?a=/b",
		"https://[::1]:8443//a/../%2f?":  "//a/../%2f?",
		"https://é.example/é":            "/%C3%A9",
		"/in?next=https://example.com/b": "/in?next=https://example.com/b",
	} {
		if got := RequestPath(url); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}
