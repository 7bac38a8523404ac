package sqlite

import (
	"errors"
	"os"
	"slices"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/groupcommit"
)

// batchWeight bounds each queue's share of a transaction: about this many rows.
const batchWeight = 512

// Event data adds to the weight of an append, and an append of heavyWeight or
// more waits in a queue of its own.
const (
	bytesPerWeight = 4 << 10
	heavyWeight    = 32
)

// After a transaction with this many appends, the next one waits for their
// callers; see package groupcommit.
const busyAppends = 12

// A checkpoint waits this long for readers, and is tried no sooner again.
const (
	checkpointWait  = 50 * time.Millisecond
	checkpointPause = time.Second
)

// job is something to be done in a transaction. run may run more than once,
// each time from the start in a transaction that knows nothing of the time
// before, so it must set its results anew.
type job struct {
	run    func(c *conn) error
	weight int
	bare   bool // runs alone and without a transaction
	solo   bool // with bare: in a transaction, alone, and once
	stages bool // may leave rows in conn.staged
	done   chan error
}

// writer owns the only connection that writes. Jobs that wait while a
// transaction commits share the next one. There are three queues, and each has
// its own share of every transaction, so a backlog in one does not delay the
// others: outcomes and claims do not wait behind appends, nor small events
// behind large ones.
type writer struct {
	s            *Store
	c            *conn
	jobs         chan *job // unbuffered: a job that was taken is always answered
	appends      chan *job // unbuffered, like jobs
	heavyAppends chan *job
	quit         chan struct{}
	gone         chan struct{}
	waiter       groupcommit.Waiter[*job] // for appends
	lastAppends  int                      // jobs from appends in the last transaction
	err          error                    // of closing; read after gone

	rescued bool
	again   time.Time       // when the write-ahead log may be checkpointed next
	backup  *sqlite3.Backup // under way on c, if any
}

func startWriter(s *Store, c *conn) *writer {
	w := &writer{s: s, c: c, jobs: make(chan *job), appends: make(chan *job), heavyAppends: make(chan *job),
		quit: make(chan struct{}), gone: make(chan struct{})}
	go w.loop()
	return w
}

// stop finishes the jobs that wait, then closes the connection.
func (w *writer) stop() error {
	close(w.quit)
	<-w.gone
	return w.err
}

// write runs f in a transaction of the writer and waits for its commit. The
// wait can't be cancelled: an answer "unknown" would be worse than a late one.
func (s *Store) write(weight int, f func(c *conn) error) error {
	return s.ask(&job{run: f, weight: weight, done: make(chan error, 1)})
}

// writeEvents is write for Append.
func (s *Store) writeEvents(weight int, f func(c *conn) error) error {
	queue := s.w.appends
	if weight >= heavyWeight {
		queue = s.w.heavyAppends
	}
	return s.submit(queue, &job{run: f, weight: weight, stages: true, done: make(chan error, 1)})
}

func (s *Store) ask(j *job) error { return s.submit(s.w.jobs, j) }

func (s *Store) submit(queue chan<- *job, j *job) error {
	select {
	case queue <- j:
		return wrap(<-j.done)
	case <-s.failed:
		return s.failure
	case <-s.w.gone:
		return errClosed
	}
}

// change is write for what people and programs configure: f may refuse, which
// undoes what it did and leaves the others in the transaction alone.
func (s *Store) change(f func(c *conn) error) error {
	var refused error
	err := s.write(1, func(c *conn) (err error) {
		config := s.config.Load()
		if refused, err = c.savepoint(func() error { return f(c) }); refused != nil {
			s.config.Store(config)
		}
		return err
	})
	if err != nil {
		return err
	}
	return wrap(refused)
}

func (w *writer) loop() {
	for {
		batch, bare := w.gather()
		if len(batch) == 0 && bare == nil {
			w.close()
			return
		}
		w.commitLightFirst(batch)
		if bare != nil {
			bare.done <- w.alone(bare)
		}
		w.rescue()
		w.checkpoint()
	}
}

