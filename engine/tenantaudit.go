package engine

import (
	"encoding/json"

	"github.com/surehook/surehook"
)

// tenantAuditDetails describes the status and quota that a change sets, for the audit log.
// An empty quota means that the tenant's own limits were removed.
func tenantAuditDetails(suspended *bool, quota *surehook.Quota) string {
	details := map[string]any{}
	if suspended != nil {
		details["status"] = statusName(*suspended)
	}
	if quota != nil {
		details["quota"] = quota
	}
	if len(details) == 0 {
		return ""
	}
	text, _ := json.Marshal(details) // it holds only strings and numbers
	return string(text)
}

func statusName(suspended bool) string {
	if suspended {
		return "suspended"
	}
	return "active"
}
