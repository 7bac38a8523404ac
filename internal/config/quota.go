package config

import (
	"fmt"
	"strconv"

	"github.com/surehook/surehook"
)

// maxQuotaSize is the largest whole number of TiB within surehook.MaxQuota.
const maxQuotaSize = surehook.MaxQuota >> 40 << 40

func quotaCount(v string) (*int64, error) {
	n, err := strconv.ParseUint(v, 10, 63)
	if err != nil || n > surehook.MaxQuota {
		return nil, fmt.Errorf("must be a number from 0 to %d", int64(surehook.MaxQuota))
	}
	return new(int64(n)), nil
}

func quotaSize(v string) (*int64, error) {
	n, err := size(v, 0, maxQuotaSize)
	return &n, err
}
