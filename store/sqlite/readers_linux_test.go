package sqlite

import (
	"context"
	"errors"
	"os"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/surehook/surehook/internal/testkit"
)

// suspendCommit leaves the files as a writer does whose thread is suspended during a commit: it holds the
// write lock, and the two copies of the WAL index's header differ. Readers sleep and retry until resume is called.
func suspendCommit(t *testing.T, path string) (resume func()) {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	writer, err := open(path, false, readerCacheKiB, Normal)
	check(err)
	check(writer.Exec(`BEGIN IMMEDIATE`))
	index, err := os.OpenFile(path+"-shm", os.O_RDWR, 0)
	check(err)
	const secondCopy = 48
	original := make([]byte, 1)
	_, err = index.ReadAt(original, secondCopy)
	check(err)
	_, err = index.WriteAt([]byte{^original[0]}, secondCopy)
	check(err)
	return func() {
		_, err := index.WriteAt(original, secondCopy)
		check(err)
		check(index.Close())
		check(writer.close())
	}
}

func TestAReadCanBeCanceledWhileOthersOpenConnections(t *testing.T) {
	path := migratedFile(t)
	testkit.Bubble(t, func(t *testing.T) {
		s := openFile(t, path, Options{FreeFloor: -1})
		synctest.Wait()
		resume := suspendCommit(t, path)
		var reads sync.WaitGroup
		for range maxReaders {
			reads.Go(func() {
				if _, err := s.PendingCount(t.Context()); err != nil {
					t.Errorf("got %v, want the read to succeed after the commit", err)
				}
			})
		}
		synctest.Wait() // hangs if a read waits for a mutex

		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		reads.Go(func() {
			_, err := s.PendingCount(ctx)
			result <- err
		})
		synctest.Wait()
		cancel()
		synctest.Wait()
		select {
		case err := <-result:
			if !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want the read to be canceled", err)
			}
		default:
			t.Error("the canceled read is still waiting, want it to return")
		}
		resume()
		reads.Wait()
	})
}
