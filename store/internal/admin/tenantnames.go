package admin

// The functions in this file take and return SQL expressions. They hold the rule for tenants'
// names: a uid means its application, unless endpoints exist under the uid itself.

func hasEndpoints(tenant string) string {
	return `EXISTS (SELECT 1 FROM surehook.endpoints own WHERE own.tenant = ` + tenant + ` AND own.deleted = false)`
}

// reachedByUID continues a query for the application, app, that a uid means.
var reachedByUID = ` FROM surehook.tenants app WHERE app.uid <> '' AND NOT ` + hasEndpoints(`app.uid`)

// TenantIDSQL returns the ID of the tenant that a name means.
func TenantIDSQL(name string) string {
	return `coalesce((SELECT app.id` + reachedByUID + ` AND app.uid = ` + name + `), ` + name + `)`
}

// TenantNamesSQL is the inverse of TenantIDSQL. It returns a list of two values: the ID, and
// its uid or NULL. PostgreSQL's outbox can hold a tenant's events under both.
func TenantNamesSQL(id string) string {
	return id + `, (SELECT app.uid` + reachedByUID + ` AND app.id = ` + id + `)`
}

// OutboxTenantSQL is the ID of the tenant that the outbox row b names by ID or uid. Surehook's
// own events about an endpoint always have the ID.
var OutboxTenantSQL = `CASE WHEN b.about = '' THEN ` + TenantIDSQL(`b.tenant`) + ` ELSE b.tenant END`
