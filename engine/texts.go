package engine

import (
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
)

func checkTextBytes(limit *int) error {
	if limit == nil {
		return nil
	}
	if *limit < 0 || *limit > accept.MaxText {
		return surehook.Invalid("text_bytes", fmt.Sprintf("must be 1 to %d, or 0 for the server's limit", accept.MaxText))
	}
	return nil
}
