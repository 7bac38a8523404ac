package admin

import (
	"slices"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

func endpointDamaged(e *surehook.Endpoint, column string) string {
	e.Damaged = append(e.Damaged, column)
	if column == "enabled" {
		e.Enabled = true // so that its deliveries are held, and not ended or left out
	}
	return e.ID
}

// remainingDamage returns the damaged columns of old to which an update gives no value.
func remainingDamage(old, updated *surehook.Endpoint) []string {
	if len(old.Damaged) == 0 {
		return nil
	}
	before := storedValues(old)
	after := storedValues(updated)
	return slices.DeleteFunc(slices.Clone(old.Damaged), func(name string) bool { return before[name] != after[name] })
}

// storedValues returns the stored form of an endpoint's columns that can be damaged, by name.
func storedValues(e *surehook.Endpoint) map[string]string {
	plain := *e
	plain.Profile = "" // its marker is not a value of success_statuses
	all := slices.Concat(endpointColumns(&plain), secretColumns(&plain))
	if e.Sentinel != nil {
		all = append(all, sentinelColumns(e.Sentinel)...)
	}
	values := map[string]string{}
	for _, c := range all {
		switch field := c.field.(type) {
		case Encoded:
			values[c.name], _ = field.Encode() // writing the row reports the error
		case *[]string:
			values[c.name] = row.List(*field)
		case *bool:
			values[c.name] = strconv.FormatBool(*field)
		}
	}
	return values
}

// putDamagedEndpoint updates a locked endpoint except for its damaged columns. Writing their
// empty fields would release its deliveries without those settings.
func putDamagedEndpoint(tx Tx, e *surehook.Endpoint) error {
	if err := endpointColumns(e).without(e.Damaged).update(tx, `endpoints`, e.Key); err != nil {
		return err
	}
	return columns{{"endpoint_key", &e.Key}}.upsert(tx, `endpoint_secrets`, `endpoint_key`, secretColumns(e).without(e.Damaged))
}
