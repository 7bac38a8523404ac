package eventjson

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

const (
	// frameBytes is the size of the prefix that Confluent's serializers write: a zero
	// byte, and a schema's ID in four bytes.
	frameBytes = 5
	// schemaHeader replaces that prefix if the producer chooses so. It has a version byte
	// and a UUID, and for Protobuf the message's indexes after them.
	schemaHeader      = "__value_schema_id"
	schemaHeaderBytes = 17
)

func framed(value []byte) bool { return len(value) > frameBytes && value[0] == 0 }

// withoutFrame returns the JSON after a schema registry's prefix, and any other value as
// it is. A bare number is not taken for JSON, because binary data often looks like one.
func withoutFrame(value []byte) []byte {
	if !framed(value) {
		return value
	}
	payload := value[frameBytes:]
	if bytes.IndexByte([]byte(`{["`), payload[0]) < 0 || !json.Valid(payload) {
		return value
	}
	return payload
}

// foreignFormat describes a body that is in a known format other than JSON in UTF-8, or
// returns "". Only the registry knows a schema's type, so Avro and Protobuf are told
// apart by their structure.
func foreignFormat(body []byte, headers map[string]string) string {
	if encoding := usertext.EncodingOf(body); encoding.Wide() {
		return fmt.Sprintf("text in %s", encoding)
	}
	switch header := headers[schemaHeader]; {
	case len(body) == 0, json.Valid(body):
		return ""
	case len(header) > schemaHeaderBytes:
		return "Protobuf"
	case len(header) == schemaHeaderBytes:
		return "Avro"
	case framed(body):
		return fmt.Sprintf("%s with a schema registry's ID %d", framedFormat(body[frameBytes:]), binary.BigEndian.Uint32(body[1:]))
	case bytes.HasPrefix(body, []byte("Obj\x01")), bytes.HasPrefix(body, []byte("\xc3\x01")): // a container file, and a single object
		return "Avro"
	}
	return ""
}

func framedFormat(payload []byte) string {
	switch {
	case bytes.HasPrefix(payload, []byte(`{"`)):
		return "malformed JSON"
	case isIndexedProtobuf(payload):
		return "Protobuf"
	}
	return "Avro"
}

// isIndexedProtobuf reports whether a payload is a counted list of indexes, which selects
// a message of the schema, followed by well-formed fields.
func isIndexedProtobuf(payload []byte) bool {
	indexes, n := binary.Varint(payload)
	if n <= 0 || indexes < 0 {
		return false
	}
	payload = payload[n:]
	for range indexes {
		if _, n = binary.Varint(payload); n <= 0 {
			return false
		}
		payload = payload[n:]
	}
	hasFields := len(payload) > 0
	for len(payload) > 0 {
		if _, _, n = protowire.ConsumeField(payload); n < 0 {
			return false
		}
		payload = payload[n:]
	}
	return hasFields
}
