package storage

import (
	"context"
)

// Settings stores small values by name.
type Settings interface {
	// Setting fails with NotFound for an unknown name.
	Setting(ctx context.Context, name string) (value []byte, err error)
	// PutSetting keeps an existing value unless overwrite is set, and returns the stored value.
	PutSetting(ctx context.Context, name string, value []byte, overwrite bool) ([]byte, error)
}
