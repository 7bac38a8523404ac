package signing

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"strconv"
	"testing"
	"time"
)

func TestVerifyV2a(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	at := time.Now()
	ts := strconv.FormatInt(at.Unix(), 10)
	digest := sha256.Sum256([]byte("ep.m." + ts + ".{}"))
	signature := base64.StdEncoding.EncodeToString(ed25519.Sign(private, digest[:]))
	keys := []PublicKey{{}, {public}}
	for name, c := range map[string]struct {
		endpoint, header, id string
		age                  time.Duration
		want                 error
	}{
		"among others":     {"ep", "v1,x v2a,x v2a," + signature, "m", 0, nil},
		"another endpoint": {"other", "v2a," + signature, "m", 0, ErrNoMatch},
		"another version":  {"ep", "v1a," + signature, "m", 0, ErrNoKnownVersion},
		"no signature":     {"ep", "", "m", 0, ErrMissingHeader},
		"a dot in the ID":  {"ep", "v2a," + signature, "m.1", 0, ErrMalformedID},
		"too old":          {"ep", "v2a," + signature, "m", time.Hour, ErrTooOld},
	} {
		if err := VerifyV2a(keys, c.endpoint, c.header, c.id, ts, []byte("{}"), at.Add(c.age), Tolerance); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
