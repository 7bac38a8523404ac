package console_test

import (
	"net/http"
	"testing"
)

func TestASearchThatFindsNoEventShowsRefusedRows(t *testing.T) {
	s := lite(t)
	db := s.withRefusedRows()
	db.Insert(`{"tenant_id":"globex","data":{"order":"A-17","note":"<b>"}}`)
	db.Exec("UPDATE surehook_outbox SET error = 'type: is required'")
	const link = `href="` + shopPage + `"`

	b := s.signIn(adminKey)
	for _, path := range []string{"/console/search?q=Globex+a-17", "/console/events?search=a-17"} {
		b.sees(b.get(path), http.StatusOK, "A refused row contains “a-17”", "type: is required", "&lt;b&gt;", link)
	}
	b.sees(b.get("/console/search?q=B-99"), http.StatusOK, "has refused rows", "“B-99” is not in the first 4 KiB of any of them", link)

	reader := s.signIn(s.key("", "read"))
	page := reader.get("/console/search?q=A-17")
	reader.sees(page, http.StatusOK, "These rows were not searched", link)
	reader.lacks(page, "contains “A-17”", "globex")
	tenant := s.signIn(s.key("globex", "read"))
	tenant.lacks(tenant.get("/console/search?q=A-17"), "refused")

	db.Exec("DELETE FROM surehook_outbox")
	b.lacks(b.get("/console/search?q=A-17"), "refused")
}
