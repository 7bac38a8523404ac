package source

// maxPending is how many bytes of a log may follow the first piece of a line before the
// line is dropped. A container that was killed while writing never sends the last piece.
const maxPending = 4 * batchLines

// midLine says, for each stream, that its next record continues a line.
type midLine [streams]bool

// checkpoint is a place between two batches, from which a source can resume.
type checkpoint struct {
	files   []position
	midLine midLine
	bytes   int64 // read by this process before it
}

// position is a place in one file.
type position struct {
	generation int64
	at         mark
}

// splitLine is a line whose last piece has not been read.
type splitLine struct {
	open      bool
	dropped   bool // its pieces are skipped
	tooLong   bool // it was dropped for its size
	candidate bool // it may be an audit line
	size      int
	text      []byte      // the pieces that were copied
	pieces    [][]byte    // later pieces, still in the read buffer; most lines never need a copy
	since     *checkpoint // before its first piece
}

// joiner reassembles the lines that a container runtime split. A client chooses where
// in its request a split falls, so a later piece must never pass for a whole line.
type joiner struct {
	lines  [streams]splitLine
	latest *checkpoint // after the last batch
}

// resume starts at a place where the given streams are inside a line. The start of such
// a line was either read by an earlier run or is not available, so the rest is skipped.
func (j *joiner) resume(m midLine) {
	for stream, inside := range m {
		j.lines[stream] = splitLine{open: inside, dropped: inside}
	}
	j.latest = &checkpoint{midLine: m}
}

// open returns the streams that are inside a line.
func (j *joiner) open() (m midLine) {
	for stream := range j.lines {
		m[stream] = j.lines[stream].open
	}
	return m
}

// gap skips each stream's next line, because an unknown part of the log is missing.
func (j *joiner) gap() {
	for stream := range j.lines {
		j.lines[stream].drop()
	}
}

func (l *splitLine) drop() {
	l.open = true
	l.dropped = true
}

// add appends a record to its stream's line and returns that line. The caller closes the
// line after the last piece.
func (j *joiner) add(r *record) *splitLine {
	line := &j.lines[r.stream]
	if !line.open {
		line.open = true
		line.since = j.latest
	}
	if line.size += len(r.text); line.size > MaxLine {
		line.drop()
		line.tooLong = true
	}
	if !line.dropped {
		line.pieces = append(line.pieces, r.text)
	}
	return line
}

// keep copies the open lines' pieces. Call it before the read buffer is reused.
func (j *joiner) keep() {
	for stream := range j.lines {
		j.lines[stream].keep()
	}
}

func (l *splitLine) keep() {
	for _, piece := range l.pieces {
		l.text = append(l.text, piece...)
	}
	l.pieces = l.pieces[:0]
}

func (l *splitLine) close() { *l = splitLine{text: l.text[:0], pieces: l.pieces[:0]} }

// advance ends a batch of the given size, and returns the checkpoint that may be saved once
// the batch is stored: the end of the batch, or a place before the oldest open line.
func (j *joiner) advance(files []position, size int) *checkpoint {
	j.latest = &checkpoint{files: files, midLine: j.open(), bytes: j.latest.bytes + int64(size)}
	safe := j.latest
	for stream := range j.lines {
		line := &j.lines[stream]
		switch {
		case !line.open || line.dropped:
		case j.latest.bytes-line.since.bytes > maxPending:
			line.drop()
			line.tooLong = true
		case line.since.bytes < safe.bytes:
			safe = line.since
		}
	}
	return safe
}
