package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// customProfiles implements storage.Profiles.
type customProfiles struct{ db DB }

// profileRow is a row of profiles. Its Definition is set only by decode.
type profileRow struct {
	surehook.CustomProfile
	definition string
	formatID   string
	changed    int64
}

var profileRows = source[profileRow]{what: "profile", from: `profiles`, columns: func(p *profileRow) columns {
	return append(columns{{"name", &p.Name}, {"created_at", &p.CreatedAt}}, p.mutableColumns()...)
}}

func (p *profileRow) mutableColumns() columns {
	return columns{{"definition", &p.definition}, {"format_id", &p.formatID}, {"is_default", &p.Default}, {"changed", &p.changed}, {"updated_at", &p.UpdatedAt}}
}

func (p *profileRow) decode() (*surehook.CustomProfile, error) {
	d, err := profiles.Decode(p.definition)
	if err != nil {
		return nil, surehook.Errorf(surehook.Conflict, "the stored profile %s is not valid; save it again", p.Name).WithCause(err)
	}
	p.Definition = *d
	return &p.CustomProfile, nil
}

// attachProfiles sets the definitions of endpoints' custom profiles. One that is missing or not
// valid stays nil, so that only its own endpoints stop.
func attachProfiles(tx Tx, endpoints []*surehook.Endpoint) error {
	var names TextArray
	for _, e := range endpoints {
		if profiles.IsCustom(e.Profile) && !slices.Contains(names, e.Profile) {
			names = append(names, e.Profile)
		}
	}
	if len(names) == 0 {
		return nil
	}
	rows, err := profileRows.all(tx, `WHERE name = ANY($1::text[])`, names)
	if err != nil {
		return err
	}
	definitions := map[string]*surehook.ProfileDefinition{}
	for _, p := range rows {
		definitions[p.Name], _ = profiles.Decode(p.definition)
	}
	for _, e := range endpoints {
		e.ProfileDefinition = definitions[e.Profile]
	}
	return nil
}

// holdProfile keeps the wire format that an endpoint was validated with until the commit.
func holdProfile(tx Tx, e *surehook.Endpoint) error {
	if e.ProfileDefinition == nil {
		return nil
	}
	id, err := scalar[string](tx, "profile", `SELECT format_id FROM surehook.profiles WHERE name = $1 FOR SHARE`, e.Profile)
	if err != nil && !isNotFound(err) {
		return err
	}
	if id != profiles.FormatID(e.ProfileDefinition) {
		return surehook.Errorf(surehook.Conflict, "the profile %s was changed or deleted during the request; try again", e.Profile)
	}
	return nil
}

func (s customProfiles) PutProfile(ctx context.Context, name string, d *surehook.ProfileDefinition, makeDefault *bool, a *surehook.AuditEntry) (*surehook.CustomProfile, error) {
	return writeValue(ctx, s.db, func(tx Tx) (*surehook.CustomProfile, error) {
		if err := tx.Lock("profiles"); err != nil {
			return nil, err
		}
		old, err := checkProfile(tx, name, d, ` FOR UPDATE`)
		if err != nil {
			return nil, err
		}
		p := *old
		p.definition = profiles.Encode(d)
		p.formatID = profiles.FormatID(d)
		if makeDefault != nil {
			p.Default = *makeDefault
		}
		if p.definition == old.definition && p.Default == old.Default {
			return p.decode()
		}
		if err := writeProfile(tx, &p, d, a); err != nil {
			return nil, err
		}
		if p.definition != old.definition {
			_, err = tx.Exec(`UPDATE surehook.profiles SET changed = (`+configVersionSQL+`) WHERE name = $1`, name)
		}
		if err != nil {
			return nil, err
		}
		return p.decode()
	})
}

func (s customProfiles) CheckProfile(ctx context.Context, name string, d *surehook.ProfileDefinition) error {
	return s.db.Read(ctx, func(tx Tx) error {
		_, err := checkProfile(tx, name, d, ``)
		return err
	})
}

// checkProfile returns the row that a definition may replace, which is blank for a new profile.
func checkProfile(tx Tx, name string, d *surehook.ProfileDefinition, lock string) (*profileRow, error) {
	old, err := profileRows.one(tx, `WHERE name = $1`+lock, name)
	if isNotFound(err) {
		return &profileRow{CustomProfile: surehook.CustomProfile{Name: name}}, checkProfileLimit(tx)
	}
	if err != nil {
		return nil, err
	}
	if old.formatID == profiles.FormatID(d) {
		return old, nil
	}
	return old, requireUnused(tx, name, "its envelope, headers, signatures and body_timestamp cannot change; create a profile with a new name, and move the endpoints to it")
}

