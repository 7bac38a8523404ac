package surfacetest

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	requires = " requires "
	lifted   = " no longer requires "
)

// facts is a set of lines of the snapshot.
type facts map[string]bool

// add joins the words into one line.
func (f facts) add(words ...string) {
	f[strings.Join(words, " ")] = true
}

func (f facts) require(subject, condition string) {
	f[subject+requires+condition] = true
}

func (f facts) sorted() []string {
	return slices.Sorted(maps.Keys(f))
}

// describes reports whether any line is about the subject.
func (f facts) describes(subject string) bool {
	for line := range f {
		if strings.HasPrefix(line+" ", subject+" ") {
			return true
		}
	}
	return false
}

// difference is the result of a comparison.
type difference struct {
	breaks    []string // each with its reason
	additions []string // lines to record
}

func compare(recorded, current facts) difference {
	var d difference
	for _, line := range recorded.sorted() {
		switch {
		case current[line]:
		case strings.Contains(line, lifted):
		case !strings.Contains(line, requires):
			d.breaks = append(d.breaks, "removed or changed: "+line)
		case !recorded[lift(line)]:
			d.additions = append(d.additions, lift(line))
		}
	}
	for _, line := range current.sorted() {
		switch {
		case tightens(recorded, line):
			d.breaks = append(d.breaks, "new requirement: "+line)
		case !recorded[line]:
			d.additions = append(d.additions, line)
		}
	}
	return d
}

func lift(requirement string) string {
	return strings.Replace(requirement, requires, lifted, 1)
}

// tightens reports whether a line asks more of existing programs than the recorded lines do.
func tightens(recorded facts, line string) bool {
	subject, _, isRequirement := strings.Cut(line, requires)
	switch {
	case !isRequirement:
		return false
	case recorded[lift(line)]:
		return true
	case recorded[line]:
		return false
	case !recorded.describes(subject):
		return false
	}
	for old := range recorded {
		if recorded[lift(old)] {
			continue
		}
		if relaxes(line, old) {
			return false
		}
	}
	return true
}

var limit = regexp.MustCompile(`^(.+ [<>]=) (\S+)$`)

// relaxes reports whether two lines limit the same quantity, and the first allows more.
func relaxes(line, old string) bool {
	rule, bound := parseLimit(line)
	oldRule, oldBound := parseLimit(old)
	switch {
	case rule != oldRule:
		return false
	case strings.HasSuffix(rule, "<="):
		return bound > oldBound
	default:
		return bound < oldBound
	}
}

// parseLimit splits a line such as "… requires length <= 255" before its number.
// It returns zero values for any other line.
func parseLimit(line string) (rule string, bound float64) {
	match := limit.FindStringSubmatch(line)
	if match == nil {
		return "", 0
	}
	bound, err := strconv.ParseFloat(match[2], 64)
	if err != nil {
		return "", 0
	}
	return match[1], bound
}
