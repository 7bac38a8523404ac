package destination

import (
	"bytes"
	"crypto/md5" //nolint:gosec // S3's integrity check, which buckets with Object Lock require
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/smithy-go/encoding/httpbinding"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
)

const (
	// These keep a key below S3's 1,024 bytes, and each part of it below the 255 bytes
	// of a file name, which some S3-compatible servers require.
	maxBucketPath = 512
	maxKeySegment = 200

	// platformSegment replaces the tenant in the key of a platform event. No tenant is
	// written this way, because an exclamation mark in keySegment precedes hexadecimal digits.
	platformSegment = "!platform"

	// maxCustomMetadata leaves half of S3's limit to the attributes.
	maxCustomMetadata = 1024

	bucketURLForm = "the bucket's URL, such as https://BUCKET.s3.us-east-1.amazonaws.com/PREFIX or https://HOST/BUCKET/PREFIX"
)

func checkBucketURL(u *url.URL) error {
	if err := checkS3Host(u); err != nil {
		return err
	}
	path := segments(u)
	if len(path) == 0 && pathStyle(u) {
		return wrongURL(bucketURLForm)
	}
	for _, segment := range path {
		if slices.Contains([]string{"", ".", ".."}, segment) {
			return surehook.Invalid("url", "must not have an empty part or a part that is only dots in its path")
		}
	}
	if len(escapePath(path)) > maxBucketPath {
		return surehook.Invalid("url", fmt.Sprintf("must have a path of at most %d bytes, counted with percent-encoding", maxBucketPath))
	}
	return nil
}

// escapePath encodes a path as SigV4 does, so that it is signed and sent unchanged.
func escapePath(segments []string) string {
	return httpbinding.EscapePath("/"+strings.Join(segments, "/"), false)
}

func putObject(_ *surehook.Destination, u *url.URL, m *Message) (*Request, error) {
	if err := checkS3Host(u); err != nil { // an earlier release may have stored the URL
		return nil, err
	}
	checksum := md5.Sum(m.Body) //nolint:gosec // see the import
	header := append(objectHeaders(m), egress.Field{Name: "Content-MD5", Value: base64.StdEncoding.EncodeToString(checksum[:])})
	path := append(segments(u), objectKey(m)...)
	return &Request{Method: http.MethodPut, URL: origin(u) + escapePath(path), Header: header, Body: m.Body}, nil
}

// putObjectFailure requires S3's receipt: a strong ETag and no body. The ETag alone is not
// enough, because web frameworks add one to any response. It is not always a checksum.
func putObjectFailure(_ *Message, res *egress.Result) *serviceError {
	if len(bytes.TrimSpace(res.Body)) > 0 {
		return responseError(res)
	}
	tag := responseHeader(res, "etag")
	if strings.Trim(tag, `"`) == "" || strings.HasPrefix(tag, "W/") {
		return &serviceError{}
	}
	return nil
}

func objectHeaders(m *Message) []egress.Field {
	header := []egress.Field{{Name: "Content-Type", Value: m.header("Content-Type")}}
	for _, f := range attributesOf(m.Header) {
		header = append(header, egress.Field{Name: metadataPrefix + f.Name, Value: f.Value})
	}
	for _, f := range m.Header {
		if isS3Header(f.Name) {
			header = append(header, f)
		}
	}
	return header
}

// ObjectPath returns the end of an event's URL in a bucket, starting with a slash.
func ObjectPath(m *Message) string { return escapePath(objectKey(m)) }

// objectKey returns the parts of an event's key. The date keeps an event from overwriting
// an expired one that had the same ID.
func objectKey(m *Message) []string {
	ev := m.Event
	tenant := platformSegment
	if ev.Tenant != "" {
		tenant = keySegment(ev.Tenant)
	}
	return []string{tenant, ev.OccurredAt.UTC().Format(time.DateOnly), keySegment(ev.ID) + extension(m.header("Content-Type"))}
}

// keySegment writes a name as one part of a key. Different names give different results.
func keySegment(name string) string {
	var segment []byte
	for i, c := range []byte(name) {
		if safeInKey(c, i) {
			segment = append(segment, c)
		} else {
			segment = fmt.Appendf(segment, "!%02X", c)
		}
	}
	if len(segment) <= maxKeySegment {
		return string(segment)
	}
	suffix := "!!" + digest(name)
	return string(segment[:maxKeySegment-len(suffix)]) + suffix
}

func safeInKey(c byte, position int) bool {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	if c == '.' {
		return position > 0
	}
	return strings.IndexByte(safe, c) >= 0
}

func extension(contentType string) string {
	switch bodyformat.Parse(contentType).Kind {
	case bodyformat.JSON:
		return ".json"
	case bodyformat.XML:
		return ".xml"
	default:
		return ".txt"
	}
}

const metadataPrefix = "x-amz-meta-"

// s3Headers are the custom headers that an S3 destination may have, besides metadata.
var s3Headers = []string{
	"x-amz-acl",
	"x-amz-expected-bucket-owner",
	"x-amz-server-side-encryption",
	"x-amz-server-side-encryption-aws-kms-key-id",
	"x-amz-storage-class",
	"x-amz-tagging",
}

func isS3Header(name string) bool {
	name = strings.ToLower(name)
	if key, isMetadata := strings.CutPrefix(name, metadataPrefix); isMetadata {
		return key != "" && !isAttribute(key)
	}
	return slices.Contains(s3Headers, name)
}

func checkMetadataSize(headers map[string]string) error {
	size := 0
	for name, value := range headers {
		if key, isMetadata := strings.CutPrefix(strings.ToLower(name), metadataPrefix); isMetadata {
			size += len(key) + len(value)
		}
	}
	if size > maxCustomMetadata {
		return surehook.Invalid("headers", fmt.Sprintf("the x-amz-meta-* headers must have at most %d bytes together", maxCustomMetadata))
	}
	return nil
}
