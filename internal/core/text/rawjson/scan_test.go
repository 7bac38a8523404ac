package rawjson

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const everyToken = ` {"a" : [1, -0.5e+10, 20E3, true, false, null, {}, [ ]], "longer than a word é": {"":"\u00aF\n\\\"/"}} `

// bytewiseValueEnd is a reference for StringEnd, ContainerEnd and ValueEnd.
func bytewiseValueEnd(b []byte, i int) (end int, closed bool) {
	for depth := 0; i < len(b); i++ {
		switch b[i] {
		case '"':
			for i++; i < len(b) && b[i] != '"'; i++ {
				if b[i] == '\\' {
					i++
				}
			}
			if i >= len(b) {
				return len(b), false
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 {
				return i, true
			}
			depth--
		case ',', ':', ' ', '\t', '\n', '\r':
			if depth == 0 {
				return i, true
			}
		default:
			continue
		}
		if depth == 0 {
			return i + 1, true
		}
	}
	return len(b), false
}

// bytewiseStructure is a reference for brackets and CountCommas.
func bytewiseStructure(b []byte) (found [][2]int, commas int) {
	depth := 0
	inString := false
	for i := 0; i < len(b); i++ {
		switch c := b[i]; {
		case c == '"':
			inString = !inString
		case c == '\\':
			i++
		case inString:
		case c == ',':
			commas++
		case c == '[' || c == '{':
			depth++
			found = append(found, [2]int{i, depth})
		case c == ']' || c == '}':
			found = append(found, [2]int{i, depth})
			depth--
		}
	}
	return found, commas
}

func compareEnds(t *testing.T, b []byte, i int) {
	want, wantClosed := bytewiseValueEnd(b, i)
	if got := ValueEnd(b, i); got != want {
		t.Fatalf("ValueEnd(%q, %d) = %d, want %d", b, i, got, want)
	}
	scan := ContainerEnd
	switch b[i] {
	case '"':
		scan = StringEnd
	case '{', '[':
	default:
		return
	}
	if got, closed := scan(b, i); got != want || closed != wantClosed {
		t.Fatalf("the value at %d of %q ends at %d, %v; want %d, %v", i, b, got, closed, want, wantClosed)
	}
}

func compareScanners(t *testing.T, b []byte) {
	for i := range min(len(b), 256) {
		compareEnds(t, b, i)
	}
	wantBrackets, wantCommas := bytewiseStructure(b)
	var got [][2]int
	for i, depth := range brackets(b) {
		got = append(got, [2]int{i, depth})
	}
	if !slices.Equal(got, wantBrackets) {
		t.Fatalf("brackets(%q) = %v, want %v", b, got, wantBrackets)
	}
	if got := CountCommas(b); got != wantCommas {
		t.Fatalf("CountCommas(%q) = %d, want %d", b, got, wantCommas)
	}
	if !json.Valid(b) {
		return
	}
	var value json.RawMessage
	if err := json.Unmarshal(b, &value); err != nil {
		t.Fatal(err)
	}
	start := len(b) - len(bytes.TrimLeft(b, " \t\r\n"))
	if got := b[start:ValueEnd(b, start)]; !bytes.Equal(got, value) {
		t.Fatalf("the value of %q is %q, but encoding/json reads %q", b, got, value)
	}
}

func FuzzScanners(f *testing.F) {
	for _, seed := range []string{everyToken, `"\`, `"\\"`, `[}`, `\"[,"`, `1"a"`, "\"\x00\n\"", `{"a,]":["\"}"]}`, ` -1.5 `} {
		f.Add([]byte(seed))
	}
	f.Fuzz(compareScanners)
}

func TestScannersMatchReferencesOnRandomTokens(t *testing.T) {
	tokens := []string{`"`, `\`, `{`, `}`, `[`, `]`, `,`, `:`, ` `, "\n", `1`, `null`, `"k"`, `\"`, `é`, `longer than a word`}
	random := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		var b []byte
		for range random.IntN(14) {
			b = append(b, tokens[random.IntN(len(tokens))]...)
		}
		compareScanners(t, b)
	}
}

func BenchmarkValueEnd(b *testing.B) {
	doc := []byte(`[` + strings.Repeat(everyToken+`,"`+strings.Repeat("text ", 10)+`",`, 8) + `0]`)
	b.Run("shared", func(b *testing.B) {
		for b.Loop() {
			ValueEnd(doc, 0)
		}
	})
	b.Run("bytewise", func(b *testing.B) {
		for b.Loop() {
			bytewiseValueEnd(doc, 0)
		}
	})
}

func TestSkipTextMatchesABytewiseSearch(t *testing.T) {
	for pair := range 1 << 16 {
		for at := range 10 {
			b := []byte("abcdefghij.\"")
			b[at], b[at+1] = byte(pair), byte(pair>>8)
			want := slices.IndexFunc(b, func(c byte) bool { return c < ' ' || c == '"' || c == '\\' })
			if got := skipText(b, 0); got != want {
				t.Fatalf("skipText(%q) = %d, want %d", b, got, want)
			}
		}
	}
}
