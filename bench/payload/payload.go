// Package payload prepares the event data that benchmarks publish.
package payload

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"unicode/utf8"
)

// The names that Load accepts besides a directory.
const (
	Filler    = "filler"
	Realistic = "realistic"
)

const (
	seed           = 1
	realisticCount = 250

	// maxFileBytes leaves room for the benchmark's own fields within the server's limit of 1 MiB.
	maxFileBytes = 1_000_000
	// maxTotalBytes bounds the memory of the load generator.
	maxTotalBytes = 256_000_000
)

// Load returns the compact JSON values that a name or a directory stands for.
// It returns none for Filler, which the publishers make themselves.
func Load(source string) ([][]byte, error) {
	switch source {
	case Filler:
		return nil, nil
	case Realistic:
		return Generate(seed, realisticCount), nil
	default:
		return readDirectory(source)
	}
}

func readDirectory(dir string) ([][]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("expected %s, %s or a directory: %w", Filler, Realistic, err)
	}
	var values [][]byte
	var total int
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".json" {
			continue
		}
		value, err := readFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		total += len(value)
		if total > maxTotalBytes {
			return nil, fmt.Errorf("%s has more than %d bytes of JSON", dir, maxTotalBytes)
		}
		values = append(values, value)
	}
	if len(values) == 0 {
		return nil, fmt.Errorf("%s has no .json files", dir)
	}
	return values, nil
}

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than %d bytes", path, maxFileBytes)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, bytes.TrimPrefix(text, []byte("\uFEFF"))); err != nil {
		return nil, fmt.Errorf("%s is not valid JSON: %w", path, err)
	}
	if !utf8.Valid(compact.Bytes()) {
		return nil, fmt.Errorf("%s is not valid UTF-8", path)
	}
	return compact.Bytes(), nil
}
