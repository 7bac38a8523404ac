package receiving

import (
	"os"
	"testing"
)

// These names are for the tests that run commands through the entry point.

const ListenSecret = listenSecret

type Received = received

var (
	Records    = records
	BatchOf    = batchOf
	WantOutput = wantOutput
)

// StartVerifying starts a listener that trusts ListenSecret, and returns its URL.
func StartVerifying(t *testing.T) string {
	url, _, _ := listening(t, true, func(l *listener) { trusting(t, l, listenSecret) })
	return url
}

// StartRecording starts a listener that records to file, and returns its URL.
func StartRecording(t *testing.T, file *os.File) string {
	url, _, _ := listening(t, false, func(l *listener) { l.record = file })
	return url
}
