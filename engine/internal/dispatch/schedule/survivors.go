package schedule

// survivors counts the requests that were in flight when a run of failures began, and
// still are. A receiver with few workers rejects hundreds of requests while it serves them.
type survivors struct {
	started, inFlight int
	lastBeforeRun     int // the number of the last request that started before the run
	remaining         int
}

// start registers a request, and returns its number.
func (s *survivors) start() int {
	s.started++
	s.inFlight++
	return s.started
}

func (s *survivors) end(number int) {
	s.inFlight--
	if number <= s.lastBeforeRun {
		s.remaining--
	}
}

func (s *survivors) beginRun() {
	s.lastBeforeRun = s.started
	s.remaining = s.inFlight
}
