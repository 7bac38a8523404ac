// Package containerlog writes lines as container runtimes store them.
package containerlog

import (
	"encoding/json"
	"fmt"
)

// Split is the size at which Docker and containerd split a line.
const Split = 16 << 10

const stamp = "2026-05-25T17:30:02.123456789Z"

// Format returns the record for one piece of a line, with its newline.
type Format func(stream, piece string, last bool) string

// Docker is the json-file format. Like Docker, it replaces each byte of a split UTF-8
// character with U+FFFD.
func Docker(stream, piece string, last bool) string {
	if last {
		piece += "\n"
	}
	text, _ := json.Marshal(piece) // a string always marshals
	return fmt.Sprintf(`{"log":%s,"stream":%q,"time":%q}`+"\n", text, stream, stamp)
}

// CRI is the format of containerd and CRI-O.
func CRI(stream, piece string, last bool) string {
	tag := "P"
	if last {
		tag = "F"
	}
	return fmt.Sprintf("%s %s %s %s\n", stamp, stream, tag, piece)
}

// Records splits a line, which has no newline, into records of size bytes of text.
func (f Format) Records(stream, line string, size int) []string {
	var records []string
	for len(line) > size {
		records = append(records, f(stream, line[:size], false))
		line = line[size:]
	}
	return append(records, f(stream, line, true))
}
