package membership

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Omitted stands for a retention period that the node does not name. The store's period applies.
const Omitted = -1

const periodsSetting = storage.PeriodsSetting

// periods has the retention periods that last applied in a store, by the flag's name. Zero means
// forever. A period is missing if it is unknown, and nothing is then deleted until a node names it.
type periods map[string]int64

// survey is the search for the periods of a store that has not recorded any.
type survey struct {
	registered Limits // the longest that nodes had registered before this one replaced its entry
	cursor     int64  // of Options.KeptLonger
	result     periods
}

// ownLimits returns the node's limits, with the store's periods in place of the omitted ones.
func (m *Member) ownLimits() Limits {
	own := m.opt.Limits
	for _, field := range own.periods() {
		if *field.value == Omitted {
			*field.value = m.periods[field.flag]
		}
	}
	return own
}

// loadPeriods reads the store's periods. It reports false if the store has never recorded them.
func (m *Member) loadPeriods(ctx context.Context) (recorded bool, err error) {
	text, err := m.opt.Store.Setting(ctx, periodsSetting)
	if surehook.CodeOf(err) == surehook.NotFound {
		m.periods = m.survey.result
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("reading the store's retention periods: %w", err)
	}
	m.survey = survey{registered: m.opt.Defaults} // a restore may need another
	m.periods = decodePeriods(text)
	return true, nil
}

// decodePeriods treats a damaged period as unknown.
func decodePeriods(text []byte) periods {
	var stored periods
	if json.Unmarshal(text, &stored) != nil || stored == nil {
		return periods{}
	}
	maps.DeleteFunc(stored, func(_ string, period int64) bool { return period < 0 })
	return stored
}

// savePeriods records the periods that apply. Only a node that names a period changes it, so neither
// an omission nor the default of an earlier release shortens one. more means that the survey continues.
func (m *Member) savePeriods(ctx context.Context, list *storage.NodeList, recorded bool) (more bool, err error) {
	if m.periods == nil {
		if more, err := m.continueSurvey(ctx); more || err != nil {
			return more, err
		}
		m.periods = m.survey.result
		m.adopt(list) // also if a full disk prevents the write
	}
	next := maps.Clone(m.periods)
	applied := m.Limits()
	for i, field := range m.opt.Limits.periods() {
		if *field.value != Omitted {
			next[field.flag] = *applied.periods()[i].value
		}
	}
	if recorded && maps.Equal(next, m.periods) {
		return false, nil
	}
	text, err := json.Marshal(next)
	if err != nil {
		return false, err
	}
	// A survey's result must not replace what another node has recorded meanwhile.
	stored, err := m.opt.Store.PutSetting(ctx, periodsSetting, text, recorded)
	if err != nil {
		return false, fmt.Errorf("recording the store's retention periods: %w", err)
	}
	m.periods = decodePeriods(stored)
	m.adopt(list)
	return !maps.Equal(next, m.periods), nil
}

// continueSurvey takes one step. A store gets the default periods, except those that it has evidently exceeded.
func (m *Member) continueSurvey(ctx context.Context) (more bool, err error) {
	found := periods{}
	for i, field := range m.opt.Defaults.periods() {
		if *m.survey.registered.periods()[i].value == *field.value {
			found[field.flag] = *field.value
		}
	}
	if _, ok := found[retainFlag]; ok && m.opt.Limits.Retain == Omitted {
		kept, next, err := m.opt.KeptLonger(ctx, m.formerDefault(), m.survey.cursor)
		if err != nil {
			return false, fmt.Errorf("looking for old events: %w", err)
		}
		if m.survey.cursor = next; next != 0 {
			return true, nil
		}
		if kept {
			delete(found, retainFlag)
		}
	}
	m.survey.result = found
	return false, nil
}

// formerDefault returns the age beyond which an event shows that the store ran without the default.
// An embedded engine used to keep events forever, and without a registry, any event is the sign of one.
func (m *Member) formerDefault() time.Duration {
	if m.address == "" && m.opt.Registry == nil {
		return 0
	}
	return m.opt.Defaults.Retain
}

// noteRegistered remembers the periods of the entries that nodes have written themselves.
func (m *Member) noteRegistered(list *storage.NodeList) {
	for _, entry := range list.Entries {
		if entry.Process != "" {
			m.survey.registered = m.survey.registered.widenedBy([]storage.NodeEntry{entry})
		}
	}
}

// unknownPeriods describes the periods that neither this node nor the store knows, or returns "".
func (m *Member) unknownPeriods() string {
	if m.periods == nil {
		return "" // the survey has not ended
	}
	var unknown []string
	for i, field := range m.opt.Limits.periods() {
		if _, known := m.periods[field.flag]; !known && *field.value == Omitted {
			unknown = append(unknown, fmt.Sprintf("--%s (the default is %s)", field.flag, m.opt.Defaults.periods()[i]))
		}
	}
	return strings.Join(unknown, " and ")
}

// logPeriods reports the periods when they change, because the node's settings may not show them.
func (m *Member) logPeriods() {
	v := m.view.Load()
	if m.periods == nil || m.logged != nil && m.logged.limits == v.limits && m.logged.unknown == v.unknown {
		return
	}
	m.logged = v
	if v.unknown != "" {
		m.opt.Logger.Warn("the store may have kept data for longer than the default, and deletes none of it until a retention period is set", "settings", v.unknown)
	}
	var values []any
	for _, field := range v.limits.periods() {
		values = append(values, strings.ReplaceAll(field.flag, "-", "_"), field.String())
	}
	m.opt.Logger.Info("retention periods", values...)
}
