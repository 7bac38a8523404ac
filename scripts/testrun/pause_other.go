//go:build !linux

package main

import (
	"context"
	"errors"
)

func startPauses(context.Context) (stop func() int64, err error) {
	return nil, errors.New("pausing processes needs Linux; make stress PAUSES= repeats the tests without it")
}
