// Package durable writes and names files so that they survive a crash or a power failure.
// After a crash, a name refers to the old file or to the complete new one.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Create writes a new file that only its owner may read. If the path exists, Create
// leaves it unchanged and returns an error that matches fs.ErrExist.
func Create(path string, data []byte) error { return write(path, data, RenameNew) }

// Replace is like Create, but replaces an existing file.
func Replace(path string, data []byte) error { return write(path, data, Rename) }

func write(path string, data []byte, rename func(from, to string) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*") // mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Close()); err == nil {
		err = rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // it may have been renamed already
	}
	return err
}

// Rename syncs a finished file and gives it another name in the same directory,
// replacing any file of that name. Windows requires that neither file is open.
func Rename(from, to string) error { return move(from, to, os.Rename) }

// RenameNew is like Rename, but returns an error that matches fs.ErrExist if the
// new name is taken.
func RenameNew(from, to string) error {
	return move(from, to, func(from, to string) error {
		// A rename would replace a file that appeared meanwhile.
		if err := LinkOrRename(from, to); err != nil {
			return err
		}
		if err := os.Remove(from); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

func move(from, to string, rename func(from, to string) error) error {
	if err := syncFile(from); err != nil {
		return err
	}
	if err := rename(from, to); err != nil {
		return err
	}
	if runtime.GOOS == "windows" {
		// There is no directory sync, but syncing a file also writes its metadata.
		return syncFile(to)
	}
	return SyncDir(filepath.Dir(to))
}

// LinkOrRename gives a file a second name, which must be free. Some network and container
// mounts have no links, so there the file loses its first name. Call SyncDir afterwards.
func LinkOrRename(from, to string) error { return linkOrRename(os.Link, from, to) }

func linkOrRename(link func(from, to string) error, from, to string) error {
	if err := link(from, to); err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	if _, err := os.Lstat(to); err == nil {
		return &fs.PathError{Op: "rename", Path: to, Err: fs.ErrExist}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Rename(from, to)
}

// syncFile opens the file for writing, because Windows refuses to sync a read-only handle.
func syncFile(path string) error { return openAndSync(path, os.O_WRONLY) }

// SyncDir makes the names that were added to or removed from a directory durable.
// It does nothing on Windows, where the file system's journal keeps such changes in order.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	return openAndSync(dir, os.O_RDONLY)
}

func openAndSync(path string, flag int) error {
	f, err := os.OpenFile(path, flag, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
