package engine

import (
	"fmt"
	"net/http"

	"github.com/surehook/surehook"
)

// storedMethod returns the form of a method that endpoints store, in which POST is empty.
func storedMethod(method string) string {
	if method == http.MethodPost {
		return ""
	}
	return method
}

func checkMethod(method string) error {
	switch method {
	case "", http.MethodPut, http.MethodPatch:
		return nil
	}
	return surehook.Invalid("method", "must be POST, PUT or PATCH")
}

func checkBatch(b surehook.Batch) error {
	switch {
	case b == surehook.Batch{}:
		return nil
	case b.MaxEvents < 1 || b.MaxEvents > surehook.MaxBatchEvents:
		return surehook.Invalid("batch.max_events", fmt.Sprintf("must be 1 to %d", surehook.MaxBatchEvents))
	case b.MaxWait < 0 || b.MaxWait > surehook.MaxBatchWait:
		return surehook.Invalid("batch.max_wait_ms", fmt.Sprintf("must be 0 to %d", surehook.MaxBatchWait.Milliseconds()))
	}
	return nil
}
