package tenants

import (
	"errors"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

const usageHeader = "tenant_id,day,events,bytes,deliveries,attempts,succeeded,succeeded_first_attempt,failed,expired,canceled,p50_ms,p95_ms,p99_ms\n"

func TestUsageCSVTellsZeroFromUnknown(t *testing.T) {
	full := client.DeliveryReport{Succeeded: 5, SucceededFirstAttempt: 4, Failed: 3, Expired: 2, Canceled: 1, P50MS: new(int64(6)), P95MS: new(int64(7)), P99MS: new(int64(8))}
	var out strings.Builder
	if err := writeUsageCSV(&out, kit.Each([]client.Usage{{Report: &full}, {Report: &client.DeliveryReport{}}, {}})); err != nil {
		t.Fatal(err)
	}
	if want := usageHeader + ",,0,0,0,0,5,4,3,2,1,6,7,8\n,,0,0,0,0,0,0,0,0,0,,,\n,,0,0,0,0,,,,,,,,\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestUsageCSVHasNoFormulas(t *testing.T) {
	for tenant, want := range map[string]string{
		"acme-1": "acme-1", "a=b": "a=b", "=1+1": "'=1+1", "+1": "'+1", "-1": "'-1", "@SUM(A1)": "'@SUM(A1)", "'=1": "''=1",
		"a;=1;-2": "a;'=1;'-2", `=HYPERLINK("a","b")`: `"'=HYPERLINK(""a"",""b"")"`, `a;"=1`: `"a;'""=1"`,
	} {
		var out strings.Builder
		rows := []client.Usage{{TenantID: &tenant, Events: 1, Bytes: 2, Deliveries: 3, Attempts: 4}, {}}
		if err := writeUsageCSV(&out, topRows(kit.Each(rows), 1)); err != nil {
			t.Fatal(err)
		}
		if out.String() != usageHeader+want+",,1,2,3,4,,,,,,,,\n" {
			t.Errorf("%s: %q", tenant, out.String())
		}
	}
}

func TestUsageCSVIsEmptyAfterAnError(t *testing.T) {
	var out strings.Builder
	err := writeUsageCSV(&out, func(yield func(client.Usage, error) bool) {
		if yield(client.Usage{}, nil) {
			yield(client.Usage{}, errors.New("the second page failed"))
		}
	})
	if err == nil || out.Len() > 0 {
		t.Errorf("%v, %q", err, out.String())
	}
}
