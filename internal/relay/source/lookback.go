package source

import (
	"bufio"
	"bytes"
	"io"
	"math"
	"os"
	"slices"
	"strings"
)

// lookBack finds out which streams are inside a split line at the place where reading
// starts, when no earlier run saved that. It reads the last MaxLine bytes before that
// place, from the previous file too if necessary.
func (t *tail) lookBack() midLine {
	var m midLine
	start := &file{path: t.path}
	if len(t.files) > 0 {
		start = t.files[0]
	}
	if previous := t.before(start); previous != nil && start.read < MaxLine {
		if h, info, err := open(previous.path); err == nil {
			if strings.HasSuffix(previous.path, ".gz") { // its size says nothing about its content
				m.scan(h, 0, math.MaxInt64)
			} else {
				m.scan(h, info.Size()-MaxLine, info.Size())
			}
			_ = h.Close()
		}
	}
	if start.h != nil {
		m.scan(start.h, start.read-MaxLine, start.read)
	}
	return m
}

// before returns the rotated file that precedes f, or nil.
func (t *tail) before(f *file) *sibling {
	all, _ := siblings(t.path) // follow reports a directory that cannot be listed
	info, err := os.Stat(f.path)
	if i := slices.IndexFunc(all, func(s sibling) bool { return err == nil && os.SameFile(s.info, info) }); i >= 0 {
		all = all[:i]
	}
	if len(all) == 0 {
		return nil
	}
	return &all[len(all)-1]
}

// scan updates m with the records that start between two offsets.
func (m *midLine) scan(h handle, from, to int64) {
	from = max(from, 0)
	lines := bufio.NewScanner(io.NewSectionReader(h, from, to-from))
	lines.Buffer(nil, maxRead)
	if from > 0 {
		lines.Scan() // the end of a line
	}
	var r record
	for lines.Scan() {
		r.unwrap(bytes.TrimPrefix(lines.Bytes(), bom))
		if r.wrapper == docker || r.wrapper == cri {
			m[r.stream] = r.partial
		} else if r.wrapper == unwrapped && to-from > maxPending {
			return // not a container's log, and too long to read to its end
		}
	}
}
