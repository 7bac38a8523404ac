package parse

import (
	"strings"
	"testing"
	"time"
)

func accepts[T comparable](t *testing.T, parse func(string) (T, error), want T, inputs ...string) {
	t.Helper()
	for _, s := range inputs {
		if got, err := parse(s); err != nil || got != want {
			t.Errorf("%q: got %v, %v; want %v", s, got, err, want)
		}
	}
}

func refuses[T any](t *testing.T, parse func(string) (T, error), message string, inputs ...string) {
	t.Helper()
	for _, s := range inputs {
		if got, err := parse(s); err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("%q: got %v, %v; want an error with %q", s, got, err, message)
		}
	}
}

func TestDuration(t *testing.T) {
	accepts(t, Duration, 36*time.Hour, "36h", "36H", "1.5d", "1d12h", "1 day 12 hours", "P1DT12H", "PT2160M", " 2160\u00a0min\r")
	accepts(t, Duration, 14*day, "2w", "14D", "2 Weeks", "P2W")
	accepts(t, Duration, 0, "0", "0d")
	accepts(t, Duration, -day, "-1d")
	refuses(t, Duration, "needs a unit", "30", "1h30")
	refuses(t, Duration, "30d", "1M", "1mo", "1y", "P1M", "2 months")
	refuses(t, Duration, "use a point", "1,5h")
	refuses(t, Duration, "292 years", "999999d", "100000d100000d")
	refuses(t, Duration, "such as 30s", "", "d", "P", "soon", "1:30", "1 000s", "1d-1h")
	for _, s := range []string{"0s", "500ms", "10s", "1m30s", "10m", "1h5s", "24h", "2d1h", "36500d"} {
		if d, _ := Duration(s); FormatDuration(d) != s {
			t.Errorf("%s is formatted as %s", s, FormatDuration(d))
		}
	}
}

func TestSize(t *testing.T) {
	accepts(t, Size, 3<<29, "1.5GiB", "1.5 gb", "1536Mi", "01536M", "1610612736", "1610612736 bytes")
	accepts(t, Size, 102, "0.1K", ".1K")
	refuses(t, Size, "use a point", "1,5GiB", "1,024")
	refuses(t, Size, "needs a unit", "1.024")
	refuses(t, Size, "such as", "", "-1", "MiB", "1e9", "99999999999GiB")
}

func TestTime(t *testing.T) {
	want := time.Date(2020, 12, 4, 10, 0, 0, 0, time.UTC)
	accepts(t, Time, want, "2020-12-04T10:00:00Z", "2020-12-04t10:00z", "2020-12-04 10:00:00+00", "2020-12-04T15:30:00+0530",
		"2020-12-04 11:00:00 +0100 CET", "2020/12/4 10:00 UTC\r", "20201204T100000Z", "@1607076000",
		"Fri, 04 Dec 2020 10:00:00 GMT", "Fri, 04 Dec 2020 05:00:00 -0500", "Fri Dec  4 10:00:00 UTC 2020")
	accepts(t, Time, want.Add(time.Second/4), "2020-12-04 10:00:00.25+00", "2020-12-04T10:00:00,25Z")
	accepts(t, Time, want.Truncate(day), "2020-12-04")
	accepts(t, TimeUTC, want, "2020-12-04T10:00", "2020-12-04 12:00+02")
	refuses(t, Time, "needs a time zone", "2020-12-04 10:00")
	refuses(t, Time, "zone name", "2020-12-04 10:00 CST")
	refuses(t, Time, "year first", "01/02/2020", "1.2.20")
	refuses(t, Time, "bare number", "20201204", "1607076000")
	refuses(t, Time, "exists", "2020-02-30", "2020-12-04T25:00Z")
	refuses(t, TimeUTC, "such as", "", "2020-12-04 10:00 PM", "Fri, 04 Dec 2020 10:00:00 EST")

	ago := func(s string) (time.Time, error) { return TimeOrAgo(s, want.Add(7*day)) }
	accepts(t, ago, want, "7d", "1 week ago", "2020-12-04 10:00Z")
	refuses(t, ago, "how long ago", "", "-1h", "yesterday")
	refuses(t, ago, "add a unit", "7")
	refuses(t, ago, "use days", "1mo")
}

func TestChoicesIgnoreCaseAndPadding(t *testing.T) {
	level := func(s string) (string, error) { return Choice(s, "info", "warn") }
	accepts(t, level, "info", "INFO", "\ufeff Info\u200b\u00a0\r\n")
	refuses(t, level, "info or warn", "", "in fo")
	accepts(t, Bool, true, "TRUE", "Yes", "on", "1")
	accepts(t, Bool, false, "False", "no", "OFF", "0")
	refuses(t, Bool, "true or false", "", "2")
}

func FuzzDuration(f *testing.F) {
	for _, s := range []string{"1h30m", "1.5 days", "P1DT2H", "-2w"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if d, err := time.ParseDuration(s); err == nil && len(s) <= maxLength {
			accepts(t, Duration, d, s)
		}
		if d, err := Duration(s); err == nil {
			accepts(t, Duration, d, FormatDuration(d))
		}
	})
}

func FuzzSize(f *testing.F) {
	f.Add("1.5GiB")
	f.Add("089 bytes")
	f.Fuzz(func(t *testing.T, s string) {
		if n, err := Size(s); err == nil {
			accepts(t, Size, n, FormatSize(n))
		}
	})
}

func FuzzTime(f *testing.F) {
	instant := func(s string) (time.Time, error) {
		at, err := Time(s)
		return at.UTC(), err
	}
	for _, s := range []string{"2020-12-04T10:00:00.5+01:00", "2020-12-04 10:00+00", "9999-12-31T23:59:59-14:00", "@1", "7d ago"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if at, err := time.Parse(time.RFC3339, s); err == nil && len(s) <= maxLength {
			accepts(t, instant, at.UTC(), s)
		}
		if at, err := TimeOrAgo(s, time.Unix(0, 0)); err == nil && at.Year() >= 0 && at.Year() <= 9999 {
			accepts(t, instant, at.UTC(), at.Format(time.RFC3339Nano))
		}
	})
}

func TestCommandHonorsQuotes(t *testing.T) {
	joined := func(s string) (string, error) {
		words, err := Command(s)
		return strings.Join(words, "|"), err
	}
	accepts(t, joined, "./a b|-s|it's \"x\"|", `"./a b"  -s "it's \"x\"" ''`, `./a\ b -s it\''s "x"' ""`)
	accepts(t, joined, `C:\bin\n.exe|#ops|a?b&c|$HOME`, `C:\bin\n.exe #ops a?b&c $HOME`)
	refuses(t, joined, "unclosed quote", `n "a`, `n it's`)
}

func FuzzCommand(f *testing.F) {
	f.Add(`a "b c" d\ e ''`)
	f.Fuzz(func(t *testing.T, s string) {
		words, _ := Command(s)
		for _, word := range words {
			got, err := Command("'" + strings.ReplaceAll(word, "'", `'\''`) + "'")
			if err != nil || len(got) != 1 || got[0] != word {
				t.Errorf("%q is read back as %q, %v", word, got, err)
			}
		}
	})
}
