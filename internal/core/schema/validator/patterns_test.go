package validator

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"regexp/syntax"
	"strings"
	"testing"
)

func quote(s string) string {
	text, _ := json.Marshal(s)
	return string(text)
}

func patternSchema(expr string) string { return `{"pattern":` + quote(expr) + `}` }

func accepts(t *testing.T, s *Schema, text string) bool {
	t.Helper()
	violations, err := s.Validate(t.Context(), []byte(quote(text)), new(Budget))
	if err != nil {
		t.Fatal(err)
	}
	return len(violations) == 0
}

type patternCase struct{ expr, matches, differs string }

func checkPatterns(t *testing.T, backtracking int, cases ...patternCase) {
	t.Helper()
	for _, c := range cases {
		s := mustCompile(t, patternSchema(c.expr))
		if !accepts(t, s, c.matches) || accepts(t, s, c.differs) {
			t.Errorf("%s should match %q and not %q", c.expr, c.matches, c.differs)
		}
		if s.patterns.backtracking != backtracking {
			t.Errorf("%s: %d patterns backtrack", c.expr, s.patterns.backtracking)
		}
	}
}

func TestECMAPatternsMeanTheSameInBothEngines(t *testing.T) {
	for _, c := range []patternCase{
		{`^\d\w$`, "1_", "٣a"},
		{`^\s+$`, "\v\u00a0\ufeff\u2028", "\u0085"},
		{`^[^\S\n]$`, "\u3000", "\n"},
		{`^.$`, "😀", "\r"},
		{`^a$`, "a", "a\n"},
		{`\bé`, "aé", " é"},
		{`^[^]$`, "\n", ""},
		{`^\u00e9\u{1F600}\ud83d\ude00\x41\cJ\0[\b]$`, "é😀😀A\n\x00\b", "e"},
		{`^\p{Letter}\p{Script=Greek}\P{sc=Grek}$`, "éαa", "éaα"},
		{`^(\p{Extended_Pictographic}|\p{Emoji_Component})+$`, "👍🏽", "a"},
		{`^(?<year>\d{04})$`, "2000", "200"},
		{`^[\w-.]+\_\u0041]{$`, "a-._A]{", "a,_A]{"},
	} {
		checkPatterns(t, 0, c)
		c.expr = "(?!!)" + c.expr
		checkPatterns(t, 1, c)
	}
}

func TestPatternsThatNeedBacktracking(t *testing.T) {
	checkPatterns(t, 1,
		patternCase{`^(?!-$)-?\d*$`, "-1", "-"},
		patternCase{`(?<=a)b(?<!cab)`, "ab", "cab"},
		patternCase{`^(x)?(?<q>['"]).*\k<q>\2$`, `'a''`, `'a'"`},
		patternCase{`^[a-z]{2,5000}$`, strings.Repeat("a", 5000), strings.Repeat("a", 5001)},
		patternCase{`(?is)\A(?!admin)(?P<name>.+)x\Z`, "a\nX", "Adminx"}, // from Python
	)
}

func TestRE2PatternsKeepTheirMeaning(t *testing.T) {
	checkPatterns(t, 0,
		patternCase{`(?i)^a.$`, "A\r", "A\n"},
		patternCase{`\Aa\z`, "a", "Aaz"},
		patternCase{`^[[:alpha:]]+$`, "xyz", ":]"},
		patternCase{`^\pL\p{Greek}\p{^Lu}$`, "aαa", "aαA"},
		patternCase{`^\Q.*\E\x{41}\101\a$`, ".*AA\a", "aaAA\a"},
		patternCase{`^[]a]+[^][]$`, "]ab", "]a["},
		patternCase{`^[^][()]$`, "a", "["},
		patternCase{`^(?P<n>\s)(?U)a*$`, " ", "\u00a0"},
	)
}

// Earlier releases used Go's regexp. The texts leave out the spaces and line ends on which ECMA-262 differs from it.
func TestPatternsOfEarlierReleasesStillWork(t *testing.T) {
	tokens := strings.Fields(`a b A 1 é - , : . ^ $ | * + ? [ [ [^a ] ] ( ) ) (?: (?i) (?s: (?m) (?U) (?P<n> { } {2} {1,} {,2} \d \W \s \S \b \A \z \- \_ \] \\
		\x41 \x{41} \101 \0 \a \n \Q \E \pL \p{Lu} \P{Greek} [:alpha:]`)
	characters := []rune("aabA1é-,:[]{}_\\ \n\a")
	random := rand.New(rand.NewPCG(1, 0))
	for range 10_000 {
		var expr string
		for range 1 + random.IntN(7) {
			expr += tokens[random.IntN(len(tokens))]
		}
		earlier, err := regexp.Compile(expr)
		if err != nil {
			continue
		}
		now, err := new(patterns).compile(expr)
		if err != nil {
			t.Fatalf("%s: %v", expr, err)
		}
		for range 20 {
			text := make([]rune, random.IntN(5))
			for i := range text {
				text[i] = characters[random.IntN(len(characters))]
			}
			if s := string(text); now.linear.MatchString(s) != earlier.MatchString(s) {
				t.Fatalf("%s has changed for %q", expr, s)
			}
		}
	}
}

