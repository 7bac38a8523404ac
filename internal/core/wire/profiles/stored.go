package profiles

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/surehook/surehook"
)

// Encode returns the stored form of a normalized definition. Equal definitions have equal forms.
func Encode(d *surehook.ProfileDefinition) string {
	text, _ := json.Marshal(d) //nolint:errchkjson // a normalized definition has no NaN
	return string(text)
}

// decoded lets all endpoints with a profile share one definition.
var decoded struct {
	sync.Mutex
	byText map[string]*surehook.ProfileDefinition
}

// Decode reverses Encode, and validates the definition. The result must not be changed.
func Decode(text string) (*surehook.ProfileDefinition, error) {
	decoded.Lock()
	defer decoded.Unlock()
	if d := decoded.byText[text]; d != nil {
		return d, nil
	}
	var stored surehook.ProfileDefinition
	if err := json.Unmarshal([]byte(text), &stored); err != nil {
		return nil, fmt.Errorf("decoding a profile: %w", err)
	}
	d, err := Normalize(&stored)
	if err != nil {
		return nil, err
	}
	if decoded.byText == nil || len(decoded.byText) >= 4*MaxProfiles {
		decoded.byText = map[string]*surehook.ProfileDefinition{}
	}
	decoded.byText[text] = d
	return d, nil
}

// WireFormat returns the part of a definition that determines the requests.
func WireFormat(d *surehook.ProfileDefinition) *surehook.ProfileDefinition {
	return &surehook.ProfileDefinition{Envelope: d.Envelope, Headers: d.Headers, Signatures: d.Signatures, BodyTimestamp: d.BodyTimestamp}
}

// FormatID identifies the wire format of a normalized definition. Attempts record it, so the
// encoding of an existing format must never change.
func FormatID(d *surehook.ProfileDefinition) string {
	sum := sha256.Sum256([]byte(Encode(WireFormat(d))))
	return hex.EncodeToString(sum[:8])
}
