package archtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/profile"
)

// The table of profiles holds what the code does; this is where a stale one shows.
func TestProfilesAreDocumented(t *testing.T) {
	testkit.DocSection(t, "../../../docs/profiles.md", "profiles", profileTable(profile.Standard, profile.Pylota, profile.Sentinel, profile.PurpleWolf, profile.Svix))
}

func profileTable(all ...profile.Profile) string {
	var b strings.Builder
	row := func(name string, value func(profile.Profile) string) {
		b.WriteString("| " + name + " |")
		for _, p := range all {
			b.WriteString(" " + value(p) + " |")
		}
		b.WriteString("\n")
	}
	row("", func(p profile.Profile) string { return "`" + p.Name + "`" })
	b.WriteString("|" + strings.Repeat("---|", len(all)+1) + "\n")
	row("Attempts", func(p profile.Profile) string { return fmt.Sprint(p.Retry.Attempts) })
	row("Retry delays", func(p profile.Profile) string {
		if len(p.Retry.Waits) == 0 {
			return fmt.Sprintf("%s, multiplied by %g up to %s", short(p.Retry.Base), p.Retry.Factor, short(p.Retry.Max))
		}
		waits, sum := make([]string, len(p.Retry.Waits)), time.Duration(0)
		for i, w := range p.Retry.Waits {
			waits[i], sum = short(w), sum+w
		}
		return fmt.Sprintf("%s (total %s)", strings.Join(waits, ", "), short(sum))
	})
	row("Jitter", func(p profile.Profile) string {
		if p.Retry.JitterLow == p.Retry.JitterHigh {
			return "none"
		}
		return fmt.Sprintf("%+.0f%% to %+.0f%%", 100*p.Retry.JitterLow, 100*p.Retry.JitterHigh)
	})
	row("`Retry-After`", func(p profile.Profile) string {
		if p.Retry.HonourRetryAfter {
			return "honored up to " + short(p.Retry.MaxRetryAfter)
		}
		return "ignored"
	})
	row("Timeout", func(p profile.Profile) string {
		if p.ConnectTimeout > 0 {
			return fmt.Sprintf("%s (%s to connect)", short(p.Timeout), short(p.ConnectTimeout))
		}
		return short(p.Timeout)
	})
	row("Disabled after", func(p profile.Profile) string {
		if p.Disable == (profile.DisableRule{}) {
			return "never"
		}
		over := short(p.Disable.Over) + " of continuous failure"
		if p.Disable.After > 0 {
			return fmt.Sprintf("%d consecutive failures over at least %s", p.Disable.After, short(p.Disable.Over))
		}
		return over
	})
	row("Retries during an outage", outageRetries)
	// Outcomes with the same decisions share a row.
	var order []string
	names := map[string][]string{}
	for _, o := range outcomes {
		var decided []string
		for _, p := range all {
			decided = append(decided, decision(p, o.code, o.status))
		}
		cells := strings.Join(decided, " | ")
		if names[cells] == nil {
			order = append(order, cells)
		}
		names[cells] = append(names[cells], o.name)
	}
	for _, cells := range order {
		b.WriteString("| " + strings.Join(names[cells], ", ") + " | " + cells + " |\n")
	}
	return b.String()
}

// outageRetries names the rule for retries while a receiver fails every request.
func outageRetries(p profile.Profile) string {
	switch {
	case p.FixedSchedule:
		return "[fixed schedule](scheduling.md#fixed-schedules)"
	case p.SerialRetries:
		return "[serial retries](scheduling.md#serial-retries)"
	}
	return "[circuit breaker](scheduling.md#circuit-breaker)"
}

// decision names the result of an outcome. The dispatcher holds a delivery whose secret is
// unavailable before the profile sees it, unless the profile has a fixed schedule.
func decision(p profile.Profile, code surehook.Code, status int) string {
	if code == surehook.SecretUnavailable && !p.FixedSchedule {
		return "[held](retries.md#failures-on-the-servers-side), with no attempt"
	}
	return decisions[profile.Classify(p, code, status)]
}

var decisions = map[profile.Decision]string{profile.Succeeded: "success", profile.Retry: "retry", profile.Dead: "fail", profile.Disable: "disable"}

var outcomes = []struct {
	name   string
	code   surehook.Code
	status int
}{
	{"2xx", surehook.OK, 204}, {"3xx", surehook.Redirect, 302}, {"408", surehook.Status4xx, 408}, {"410", surehook.Status410, 410},
	{"413", surehook.Status4xx, 413}, {"429", surehook.Status429, 429}, {"Other 4xx", surehook.Status4xx, 404}, {"5xx", surehook.Status5xx, 503},
	{"timeout", surehook.Timeout, 0}, {"connection error", surehook.Connect, 0}, {"DNS error", surehook.DNS, 0}, {"TLS error", surehook.TLS, 0},
	{"blocked address", surehook.SSRFBlocked, 0}, {"Secret unavailable", surehook.SecretUnavailable, 0},
	{"Event erased", surehook.EventUnavailable, 0}, {"body too large", surehook.PayloadTooLarge, 0},
}

// short writes a duration without its zeroes.
func short(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}
