package seal

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// keysSetting lists the IDs of the master keys of a rotation. The check value moves to a new
// key before the secrets do, so it cannot show that the old key is still needed.
const keysSetting = "master_key_ids"

// IDs returns the IDs of the ring's keys. The first is the current one.
func (r *Keyring) IDs() []string {
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(r.keys)), func(id string) bool { return id == r.current })
	return append([]string{r.current}, others...)
}

// StoreKeys returns the IDs of the keys that may have encrypted the store's secrets, or
// the error that Check would return. It changes nothing.
func (r *Keyring) StoreKeys(ctx context.Context, s Settings) ([]string, error) {
	mark, err := s.Setting(ctx, CheckSetting)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if _, err := r.Open("settings", "value", CheckSetting, string(mark)); err != nil {
		return nil, unreadable(CheckSetting, err)
	}
	id, err := KeyID(string(mark))
	if err != nil {
		return nil, err
	}
	recorded, err := recordedKeys(ctx, s)
	return append(recorded, id), err
}

// ForgetOtherKeys removes the keys that the ring lacks from StoreKeys. The caller
// has found that no secret needs them, or the operator has declared them lost.
func (r *Keyring) ForgetOtherKeys(ctx context.Context, s Settings) error {
	recorded, err := recordedKeys(ctx, s)
	if err != nil {
		return err
	}
	kept := slices.DeleteFunc(slices.Clone(recorded), func(id string) bool { return r.keys[id] == nil })
	if len(kept) == len(recorded) {
		return nil
	}
	return putKeys(ctx, s, kept)
}

// recordKeys adds the keys of a ring that has several to StoreKeys.
func (r *Keyring) recordKeys(ctx context.Context, s Settings) error {
	if len(r.keys) == 1 {
		return nil
	}
	recorded, err := recordedKeys(ctx, s)
	if err != nil {
		return err
	}
	added := slices.DeleteFunc(r.IDs(), func(id string) bool { return slices.Contains(recorded, id) })
	if len(added) == 0 {
		return nil
	}
	return putKeys(ctx, s, append(recorded, added...))
}

func recordedKeys(ctx context.Context, s Settings) ([]string, error) {
	text, err := s.Setting(ctx, keysSetting)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil, nil
	}
	return strings.Fields(string(text)), err
}

func putKeys(ctx context.Context, s Settings, ids []string) error {
	_, err := s.PutSetting(ctx, keysSetting, []byte(strings.Join(ids, " ")), true)
	return err
}
