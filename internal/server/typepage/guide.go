package typepage

import (
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

// guideView is the input of the template "guide". Durations are in words.
type guideView struct {
	Profile   profile.Profile
	Custom    *Format // nil for a built-in profile
	Default   bool    // the guide is about new endpoints
	Standard  bool    // the signature follows Standard Webhooks
	Tolerance string
	Overlap   string
	Snippets  []Snippet

	Success    string
	Timeout    string
	Attempts   int
	Delays     []string
	Total      string
	Jitter     string
	RetryAfter string
	Final      string // the statuses that end a delivery
	Disables   bool   // a 410 disables the endpoint
	DisableAge string

	Addresses []string
}

// Guide explains verification, retries and duplicates, and lists the source addresses.
func (s Sender) Guide() (template.HTML, error) {
	p := s.Profile.Profile
	view := guideView{Profile: p, Standard: p.Scheme == profile.StandardWebhooks, Tolerance: spell(signing.Tolerance),
		Overlap: spell(p.OverlapMax), Timeout: spell(p.Timeout), Attempts: retry.Attempts(p.Retry), Jitter: jitter(p.Retry),
		Final: finalStatuses(p), DisableAge: spell(p.Disable.Over), Custom: s.Format(), Default: s.Envelope == "", Success: s.successStatuses()}
	view.Disables = decide(p, http.StatusGone) == profile.Disable && !slices.Contains(s.ExtraStatuses(), http.StatusGone)
	var total time.Duration
	for attempt := 1; attempt < view.Attempts; attempt++ {
		delay := retry.Table(p.Retry, attempt)
		view.Delays = append(view.Delays, spell(delay))
		total += delay
	}
	view.Total = spell(total)
	if p.Retry.HonourRetryAfter {
		view.RetryAfter = spell(p.Retry.MaxRetryAfter)
	}
	for _, network := range s.Addresses {
		text := network.String()
		if network.IsSingleIP() {
			text = network.Addr().String()
		}
		view.Addresses = append(view.Addresses, text)
	}
	if view.Custom != nil {
		return render("guide", view)
	}
	scheme := "v1"
	if !view.Standard {
		scheme = string(p.Scheme)
	}
	var err error
	if view.Snippets, err = Snippets(scheme); err != nil {
		return "", err
	}
	return render("guide", view)
}

func decide(p profile.Profile, status int) profile.Decision {
	return profile.Classify(p, surehook.OK, status)
}

// finalStatuses lists the statuses that are not retried, such as "300–407, 410".
func finalStatuses(p profile.Profile) string {
	const lastStatus = 599
	var ranges []string
	for status := http.StatusMultipleChoices; status <= lastStatus; status++ {
		if decide(p, status) != profile.Dead {
			continue
		}
		first := status
		for status < lastStatus && decide(p, status+1) == profile.Dead {
			status++
		}
		text := strconv.Itoa(first)
		if status > first {
			text += "–" + strconv.Itoa(status)
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ", ")
}

func jitter(p surehook.RetryPolicy) string {
	switch {
	case p.JitterLow == p.JitterHigh:
		return ""
	case p.JitterLow == 0:
		return fmt.Sprintf("up to %.0f%% longer", 100*p.JitterHigh)
	}
	return fmt.Sprintf("up to %.0f%% shorter or %.0f%% longer", -100*p.JitterLow, 100*p.JitterHigh)
}

// spell writes a duration in words with at most two units, and zero as "".
func spell(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d == 0:
		return ""
	case d > day && d%day == 0:
		return plural(int(d/day), "day")
	case d >= time.Hour:
		return strings.TrimSpace(plural(int(d/time.Hour), "hour") + " " + spell((d % time.Hour).Truncate(time.Minute)))
	case d >= time.Minute:
		return strings.TrimSpace(plural(int(d/time.Minute), "minute") + " " + spell(d%time.Minute))
	case d == time.Second:
		return "1 second"
	}
	return fmt.Sprintf("%g seconds", d.Seconds())
}