func TestInvalidPatternsNameTheirFault(t *testing.T) {
	for expr, want := range map[string]syntax.ErrorCode{
		`(?!a)(b`:      syntax.ErrMissingParen,
		`(?=a)[b`:      syntax.ErrMissingBracket,
		`(?=a)b**`:     syntax.ErrInvalidRepeatOp,
		`a{3,2}`:       syntax.ErrInvalidRepeatSize,
		`[b-a]`:        syntax.ErrInvalidCharRange,
		`\h`:           syntax.ErrInvalidEscape,
		`\u{110000}`:   syntax.ErrInvalidEscape,
		`(?>a)`:        syntax.ErrInvalidPerlOp,
		`(a)\2`:        "backreference to a group that does not exist",
		`\p{Nonsense}`: "unknown Unicode property",
	} {
		_, err := new(patterns).compile(expr)
		if e, ok := errors.AsType[*syntax.Error](err); !ok || e.Code != want {
			t.Errorf("%s: %v, want %s", expr, err, want)
		}
	}
}

func TestBacktrackingPatternsAreLimited(t *testing.T) {
	var many []string
	for i := range maxBacktrackingPatterns + 1 {
		many = append(many, patternSchema(fmt.Sprintf("(?!%d)", i)))
	}
	for name, schema := range map[string]string{
		"many":             `{"allOf":[` + strings.Join(many, ",") + `]}`,
		"long":             patternSchema("(?!a)" + strings.Repeat("b", maxBacktrackingLength)),
		"folded sets":      patternSchema("(?i)(?!a)" + strings.Repeat(`\S`, 100)),
		"repeated capture": patternSchema(`^(?:(?=(a)*).)*\1`),
	} {
		if _, err := CompileNew(t.Context(), decode(schema)); !errors.Is(err, ErrSchemaLimit) {
			t.Errorf("%s: %v", name, err)
		}
	}
	s := mustCompile(t, patternSchema(`^(?:(?!x).)*$`))
	if _, err := s.Validate(t.Context(), []byte(quote(strings.Repeat("a", backtrackingSlots))), new(Budget)); !errors.Is(err, ErrTooCostly) {
		t.Errorf("beyond the stack: %v", err)
	}
}

func TestExponentialMatchSpendsTheRequestBudget(t *testing.T) {
	s := mustCompile(t, `{"items":`+patternSchema(`^(?!x)(a|a?a)+$`)+`}`)
	s.clock = wallTime // as on an idle machine
	budget := Budget{backtracked: requestBacktracking - backtrackingTimeout/2}
	slow := array(quote(strings.Repeat("a", 100)+"!"), 100)
	for _, data := range []string{slow, `["a"]`} {
		if _, err := s.Validate(t.Context(), []byte(data), &budget); !errors.Is(err, ErrTooCostly) {
			t.Errorf("%.20s: %v", data, err)
		}
	}
	if _, err := s.Validate(t.Context(), []byte(`[1]`), &budget); err != nil {
		t.Errorf("a document that needs no match: %v", err)
	}
}

func TestOnlyOlderDraftsEnforceFormats(t *testing.T) {
	for draft, enforced := range map[string]bool{"draft-04": true, "draft-06": true, "draft-07": true, "draft/2019-09": false, "draft/2020-12": false} {
		for format, c := range map[string]struct{ valid, invalid string }{
			"uri-template": {"https://a.example/users{/id}", "{a"},
			"regex":        {`^(?!a)\u0041`, `(?i)a`},
		} {
			s := mustCompile(t, fmt.Sprintf(`{"$schema":"https://json-schema.org/%s/schema","format":%q}`, draft, format))
			if !accepts(t, s, c.valid) || accepts(t, s, c.invalid) == enforced {
				t.Errorf("%s in %s", format, draft)
			}
		}
	}
}
