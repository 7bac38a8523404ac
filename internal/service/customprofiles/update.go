package customprofiles

import (
	"encoding/json"
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// ProfileUpdate is a ProfileInput that keeps the stored fields which its JSON omits.
type ProfileUpdate struct {
	ProfileInput
	named map[string]json.RawMessage
}

// UnmarshalJSON implements json.Unmarshaler.
func (u *ProfileUpdate) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, &u.ProfileInput); err != nil {
		return err
	}
	return json.Unmarshal(data, &u.named)
}

// Schema implements huma.SchemaProvider.
func (ProfileUpdate) Schema(r huma.Registry) *huma.Schema {
	return r.Schema(reflect.TypeFor[ProfileInput](), true, "")
}

// over returns the stored definition with the fields that the update names.
func (u *ProfileUpdate) over(stored surehook.ProfileDefinition) (surehook.ProfileDefinition, error) {
	d := u.ProfileDefinition
	if u.named == nil {
		return d, nil
	}
	if d.Limits != nil && stored.Limits != nil {
		var limits apitypes.Optional[surehook.ProfileLimits]
		if err := json.Unmarshal(u.named["limits"], &limits); err != nil {
			return d, err
		}
		d.Limits = new(limits.Over(*stored.Limits))
	}
	apitypes.KeepUnnamed(&d, stored, func(name string, _ reflect.StructField) bool { return u.named[name] != nil })
	return d, nil
}
