package modeltest

// publishTo publishes an event that names one endpoint. No later operation may send it to another.
func (w *world) publishTo(ep *endpoint) {
	ev, data := w.newEvent(ep.tenant, openType)
	ev.only = ep
	w.note("publish event %d to endpoint %d", ev.number, ep.number)
	ev.id = w.admin.call("POST", "/v1/events", `{"type":%q,"data":%s,"tenant_id":%q,"webhook_ids":[%q]}`, ev.eventType, data, w.name(ep.tenant), ep.id).Get("id").Str
	ep.due[ev] = true
}

func (w *world) checkAddress(a arrival) {
	if only := w.events[a.event].only; only != nil && only.number != a.endpoint {
		w.t.Errorf("event %d reached endpoint %d, but names only endpoint %d", a.event, a.endpoint, only.number)
	}
}
