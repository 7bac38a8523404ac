// Package compression compresses event data with Zstandard, for both stores.
package compression

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// MinSize is the size from which data is compressed. Smaller data saves too
	// little to pay for the CPU time.
	MinSize = 2 << 10
	// MaxSize bounds the memory that a damaged row can claim. The server accepts at most 64 MiB.
	MaxSize = 256 << 20

	window      = 256 << 10
	concurrency = 4
)

var (
	newEncoder = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(window),
			zstd.WithEncoderConcurrency(concurrency), zstd.WithLowerEncoderMem(true))
	})
	newDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(concurrency), zstd.WithDecoderMaxMemory(MaxSize), zstd.WithDecodeAllCapLimit(true))
	})
)

// buffers hold the encoder's output, whose size is not known in advance, and which is
// discarded if the data does not compress.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// ErrDamaged means that stored data does not decompress to its recorded size.
var ErrDamaged = errors.New("an event's compressed data is damaged")

// Stored is event data in the form that a store keeps.
type Stored struct {
	Data         []byte
	OriginalSize int // 0 if Data is not compressed
}

// Plain returns data without compression. The result's Data is never nil, which a store reads as erased.
func Plain(data []byte) Stored {
	if data == nil {
		data = []byte{}
	}
	return Stored{Data: data}
}

// Compress compresses data if that saves at least an eighth, and otherwise returns Plain(data).
// Data for which IsCompressed holds is always compressed, so that it is not taken for damaged.
func Compress(data []byte) (Stored, error) {
	optional := !IsCompressed(data)
	if optional && len(data) < MinSize || len(data) > MaxSize {
		return Plain(data), nil
	}
	encoder, err := newEncoder()
	if err != nil {
		return Stored{}, fmt.Errorf("creating the compressor: %w", err)
	}
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	*buffer = encoder.EncodeAll(data, slices.Grow((*buffer)[:0], encoder.MaxEncodedSize(len(data))))
	if optional && len(*buffer) > len(data)-len(data)/8 {
		return Plain(data), nil
	}
	return Stored{Data: bytes.Clone(*buffer), OriginalSize: len(data)}, nil
}

// IsCompressed reports whether data starts like the output of Compress, which JSON never does.
// It reveals a row whose recorded size was lost.
func IsCompressed(data []byte) bool { return bytes.HasPrefix(data, []byte("\x28\xb5\x2f\xfd")) }

// Decompress returns the original of compressed data. It produces at most originalSize
// bytes, so a memory budget can rely on that figure.
func Decompress(data []byte, originalSize int) ([]byte, error) {
	if originalSize < 1 || originalSize > MaxSize {
		return nil, fmt.Errorf("%w: its recorded size is %d bytes", ErrDamaged, originalSize)
	}
	decoder, err := newDecoder()
	if err != nil {
		return nil, fmt.Errorf("creating the decompressor: %w", err)
	}
	original, err := decoder.DecodeAll(data, make([]byte, 0, originalSize))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if len(original) != originalSize {
		return nil, fmt.Errorf("%w: it has %d bytes instead of %d", ErrDamaged, len(original), originalSize)
	}
	return original, nil
}
