package access

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// NewToken returns 32 random bytes as URL-safe text.
func NewToken() string {
	var b [32]byte
	rand.Read(b[:])
	return base64.RawURLEncoding.EncodeToString(b[:])
}

// HashToken returns the form in which a token is stored.
func HashToken(text string) []byte {
	sum := sha256.Sum256([]byte(text))
	return sum[:]
}

// newKeyText makes a key: 32 random bytes.
func newKeyText() string {
	var b [32]byte
	rand.Read(b[:])
	return "shk_" + strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(b[:]))
}

// newKey makes a platform key's row from its text.
func newKey(id, name, token string, perms []string, now time.Time) *storage.APIKey {
	return &storage.APIKey{ID: id, Name: name, Hash: HashToken(token), Hint: hint(token), Permissions: perms, CreatedAt: now}
}

func hint(token string) string {
	r := []rune(token)
	return string(r[max(len(r)-4, 0):])
}
