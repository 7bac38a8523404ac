package request

import (
	"errors"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
)

// Fault returns the operator's fault that keeps the route from making requests, or nil.
func (r *Route) Fault() *engineparts.Fault { return r.fault }

// unknownDestination marks a route whose type of destination is from a later release.
func (r *Route) unknownDestination() {
	r.broken = surehook.DestinationFailed
	r.reason = fmt.Sprintf("this release does not know the destination type %.40q", r.Credentials.Destination.Type)
	r.fault = &engineparts.Fault{Kind: engineparts.DestinationUnknown, Cause: r.reason}
}

// routeKeyring decrypts the secrets of one route, and notes a failure as its fault. Other
// errors of a secret, such as an invalid private key, may be the customer's.
type routeKeyring struct {
	keys  Keyring
	route *Route
}

func (k routeKeyring) Open(table, column, row, sealed string) ([]byte, error) {
	plain, err := k.keys.Open(table, column, row, sealed)
	if err != nil {
		k.route.fault = secretFault(sealed, err)
	}
	return plain, err
}

// sealedFields marks a route whose URL or headers the store could not decrypt.
func (s *Sender) sealedFields(r *Route) {
	r.broken = surehook.SecretUnavailable
	r.reason = "the endpoint's URL or headers cannot be decrypted: restore the master key, or set them again"
	sealed := slices.Min(credential.Ciphertexts(r.Endpoint))
	_, err := s.opt.Keyring.Open(seal.SecretTable, "url", r.ID, sealed) // the column does not matter for a missing key
	r.fault = secretFault(sealed, err)
}

func secretFault(sealed string, err error) *engineparts.Fault {
	fault := &engineparts.Fault{Kind: engineparts.SecretUnavailable, Cause: "a stored secret is damaged"}
	if errors.Is(err, seal.ErrUnknownKey) {
		id, _ := seal.KeyID(sealed) // Open has parsed it
		fault.Cause = fmt.Sprintf("a secret needs the master key with the ID %.16q, which this node does not have", id)
	}
	return fault
}