func checkProfileLimit(tx Tx) error {
	n, err := scalar[int](tx, "profiles", `SELECT count(*) FROM surehook.profiles`)
	if err == nil && n >= profiles.MaxProfiles {
		return surehook.Errorf(surehook.LimitReached, "the limit of %d custom profiles has been reached; delete one first", profiles.MaxProfiles)
	}
	return err
}

// requireUnused must follow the lock of the profile's row, which waits for the transactions
// that have called holdProfile.
func requireUnused(tx Tx, name, consequence string) error {
	n, err := scalar[int](tx, "endpoints", `SELECT count(*) FROM surehook.endpoints WHERE profile = $1 AND deleted = false`, name)
	if err != nil || n == 0 {
		return err
	}
	return surehook.Errorf(surehook.Conflict, "endpoints use the profile %s (%d in total), so %s", name, n, consequence)
}

func writeProfile(tx Tx, p *profileRow, d *surehook.ProfileDefinition, a *surehook.AuditEntry) (err error) {
	if p.UpdatedAt, err = tx.Now(); err != nil {
		return err
	}
	if p.CreatedAt.IsZero() {
		p.CreatedAt = p.UpdatedAt
	}
	format := columns{{"id", &p.formatID}, {"format", new(profiles.Encode(profiles.WireFormat(d)))}}
	if _, err := format.insert(tx, `profile_formats`, `DO NOTHING`); err != nil {
		return err
	}
	if p.Default {
		if _, err := tx.Exec(`UPDATE surehook.profiles SET is_default = false, updated_at = $1 WHERE is_default = true`, p.UpdatedAt); err != nil {
			return err
		}
	}
	fixed := columns{{"name", &p.Name}, {"created_at", &p.CreatedAt}}
	if err := fixed.upsert(tx, `profiles`, `name`, p.mutableColumns()); err != nil {
		return err
	}
	if err := Audit(tx, a); err != nil {
		return err
	}
	return tx.ConfigChanged()
}

func (s customProfiles) DeleteProfile(ctx context.Context, name string, a *surehook.AuditEntry) error {
	return s.db.Write(ctx, func(tx Tx) error {
		if err := tx.Lock("profiles"); err != nil {
			return err
		}
		if _, err := profileRows.one(tx, `WHERE name = $1 FOR UPDATE`, name); err != nil {
			return err
		}
		if err := requireUnused(tx, name, "it cannot be deleted"); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.profiles WHERE name = $1`, name); err != nil {
			return err
		}
		return Audit(tx, a)
	})
}

func (s customProfiles) Profile(ctx context.Context, name string) (*surehook.CustomProfile, error) {
	p, err := profileRows.find(ctx, s.db, `WHERE name = $1`, name)
	if err != nil {
		return nil, err
	}
	return p.decode()
}

func (s customProfiles) DefaultProfile(ctx context.Context) (*surehook.CustomProfile, error) {
	marked, err := profileRows.list(ctx, s.db, `WHERE is_default = true`)
	if err != nil || len(marked) == 0 {
		return nil, err
	}
	return marked[0].decode()
}

// ListProfiles leaves out a profile that cannot be decoded. Profile reports it.
func (s customProfiles) ListProfiles(ctx context.Context) ([]*surehook.CustomProfile, error) {
	return readValue(ctx, s.db, func(tx Tx) ([]*surehook.CustomProfile, error) {
		rows, err := profileRows.all(tx, `ORDER BY name`)
		all := make([]*surehook.CustomProfile, 0, len(rows))
		for _, p := range rows {
			decoded, invalid := p.decode()
			if invalid != nil {
				tx.NoteDamage(Damage{Table: "profiles", ID: p.Name, Column: "definition"})
				continue
			}
			all = append(all, decoded)
		}
		return all, err
	})
}

func (s customProfiles) ProfileFormat(ctx context.Context, id string) (*surehook.ProfileDefinition, error) {
	text, err := readScalar[string](ctx, s.db, "wire format", `SELECT format FROM surehook.profile_formats WHERE id = $1`, id)
	if err != nil {
		return nil, err
	}
	return profiles.Decode(text)
}
