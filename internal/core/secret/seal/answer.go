package seal

import (
	"fmt"
	"strings"
)

// sealPiece is the size of the pieces of a response, which may be longer than Seal allows.
const sealPiece = 32 << 10

// SealAnswer encrypts a response of any length that is stored for a repeat of its request.
// OpenAnswer needs the same name.
func (r *Keyring) SealAnswer(name string, plain []byte) ([]byte, error) {
	var out []string
	for i := 0; i == 0 || i*sealPiece < len(plain); i++ {
		piece := plain[i*sealPiece : min((i+1)*sealPiece, len(plain))]
		s, err := r.Seal("idempotency", "answer", fmt.Sprintf("%s#%d", name, i), piece)
		if err != nil {
			return nil, err
		}
		out = append(out, s)
	}
	return []byte(strings.Join(out, "\n")), nil
}

// OpenAnswer is the inverse of SealAnswer.
func (r *Keyring) OpenAnswer(name string, sealed []byte) ([]byte, error) {
	var out []byte
	for i, s := range strings.Split(string(sealed), "\n") {
		piece, err := r.Open("idempotency", "answer", fmt.Sprintf("%s#%d", name, i), s)
		if err != nil {
			return nil, err
		}
		out = append(out, piece...)
	}
	return out, nil
}
