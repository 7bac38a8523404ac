package accept

import (
	"regexp"
	"slices"
	"strings"
)

// The limits of tracestate, from W3C Trace Context.
const (
	maxTracestate        = 512 // bytes that are passed on
	maxTracestateEntries = 32
	longTracestateEntry  = 128 // bytes; longer entries are removed first
	maxTracestateKey     = 256 // bytes
	maxTracestateValue   = 256 // bytes
)

var tracestateEntry = regexp.MustCompile(`^[a-z0-9][a-z0-9_*/@-]*=[ -<>-~]+$`)

func validTracestateEntry(entry string) bool {
	key, value, _ := strings.Cut(entry, "=")
	return len(key) <= maxTracestateKey && len(value) <= maxTracestateValue && tracestateEntry.MatchString(entry)
}

// tracestate returns the part of a tracestate header to pass on, or "" if it is invalid.
func tracestate(header string) string {
	if header == "" {
		return ""
	}
	var entries []string
	for entry := range strings.SplitSeq(header, ",") {
		if entry = strings.Trim(entry, " \t"); entry == "" {
			continue
		}
		if len(entries) == maxTracestateEntries || !validTracestateEntry(entry) {
			return ""
		}
		entries = append(entries, entry)
	}
	if len(strings.Join(entries, ",")) > maxTracestate {
		entries = slices.DeleteFunc(entries, func(entry string) bool { return len(entry) > longTracestateEntry })
	}
	state := strings.Join(entries, ",")
	if len(state) > maxTracestate {
		state = state[:strings.LastIndexByte(state[:maxTracestate+1], ',')]
	}
	return state
}
