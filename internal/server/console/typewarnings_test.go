package console_test

import "testing"

func TestBreakingChangesOfAnEventTypeShowAWarning(t *testing.T) {
	s := lite(t)
	s.hook(`{"url":"http://127.0.0.1:1/","event_types":["order.*"]}`)
	s.rest("PUT", "/v1/event-types/order.paid", `{"schema":{"properties":{"id":{"type":"string"}}}}`)
	b := s.signIn(adminKey)
	b.get("/console/event-types/order.paid")
	b.sees(b.post("/console/event-types/order.paid", "schema", `{"properties":{"id":{"type":"number"}}}`), 200,
		"Changes saved.", "can break receivers (1 subscribed endpoint): data.id was string, is now number.")
	b.sees(b.post("/console/event-types/order.paid/delete", "sure", "yes"), 200, "Deleted.", "the type is removed")
}