// commitLightFirst commits a batch from gather. Its light appends get a transaction of their
// own if they would otherwise wait for a job that fills a share by itself.
func (w *writer) commitLightFirst(batch []*job) {
	light, rest := batch[:w.lastAppends], batch[w.lastAppends:]
	if len(light) > 0 && slices.ContainsFunc(rest, func(j *job) bool { return j.weight >= batchWeight }) {
		w.commit(light)
		w.lastAppends = 0
		batch = rest
	}
	if len(batch) > 0 {
		w.commit(batch)
	}
}

// gather waits for the jobs of the next transaction, and for at most one job
// that runs alone after it. It returns neither once the writer is stopping and
// the queues are empty.
func (w *writer) gather() (batch []*job, bare *job) {
	var light, heavy, other share
	select {
	case j := <-w.appends:
		light.add(j)
	case j := <-w.heavyAppends:
		heavy.add(j)
	case j := <-w.jobs:
		other.add(j)
	case <-w.quit:
	}
	light.fill(w.appends)
	w.waiter.Await(w.appends, light.add, light.full)
	light.fill(w.appends)
	w.lastAppends = len(light.jobs)
	heavy.fill(w.heavyAppends)
	other.fill(w.jobs)
	// Appends run first, so that claims see their rows and a configuration change
	// in the same transaction does not invalidate them.
	batch = light.jobs
	batch = append(batch, heavy.jobs...)
	return append(batch, other.jobs...), other.bare
}

// share is the part of a transaction that comes from one queue.
type share struct {
	jobs   []*job
	weight int
	bare   *job
}

func (s *share) add(j *job) {
	if j.bare {
		s.bare = j
		return
	}
	s.jobs, s.weight = append(s.jobs, j), s.weight+j.weight
}

func (s *share) full() bool { return s.weight >= batchWeight || s.bare != nil }

// fill takes waiting jobs until the share is full.
func (s *share) fill(queue <-chan *job) {
	for !s.full() {
		select {
		case j := <-queue:
			s.add(j)
		default:
			return
		}
	}
}

func (w *writer) alone(j *job) error {
	if j.solo {
		return w.transact([]*job{j})
	}
	if err := w.ready(); err != nil {
		return err
	}
	return w.c.guard(j.run)
}

// ready makes sure that the writer has a connection and that its files are in place.
func (w *writer) ready() error {
	if err := w.s.checkFiles(); err != nil || w.c != nil {
		return err
	}
	return w.reopen()
}

func (w *writer) close() {
	w.err = w.s.checkFiles()
	w.rescue()
	w.s.files.close()
	if w.c != nil {
		w.err = w.shut()
	}
	close(w.gone)
}

// shut closes the connection and what works on it.
func (w *writer) shut() error {
	_ = w.backup.Close() // an unfinished one: its maker learns of it at the next step
	w.backup = nil
	err := w.c.close()
	w.c = nil
	return err
}

// commit runs the jobs in one transaction. When one of them fails, the others
// must not suffer: each then runs in a transaction of its own.
func (w *writer) commit(batch []*job) {
	start := time.Now()
	err := w.transact(batch)
	// Running out of memory has freed what earlier jobs left bound, so a single job gets a second try too.
	retry := len(batch) > 1 || errors.Is(err, errOutOfMemory)
	if err != nil && retry && !storeIsGone(err) {
		for _, j := range batch {
			j.done <- w.transact([]*job{j})
		}
	} else {
		for _, j := range batch {
			j.done <- err
		}
	}
	took := time.Since(start)
	if w.lastAppends >= busyAppends {
		w.waiter.Busy(w.lastAppends, took)
	} else {
		w.waiter.Idle()
	}
	if w.s.opt.OnBatch != nil {
		w.s.opt.OnBatch(BatchStats{Jobs: len(batch), Duration: took, Err: err})
	}
}

