package endpoints

import (
	"context"
	"math"
	"strings"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/profile"
)

const usualOverlap = 24 * time.Hour

// defaultOverlap returns usualOverlap, or less if the endpoint's profile allows no more.
func defaultOverlap(ctx context.Context, api *client.Client, id string) time.Duration {
	w, err := api.Webhook(ctx, id)
	if err != nil {
		return usualOverlap // the key may lack the read permission, and the rotation reports any other cause
	}
	if w.MaxOverlapHours != nil {
		return min(usualOverlap, time.Duration(math.Round(*w.MaxOverlapHours*float64(time.Hour))))
	}
	if rules, ok := profile.ByName(w.Profile); ok { // an older server has only built-in profiles
		return min(usualOverlap, rules.OverlapMax)
	}
	return usualOverlap
}

// explainRotation tells the user what a rotation leaves to do.
func explainRotation(ctx context.Context, c *kit.CLI, api *client.Client, id string, r client.Rotated) {
	if r.PreviousSecretUntil == nil {
		c.Hint("There is no overlap: the old secret stops signing now, so give the receiver the new one.")
	}
	if !r.SecondaryUsesOldSecret {
		return
	}
	w, err := api.Webhook(ctx, id)
	if err != nil || w.SecondarySignature == nil {
		return // the server's warning names the setting
	}
	c.Hint("To replace the secondary signature's secret, pass the new one to: %s", replaceSecondaryCommand(w))
}

// replaceSecondaryCommand repeats every part of the setting, because the flags replace all of it.
func replaceSecondaryCommand(w client.Webhook) string {
	s := w.SecondarySignature
	words := []string{"surehook endpoints update", w.ID, "--secondary-signature", s.Format}
	for _, flag := range []struct{ name, value string }{
		{"header", s.Header}, {"algorithm", s.Algorithm}, {"encoding", s.Encoding},
		{"prefix", s.Prefix}, {"timestamp-header", s.TimestampHeader}, {"content", s.Content},
	} {
		if flag.value != "" {
			words = append(words, "--secondary-"+flag.name, "'"+strings.ReplaceAll(flag.value, "'", `'\''`)+"'")
		}
	}
	return strings.Join(append(words, "--secondary-secret-file -"), " ")
}
