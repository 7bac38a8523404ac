package compression

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestOnlyLargeCompressibleDataIsCompressed(t *testing.T) {
	noise := make([]byte, 10*MinSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for name, c := range map[string]struct {
		data       []byte
		compressed bool
	}{
		"nil":   {nil, false},
		"small": {bytes.Repeat([]byte("a"), MinSize-1), false},
		"noise": {noise, false},
		"large": {bytes.Repeat([]byte("a"), MinSize), true},
	} {
		stored, err := Compress(c.data)
		if err != nil {
			t.Fatal(err)
		}
		if stored.Data == nil || (stored.OriginalSize != 0) != c.compressed {
			t.Errorf("%s: stored %d bytes with the original size %d", name, len(stored.Data), stored.OriginalSize)
		}
		got := stored.Data
		if c.compressed {
			got, err = Decompress(stored.Data, stored.OriginalSize)
		}
		if err != nil || !bytes.Equal(got, c.data) {
			t.Errorf("%s has changed: %v", name, err)
		}
	}
}

func TestDamagedDataIsAnErrorAndTakesLittleMemory(t *testing.T) {
	const size = 4 * MinSize
	good, err := Compress(bytes.Repeat([]byte("abcdefg,"), size/8))
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(good.Data)
	flipped[len(flipped)/2] ^= 1
	// A streamed frame does not state its size, so only decoding can find that it is too long.
	var long bytes.Buffer
	w, err := zstd.NewWriter(&long, zstd.WithWindowSize(window))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(make([]byte, 32<<20)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	for name, stored := range map[string]Stored{
		"flipped bit":    {flipped, size},
		"cut":            {good.Data[:len(good.Data)-1], size},
		"empty":          {nil, size},
		"not compressed": {[]byte(`{"a":1}`), size},
		"shorter":        {good.Data, size + 1},
		"longer":         {good.Data, size - 1},
		"much longer":    {long.Bytes(), size},
		"negative size":  {good.Data, -1},
		"absurd size":    {good.Data, MaxSize + 1},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Decompress(stored.Data, stored.OriginalSize)
		runtime.ReadMemStats(&after)
		if !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > 4<<20 {
			t.Errorf("%s: allocated %d bytes", name, used)
		}
	}
}
