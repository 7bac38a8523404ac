package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// ReadFile reads a file of at most limit bytes. Its errors read as a predicate and omit
// the path, which may be a secret that was pasted in the wrong field.
func ReadFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, withoutPath(err)
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, withoutPath(err)
	case !info.Mode().IsRegular():
		return ReadAll(f, limit)
	case info.Size() > limit:
		return nil, tooLarge(limit)
	}
	return read(f, info.Size(), limit)
}

// ReadAll is ReadFile for a pipe.
func ReadAll(r io.Reader, limit int64) ([]byte, error) { return read(r, limit, limit) }

// read allocates once, because growing would double the memory. Unused pages take none.
func read(r io.Reader, expected, limit int64) ([]byte, error) {
	text := bytes.NewBuffer(make([]byte, 0, expected+1+bytes.MinRead))
	if _, err := text.ReadFrom(io.LimitReader(r, limit+1)); err != nil {
		return nil, withoutPath(err)
	}
	if int64(text.Len()) > limit {
		return nil, tooLarge(limit)
	}
	return text.Bytes(), nil
}

func tooLarge(limit int64) error {
	return fmt.Errorf("is over the limit of %s", parse.FormatSize(limit))
}

func withoutPath(err error) error {
	if e, ok := errors.AsType[*os.PathError](err); ok {
		err = e.Err
	}
	return fmt.Errorf("cannot be read: %w", err)
}
