package source

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

func TestABudgetWarnsAtHalfOfAnyLimit(t *testing.T) {
	const retention = 100 * time.Hour
	for _, c := range []struct {
		sourceType string
		used       storage.RefusalUsage
		want       string
	}{
		{TypeWebhook, storage.RefusalUsage{Bytes: MaxWholeBytes/2 - 1, Messages: MaxWholeRefusals/2 - 1, Age: 49 * time.Hour}, ""},
		{TypeKafka, storage.RefusalUsage{Bytes: MaxWholeBytes / 2}, "50%"},
		{TypeWebhook, storage.RefusalUsage{Messages: MaxWholeRefusals}, "100%"},
		{TypeWebhook, storage.RefusalUsage{Age: 60 * time.Hour}, "expires in 40h"},
		{TypeKafka, storage.RefusalUsage{Age: 60 * time.Hour}, ""},
	} {
		got := newBudget(c.sourceType, c.used, retention).Warning()
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s with %+v: %q", c.sourceType, c.used, got)
		}
	}
}
