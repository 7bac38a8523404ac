package enginetest_test

import (
	"io"
	"slices"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// namedRun stands for one run of a test with a given name.
type namedRun struct {
	testing.TB
	name string
}

func (r namedRun) Name() string { return r.name }

// inRun returns what two calls of draw give in one run of the named test.
func inRun(t *testing.T, name string, draw func(testing.TB) string) (drawn []string) {
	t.Run(name, func(t *testing.T) {
		run := namedRun{t, name}
		drawn = []string{draw(run), draw(run)}
	})
	return drawn
}

func firstBytes(t testing.TB) string {
	b := make([]byte, 16)
	if _, err := io.ReadFull(enginetest.Entropy(t), b); err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// firstID returns the first ID of a new engine, without the prefix and the time.
func firstID(t testing.TB) string {
	const randomLength = 16
	id := enginetest.New(t, engine.Options{}).NewID("evt")
	return id[len(id)-randomLength:]
}

func TestEntropyRepeatsOnlyInAnotherRunOfTheSameTest(t *testing.T) {
	for kind, draw := range map[string]func(testing.TB) string{"bytes": firstBytes, "IDs": firstID} {
		first := inRun(t, "a", draw)
		if first[0] == first[1] {
			t.Errorf("two sources of one test gave the %s %q, want different ones", kind, first)
		}
		if again := inRun(t, "a", draw); !slices.Equal(again, first) {
			t.Errorf("the second run gave the %s %q, want %q as in the first", kind, again, first)
		}
		if other := inRun(t, "b", draw); other[0] == first[0] {
			t.Errorf("two tests gave the %s %q, want different ones", kind, first[0])
		}
	}
}
