package enginetest

import (
	"crypto/sha3"
	"fmt"
	"io"
	"sync"
	"testing"
)

// Entropy returns a source for engine.Options.Entropy that is safe for concurrent use. Its
// bytes depend only on the test's name and on the number of the test's earlier calls, so
// each engine of a test gets its own sequence, and gets it again in every run.
//
// IDs still differ between runs. They begin with the time, and their other part depends on
// which IDs share a millisecond. Use testkit.Find to check that a short text is absent.
func Entropy(t testing.TB) io.Reader {
	stream := sha3.NewSHAKE128()
	fmt.Fprintf(stream, "%d %s", countSource(t), t.Name())
	return &seededSource{stream: stream}
}

// sources counts the calls of Entropy in each running test. The key is the name, because a
// synctest bubble has its own testing.T with the name of its test.
var sources = struct {
	sync.Mutex
	byTest map[string]int
}{byTest: map[string]int{}}

func countSource(t testing.TB) int {
	name := t.Name()
	sources.Lock()
	defer sources.Unlock()
	if sources.byTest[name] == 0 {
		t.Cleanup(func() { // so that -count repeats the sequences
			sources.Lock()
			defer sources.Unlock()
			delete(sources.byTest, name)
		})
	}
	sources.byTest[name]++
	return sources.byTest[name]
}

type seededSource struct {
	mu     sync.Mutex
	stream *sha3.SHAKE
}

func (s *seededSource) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stream.Read(p)
}
