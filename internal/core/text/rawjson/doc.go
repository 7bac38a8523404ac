// Package rawjson scans and writes JSON text without decoding it, for the paths on which
// encoding/json is too slow, too strict about depth, or would change the bytes.
package rawjson
