package diagnose

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/signing"
)

// Events returns the events of a batch, or nil for any other request.
func Events(scheme string, h http.Header, body []byte) ([]receiver.Message, error) {
	if scheme != "standard" {
		return nil, nil
	}
	return receiver.ParseBatch(h, body)
}

// MissingBatchSize returns the value of the batch header for a request that lacks
// only that header to be a batch. It returns "" for any other request.
func MissingBatchSize(h http.Header, body []byte) string {
	if h.Get(surehook.BatchSizeHeader) != "" {
		return ""
	}
	var elements []json.RawMessage
	if err := json.Unmarshal(body, &elements); err != nil {
		return ""
	}
	size := strconv.Itoa(len(elements))
	completed := http.Header{}
	completed.Set(signing.HeaderID, h.Get(signing.HeaderID))
	completed.Set(surehook.BatchSizeHeader, size)
	if events, _ := receiver.ParseBatch(completed, body); events == nil {
		return ""
	}
	return size
}

// batchCauses explains a wrong signature of a request that has the batch header,
// but not the ID or the body of a batch.
func batchCauses(in Input) []Cause {
	id := in.Header.Get(signing.HeaderID)
	if in.Scheme != "standard" || in.Header.Get(surehook.BatchSizeHeader) == "" || id == "" {
		return nil
	}
	if !strings.HasPrefix(id, surehook.BatchIDPrefix) {
		return []Cause{{"batch_id", "the request has " + surehook.BatchSizeHeader + ", but its webhook-id does not start with " + surehook.BatchIDPrefix,
			"verify a batch with its own webhook-id, not with the ID of one of its events"}}
	}
	if _, err := receiver.ParseBatch(in.Header, in.Body); err != nil {
		return []Cause{{"batch_body", strings.TrimPrefix(err.Error(), "receiver: "),
			"the signature covers the whole array: verify it once, before you split it into events"}}
	}
	return nil
}
