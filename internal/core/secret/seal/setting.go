package seal

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/surehook/surehook"
)

// EventIDKey is the setting that holds the key of the ids which are a function of
// what caused the event.
const EventIDKey = "event_id_key"

// Setting returns 32 random bytes that are generated at first use and stored encrypted,
// and re-encrypts them with the current key.
//
// If the ring cannot decrypt them, it fails like Check, unless lost is set. A
// substitute is then stored as name.1, name.2 and so on. The oldest readable value is
// used, so the original applies again once its master key is found.
func (r *Keyring) Setting(ctx context.Context, s Settings, name string, lost bool) ([]byte, error) {
	failure := ErrOtherKey
	for generation := 0; ; generation++ {
		row := name
		if generation > 0 {
			row += "." + strconv.Itoa(generation)
		}
		stored, err := r.storedSetting(ctx, s, row, lost || generation == 0)
		if surehook.CodeOf(err) == surehook.NotFound {
			return nil, failure
		}
		if err != nil {
			return nil, err
		}
		if len(stored) == keySize { // of a version that didn't seal them; a sealed value is longer
			return r.keep(ctx, s, row, stored)
		}
		plain, err := r.Open("settings", "value", row, string(stored))
		if err != nil {
			failure = unreadable(row, err)
			continue
		}
		if id, err := KeyID(string(stored)); err == nil && id == r.current {
			return plain, nil
		}
		return r.keep(ctx, s, row, plain)
	}
}

// storedSetting returns a setting's ciphertext. With create, a missing one is generated,
// and nodes that do so at the same time get the same.
func (r *Keyring) storedSetting(ctx context.Context, s Settings, name string, create bool) ([]byte, error) {
	if !create {
		return s.Setting(ctx, name)
	}
	fresh := make([]byte, keySize)
	r.mu.Lock()
	_, err := io.ReadFull(r.rand, fresh)
	r.mu.Unlock()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	sealed, err := r.Seal("settings", "value", name, fresh)
	if err != nil {
		return nil, err
	}
	return s.PutSetting(ctx, name, []byte(sealed), false)
}

func (r *Keyring) keep(ctx context.Context, s Settings, name string, plain []byte) ([]byte, error) {
	sealed, err := r.Seal("settings", "value", name, plain)
	if err == nil {
		_, err = s.PutSetting(ctx, name, []byte(sealed), true)
	}
	return plain, err
}

// Settings is storage.Settings, which this package cannot import.
type Settings interface {
	Setting(ctx context.Context, name string) (value []byte, err error)
	PutSetting(ctx context.Context, name string, value []byte, overwrite bool) ([]byte, error)
}
