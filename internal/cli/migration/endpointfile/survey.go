package endpointfile

import (
	"cmp"
	"crypto/sha256"
	"fmt"
)

// digest stands for a name or a secret, so that a Survey holds neither.
type digest [16]byte

func digestOf(text string) digest {
	sum := sha256.Sum256([]byte(text))
	return digest(sum[:])
}

func scopeOf(row Row) string { return row.Endpoint.TenantID + "\x00" + row.Endpoint.PartnerID }

func nameOf(row Row) digest { return digestOf(scopeOf(row) + "\x00" + row.Endpoint.UID) }

// Survey holds the facts that depend on several rows. Add every row before asking about one.
type Survey struct {
	names    map[digest]nameUse
	secrets  map[digest]secretUse
	groups   int // of rows that share a secret
	escaping escaping

	hasSecrets, hasPlatform bool
}

type nameUse struct {
	first, last int // lines
	count       int // a JSON array can have several rows in a line
}

type secretUse struct {
	scope digest // of the first row that has it
	group int    // from 1 if another scope has it too
}

// NewSurvey returns an empty Survey.
func NewSurvey() *Survey {
	return &Survey{names: map[digest]nameUse{}, secrets: map[digest]secretUse{}}
}

// Add records a row.
func (s *Survey) Add(row Row) {
	if row.Err == nil { // a refused row may have been split inside an escape
		s.escaping = max(s.escaping, row.escaping)
	}
	if row.Endpoint.UID != "" {
		name := nameOf(row)
		use := s.names[name]
		s.names[name] = nameUse{first: cmp.Or(use.first, row.Line), last: row.Line, count: use.count + 1}
	}
	s.hasSecrets = s.hasSecrets || row.Endpoint.Secret != ""
	s.hasPlatform = s.hasPlatform || row.Endpoint.Platform
	s.addSecret(row, row.Endpoint.Secret)
	s.addSecret(row, row.Endpoint.PreviousSecret)
}

func (s *Survey) addSecret(row Row, text string) {
	if text == "" {
		return
	}
	secret := digestOf(text)
	scope := digestOf(scopeOf(row))
	use, seen := s.secrets[secret]
	if !seen {
		use.scope = scope
	}
	if use.group == 0 && use.scope != scope {
		s.groups++
		use.group = s.groups
	}
	s.secrets[secret] = use
}

// Check refuses a row whose backslashes may be escapes, unless another row shows that the file
// has none. It also refuses every row whose scope and uid are not unique.
func (s *Survey) Check(row Row) error {
	if row.escaping == maybeEscaped && s.escaping != notEscaped {
		return errMaybeEscaped
	}
	use := s.names[nameOf(row)]
	if use.count < 2 {
		return nil
	}
	other := use.first
	if other == row.Line {
		other = use.last
	}
	return fmt.Errorf("uid: line %d has the same tenant and uid; keep one of them", other)
}

// Has reports whether any row, even a refused one, has a scope and a uid.
func (s *Survey) Has(tenant, partner, uid string) bool {
	var row Row
	row.Endpoint.TenantID = tenant
	row.Endpoint.PartnerID = partner
	row.Endpoint.UID = uid
	return s.names[nameOf(row)].count > 0
}

// HasSecrets reports whether any row has a current secret.
func (s *Survey) HasSecrets() bool { return s.hasSecrets }

// HasPlatform reports whether any row is a platform endpoint.
func (s *Survey) HasPlatform() bool { return s.hasPlatform }

// SharedSecret returns a number that is the same for all rows with this row's secret, if
// several owners have it. Otherwise it returns the number of its previous secret, or 0.
func (s *Survey) SharedSecret(row Row) int {
	return cmp.Or(s.secrets[digestOf(row.Endpoint.Secret)].group, s.secrets[digestOf(row.Endpoint.PreviousSecret)].group)
}
