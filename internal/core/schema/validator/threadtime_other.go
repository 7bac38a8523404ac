//go:build !linux && !darwin && !freebsd && !windows

package validator

import "time"

func threadTime() time.Duration { return wallTime() }