// storeIsGone tells errors that every job would meet from those of one job.
func storeIsGone(err error) bool {
	return surehook.CodeOf(wrap(err)) == surehook.Unavailable
}

func (w *writer) transact(batch []*job) error {
	if err := w.ready(); err != nil {
		return err
	}
	config := w.s.config.Load()
	w.c.ends = w.c.ends[:0]
	if err := w.c.guard(func(*conn) error { return w.work(batch) }); err != nil {
		// What was changed isn't: appends are checked against the file's version.
		w.s.config.Store(config)
		return w.failed(err)
	}
	w.s.keys.settled()
	w.s.ends.Committed(w.c.ends)
	return w.s.checkFiles() // a commit to a lost file must not be acknowledged
}

func (w *writer) work(batch []*job) error {
	if _, err := w.c.exec(`BEGIN IMMEDIATE`); err != nil {
		return err
	}
	defer w.c.discardStaged()
	for i, j := range batch {
		if err := j.run(w.c); err != nil {
			return err
		}
		if i+1 < len(batch) && batch[i+1].stages {
			continue
		}
		if err := w.s.insertStaged(w.c); err != nil {
			return err
		}
	}
	if err := w.s.keys.settle(w.c); err != nil {
		return err
	}
	return w.c.commitWithKeys()
}

// failed rolls back. An I/O error leaves it unknown what is in the file, so
// the connection is opened anew, under a new epoch: rows that were written
// after all are then free, and what our lanes hold is no longer theirs.
func (w *writer) failed(err error) error {
	if errors.Is(err, sqlite3.IOERR) && w.s.space.spent(w.s.path) {
		err = errors.Join(sqlite3.FULL, err) // the driver calls a full disk an I/O error
	}
	if errors.Is(err, sqlite3.FULL) {
		w.s.space.full()
	}
	if !w.c.GetAutocommit() {
		if e := w.c.Exec(`ROLLBACK`); e != nil {
			err = errors.Join(err, e)
		}
	}
	if errors.Is(err, sqlite3.IOERR) || errors.Is(err, sqlite3.CORRUPT) || !w.c.GetAutocommit() {
		w.s.log.Error("I/O error on the database file; reopening it", "error", err)
		w.abandon()
	}
	return err
}

func (w *writer) reopen() error {
	w.s.space.makeRoom(w.s.path)
	c, err := open(w.s.path, false, 6<<10, w.s.opt.Sync)
	if err != nil {
		return err
	}
	if err := c.guard(func(c *conn) error { return w.s.takeOver(c, false) }); err != nil {
		return closing(c, err)
	}
	w.c = c
	w.s.restrictLog()
	return nil
}

// checkpoint keeps the write-ahead log small. The automatic checkpoint at each
// commit is passive and gives way to readers; past the soft limit the writer
// waits for them, but never long: a reader may stay (a backup by another
// process), and appends must not wait for it with each batch.
func (w *writer) checkpoint() {
	size := w.s.space.walSize()
	if size < walSoftLimit || w.c == nil || time.Now().Before(w.again) {
		return
	}
	w.again = time.Now().Add(checkpointPause)
	if err := w.c.BusyTimeout(checkpointWait); err != nil {
		w.s.log.Warn("the write-ahead log couldn't be checkpointed", "error", err, "bytes", size)
		return
	}
	mode := sqlite3.CHECKPOINT_RESTART
	if size > 4*walSoftLimit {
		mode = sqlite3.CHECKPOINT_TRUNCATE
	}
	if _, _, err := w.c.WALCheckpoint("main", mode); err != nil {
		w.s.log.Warn("the write-ahead log couldn't be checkpointed", "error", err, "bytes", size)
	}
	if err := w.c.BusyTimeout(busyTimeout); err != nil {
		w.s.log.Warn("cannot reset the busy timeout", "error", err)
	}
	w.s.space.measure(w.s)
}

func fileSize(path string) int64 {
	st, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return st.Size()
}
