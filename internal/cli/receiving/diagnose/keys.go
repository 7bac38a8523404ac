package diagnose

import (
	"encoding/base64"
	"encoding/hex"
	"strings"

	"github.com/surehook/surehook/signing"
)

// keyAxis has each secret as it is, and then the slips with it.
func keyAxis(in Input, s scheme) []attempt {
	var asIs, slips []attempt
	seen := map[string]bool{}
	add := func(key []byte, what *Cause) {
		if len(key) == 0 || seen[string(key)] {
			return
		}
		seen[string(key)] = true
		a := attempt{order: orderKey, what: what, test: s.withMAC(key)}
		if what == nil {
			asIs = append(asIs, a)
		} else {
			slips = append(slips, a)
		}
	}
	for _, secret := range in.Secrets {
		if s.textKey {
			add([]byte(secret), nil)
			continue
		}
		if k, err := Key(secret); err == nil {
			if symmetric, ok := k.(signing.Secret); ok {
				add(symmetric.Bytes(), nil)
			} else {
				asIs = append(asIs, attempt{order: orderKey, test: withKey(k, in.Now)})
			}
		}
	}
	for _, secret := range in.Secrets {
		if s.textKey {
			textSlips(secret, add)
		} else {
			secretSlips(secret, add)
		}
	}
	return append(asIs, slips...)
}

const (
	prefix = "whsec_"
	whole  = "copy the secret exactly as it was shown, including whsec_"
)

// secretSlips are those with a whsec_ secret.
func secretSlips(secret string, add func([]byte, *Cause)) {
	clean := strings.Trim(strings.TrimSpace(secret), `"'`)
	bare := clean
	for strings.HasPrefix(bare, prefix) {
		bare = bare[len(prefix):]
	}
	mended := decoded(bare)
	switch {
	case clean != secret:
		add(mended, &Cause{"secret_space", "the secret has surrounding whitespace or quotes", "remove them, including any trailing newline"})
	case bare == clean:
		add(mended, &Cause{"secret_prefix_missing", "the secret is missing its whsec_ prefix", whole})
	case strings.HasPrefix(clean, prefix+prefix):
		add(mended, &Cause{"secret_prefix_twice", "the secret begins with whsec_ twice", whole})
	default:
		add(mended, &Cause{"secret_encoding", "the secret matches, but is not in standard padded base64", whole})
	}
	add(decoded(string(mended)), &Cause{"secret_decoded_twice", "the sender decoded the secret twice", "decode the part after whsec_ once, and use those bytes"})
	add([]byte(bare), &Cause{"secret_not_decoded", "the sender signed with the text after whsec_ without decoding it", "decode the part after whsec_ from base64 on both sides"})
	add([]byte(clean), &Cause{"secret_whole_text", "the sender signed with the secret's full text, including whsec_, as Stripe does", "use the scheme of that sender (--scheme stripe), or decode on both sides"})
	if raw, err := hex.DecodeString(bare); err == nil {
		add(raw, &Cause{"secret_hex", "the secret is in hex", whole})
	}
	add([]byte(base64.StdEncoding.EncodeToString([]byte(bare))), encodedAgain())
	add([]byte(bare+"\n"), lineBreak())
	add(append(mended[:len(mended):len(mended)], '\n'), lineBreak())
}

func encodedAgain() *Cause {
	return &Cause{"secret_encoded_again", "the sender base64-encoded the secret a second time", whole}
}

func lineBreak() *Cause {
	return &Cause{"secret_newline", "the sender's secret has a trailing newline", "remove the newline from the sender's secret (use printf %s instead of echo)"}
}

// textSlips are those where the secret's text is the key.
func textSlips(secret string, add func([]byte, *Cause)) {
	clean := strings.Trim(strings.TrimSpace(secret), `"'`)
	add([]byte(clean), &Cause{"secret_space", "the secret has surrounding whitespace or quotes", "remove them, including any trailing newline"})
	add([]byte(clean+"\n"), lineBreak())
	bare := strings.TrimPrefix(clean, prefix)
	add(decoded(bare), &Cause{"secret_decoded", "the sender base64-decoded the secret, but this scheme uses it as text", "for Standard Webhooks, use --scheme standard"})
	add([]byte(bare), &Cause{"secret_prefix", "the sender signed without the secret's whsec_ prefix", "use the same secret text on both sides"})
	add([]byte(prefix+clean), &Cause{"secret_prefix_missing", "the secret is missing its whsec_ prefix", "the whole text is the key, whsec_ included"})
	if raw, err := hex.DecodeString(clean); err == nil {
		add(raw, &Cause{"secret_hex", "the sender hex-decoded the secret", "use the same secret text on both sides"})
	}
	add([]byte(base64.StdEncoding.EncodeToString([]byte(clean))), encodedAgain())
}

// decoded reads base64 of either alphabet, padded or not; nil: it isn't.
func decoded(s string) []byte {
	s = strings.TrimRight(strings.NewReplacer("-", "+", "_", "/", "\n", "", "\r", "", " ", "").Replace(s), "=")
	b, err := base64.RawStdEncoding.DecodeString(s)
	if err != nil {
		return nil
	}
	return b
}
