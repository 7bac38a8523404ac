package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func utf16(ascii string) string {
	return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00"
}

func TestTextIsKeptAsWritten(t *testing.T) {
	c, err := Parse("relay.yaml", []byte(utf16(`sources: [{type: STDIN}]
subscribers:
  - {id: 0123, url: "http://127.0.0.1:1/ ", secret_env: S, filter: {severity_min: High, labels: {version: 1.10}}}
relay:
  instance_id: #1
---
`)), env("S", "secret"))
	if err != nil {
		t.Fatal(err)
	}
	if s := c.Subscribers[0]; s.ID != "0123" || s.Filter.Labels["version"] != "1.10" || len(c.Warnings) != 1 || c.Warnings[0].Line != 5 {
		t.Errorf("%+v, warnings %+v", s, c.Warnings)
	}
}

func TestSigningKeyKeepsInvisibleBytesButAdminTokenIsDecoded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	for raw, warning := range map[string]string{"\ufeffsecret": "byte order mark", utf16("secret\r\n"): "UTF-16", "\tsecret": "whitespace"} {
		if err := os.WriteFile(path, []byte(raw), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Parse("relay.yaml", []byte("sources: [{type: stdin}]\nsubscribers: [{id: a, url: 'http://127.0.0.1:1', secret_file: '"+path+"'}]\nrelay: {admin_token_file: '"+path+"'}"), env())
		if err != nil {
			t.Fatal(err)
		}
		if string(c.Subscribers[0].Secret) != raw || string(c.Relay.AdminToken) != "secret" || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0].Message, warning) {
			t.Errorf("%q: wrong key or token, or warnings %+v", raw, c.Warnings)
		}
	}
}
