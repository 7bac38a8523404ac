//go:build !linux

package paired

import (
	"errors"
	"time"
)

func processCPU(int) (time.Duration, error) { return 0, errors.ErrUnsupported }
