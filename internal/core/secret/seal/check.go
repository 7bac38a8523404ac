package seal

import (
	"context"
	"errors"
	"fmt"
)

// CheckSetting is the setting that tells whether a keyring is the one that seals
// a store's secrets.
const CheckSetting = "master_key_check"

const checkText = "surehook"

// ErrOtherKey says that the store's secrets were sealed under a key that the ring lacks.
var ErrOtherKey = errors.New("the master key does not match this store; use the store's key on every node; " +
	"if the key was replaced with --master-key-lost, list both keys, one per line; " +
	"if it is lost, start once with --master-key-lost, then rotate every endpoint's secret and re-enter any credentials in its URL and headers")

// unreadable explains why the ring cannot open a setting.
func unreadable(setting string, err error) error {
	if errors.Is(err, ErrUnknownKey) {
		return ErrOtherKey
	}
	return fmt.Errorf("the row %s in the table settings is damaged (%w); restore it from a backup, "+
		"or replace it by starting once with --master-key-lost and the store's master key", setting, err)
}

// Check compares the ring with the store's mark, which it makes at first use and
// keeps under the current key. lost takes the ring for the store's from now on.
func (r *Keyring) Check(ctx context.Context, s Settings, lost bool) error {
	mark, err := r.Seal("settings", "value", CheckSetting, []byte(checkText))
	if err != nil {
		return err
	}
	stored, err := s.PutSetting(ctx, CheckSetting, []byte(mark), false)
	if err != nil {
		return err
	}
	_, moved, err := r.Reseal("settings", "value", CheckSetting, string(stored))
	if err != nil && !lost {
		return unreadable(CheckSetting, err)
	}
	outdated := moved || err != nil
	if err := r.recordKeys(ctx, s); err != nil {
		return err
	}
	if !outdated {
		return nil
	}
	_, err = s.PutSetting(ctx, CheckSetting, []byte(mark), true)
	return err
}
