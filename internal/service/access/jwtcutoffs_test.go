package access

import (
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func TestEachJWTCutoffKeepsItsGracePeriod(t *testing.T) {
	start := time.Now().Truncate(time.Second)
	minute := func(n int) time.Time { return start.Add(time.Duration(n) * time.Minute) }
	cutoffs := []jwtCutoff{{IssuedUntil: minute(1), At: minute(0)}, {IssuedUntil: minute(6), At: minute(15)}}
	for issued, want := range map[int]int{-5: 0, 1: 0, 3: 15, 7: 60} {
		claims := new(svixClaims)
		claims.IssuedAt = jwt.NewNumericDate(minute(issued))
		claims.ExpiresAt = jwt.NewNumericDate(minute(60))
		if got := jwtExpiry(claims, cutoffs); !got.Equal(minute(want)) {
			t.Errorf("issued at minute %d: expires after %s, want %d minutes", issued, got.Sub(start), want)
		}
	}
}
