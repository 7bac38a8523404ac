//go:build cpuprofile

package main

import (
	"fmt"
	"os"
	"runtime/pprof"
	"time"
)

// This file is compiled only by make pgo. The benchmark kills its servers, so the
// profile covers a fixed period within the load.
const (
	profileDelay    = 2 * time.Second
	profileDuration = 4 * time.Second
)

func init() {
	time.AfterFunc(profileDelay, func() {
		if err := writeCPUProfile(os.Getenv("CPU_PROFILE_DIR")); err != nil {
			fmt.Fprintln(os.Stderr, "writing a CPU profile:", err)
		}
	})
}

func writeCPUProfile(dir string) error {
	file, err := os.CreateTemp(dir, "*.prof")
	if err != nil {
		return err
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		return err
	}
	time.AfterFunc(profileDuration, func() {
		pprof.StopCPUProfile()
		_ = file.Close() // go tool pprof reports an incomplete file
	})
	return nil
}
