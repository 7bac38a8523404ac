package row

import (
	"strconv"

	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
)

// HasFailuresSQL holds for an endpoint e that is degraded or failing, unless it is disabled, paused or held.
// Stating it admits the stores' indexes of such endpoints.
const HasFailuresSQL = `(e.consecutive_failures > 0 OR e.expression_failures > 0)`

// suspendedSQL holds for an endpoint e whose tenant or partner is suspended. A statement runs each subquery once.
const suspendedSQL = `(e.tenant IN (SELECT id FROM surehook.tenants WHERE status = 'suspended'
		UNION ALL SELECT t.id FROM surehook.partners p CROSS JOIN surehook.tenants t WHERE p.suspended AND t.partner = p.id AND t.partner <> '')
	OR e.tenant = '' AND e.partner IN (SELECT id FROM surehook.partners WHERE suspended))`

// StateSQL gives the surehook.EndpointState of the endpoint e, on both stores.
var StateSQL = `CASE WHEN NOT e.enabled THEN 'disabled' WHEN e.limits LIKE '%"paused":true%' THEN 'paused'
	WHEN ` + suspendedSQL + ` THEN 'held'
	WHEN e.consecutive_failures + e.expression_failures >= ` + strconv.Itoa(endpointstate.FailingFrom) + ` THEN 'failing'
	WHEN ` + HasFailuresSQL + ` THEN 'degraded' ELSE 'healthy' END`

// CountedSQL matches the attempts that statistics count. It leaves out tests, interrupted attempts, and deliveries
// that ended while they waited, but not those that the endpoint's expressions failed.
// code is an expression for the attempt's code, which only failed attempts need.
func CountedSQL(code string) string {
	return NotTest + ` AND (status <> ` + FailedSQL + ` OR ` + code + ` <> 'interrupted')
		AND (status <> ` + DeadSQL + ` OR duration_us > 0 OR ` + code + ` IN ('filter_failed', 'transform_failed'))`
}
