package attemptlog

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/surehook/surehook"
)

func FuzzRecordedResponseStaysWithinLimits(f *testing.F) {
	f.Add("", []byte(nil))
	f.Add("a:b\nlocation:/x?y#z\n", bytes.Repeat([]byte("€"), 400))
	f.Add(strings.Repeat("name:value\n", 200), []byte("\xff"))
	f.Fuzz(func(t *testing.T, headers string, body []byte) {
		for code, limit := range map[surehook.Code]int{surehook.OK: SuccessBytes, surehook.Status5xx: FailureBytes} {
			a := surehook.Attempt{Code: code, RequestRecord: []byte{0}}
			Record(&a, Response{Headers: headers, Body: body}, strings.Clone)
			got := Recorded(&a)
			if len(got.Headers) > limit || len(got.Body) > limit || !bytes.HasPrefix(body, got.Body) ||
				got.BodyTruncated != (len(body) > limit) || utf8.Valid(body) && !utf8.Valid(got.Body) {
				t.Errorf("limit %d: %+v", limit, got)
			}
		}
	})
}
