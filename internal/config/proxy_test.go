package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestProxySchemes(t *testing.T) {
	for value, valid := range map[string]bool{"http://proxy": true, "socks5://u:planted@proxy": true, "socks5h://proxy": false, "socks5://u:planted%@proxy": false} {
		if _, err := proxyURL(value); (err == nil) != valid || strings.Contains(fmt.Sprint(err), "planted") {
			t.Errorf("%s: %v", value, err)
		}
	}
}
