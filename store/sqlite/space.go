package sqlite

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

const (
	defaultFloor = 64 << 20
	reserveSize  = 16 << 20
)

// space watches the disk. On a full disk even a checkpoint fails, so new
// events are refused a little before; a reserve file is given up for the
// outcomes of what is being delivered.
type space struct {
	free, wal atomic.Int64
	reusable  atomic.Int64 // bytes in free pages; measured only while the disk is nearly full
	reserve   string
	floor     int64
	status    admin.LoopStatus // of refill
}

func (p *space) start(s *Store) {
	p.reserve = s.path + ".reserve"
	p.floor = s.opt.FreeFloor
	if p.floor == 0 {
		p.floor = defaultFloor
	}
	p.free.Store(-1) // unknown
	p.measure(s)
	if p.floor > 0 {
		p.refill()
	}
	s.bg.Go(func() {
		tick := time.NewTicker(250 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-s.closing:
				return
			case <-s.failed:
				return
			case <-tick.C:
				p.measure(s)
				p.measureReusable(s)
				if p.floor > 0 {
					p.refill()
				}
			}
		}
	})
}

func (p *space) measure(s *Store) {
	p.wal.Store(fileSize(s.wal()))
	if free, ok := diskFree(filepath.Dir(s.path)); ok {
		p.free.Store(free)
	}
}

func (p *space) measureReusable(s *Store) {
	if !p.belowFloor() {
		p.reusable.Store(0)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	usage, _ := s.pageUsage(ctx) // after an error, no pages count as free
	p.reusable.Store(usage.freeBytes())
}

func (p *space) belowFloor() bool {
	free := p.free.Load()
	return free >= 0 && free < p.floor
}

// nearlyFull lets free pages stand in for half of the floor. The write-ahead log needs the rest.
func (p *space) nearlyFull() bool {
	return p.belowFloor() && p.free.Load()+min(p.reusable.Load(), p.floor/2) < p.floor
}

func (p *space) walSize() int64 { return p.wal.Load() }

// full gives the reserve file up.
func (p *space) full() {
	_ = os.Remove(p.reserve) // not there: nothing to give
}

// spent tells whether nothing is left on the disk of a file.
func (*space) spent(path string) bool {
	free, ok := diskFree(filepath.Dir(path))
	return ok && free < 1<<20
}

// makeRoom gives the reserve up where even opening the file would fail.
func (p *space) makeRoom(path string) {
	if p.spent(path) {
		_ = os.Remove(path + ".reserve") // not there: nothing to give
	}
}

// refill makes the reserve file again once there is room for it and for more.
func (p *space) refill() {
	err := p.writeReserve()
	if err != nil {
		err = surehook.Errorf(surehook.Unavailable, "cannot create the reserve file; if the disk fills up, some deliveries may be sent twice").WithCause(err)
	}
	p.status.Note(err)
}

func (p *space) writeReserve() error {
	if free := p.free.Load(); free >= 0 && free < p.floor+2*reserveSize {
		return nil
	}
	if st, err := os.Stat(p.reserve); err == nil && st.Size() == reserveSize {
		return nil
	}
	f, err := os.OpenFile(p.reserve, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	// Written, not truncated to size: a hole reserves nothing.
	_, err = f.Write(make([]byte, reserveSize))
	return errors.Join(err, f.Close())
}

// check refuses new events while the disk is too full to be sure of them.
func (p *space) check() error {
	if p.nearlyFull() {
		return storage.DiskFull(surehook.Errorf(surehook.Unavailable, "the disk is nearly full; free some space to publish again (pending deliveries continue)"))
	}
	if p.wal.Load() > walHardLimit {
		return surehook.Errorf(surehook.Unavailable, "the write-ahead log is too large; try again shortly")
	}
	return nil
}
