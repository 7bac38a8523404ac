package console

// skipped counts the events that an endpoint's last outage left undelivered.
type skipped struct {
	Events int64  `json:"events"`
	More   bool   `json:"more"`
	Since  string `json:"since"`

	Failed        int64  `json:"failed"`
	AcceptedSince string `json:"accepted_since"`
}

// loadSkipped counts only after an action that can enable the endpoint, because
// counting may take seconds.
func (p *endpointPage) loadSkipped(v *visit) (err error) {
	if p.Endpoint.Enabled && (p.Tested != nil || v.r.URL.Query().Get("done") == "enabled") {
		p.Skipped, err = get[skipped](v, "/v1/webhooks/"+seg(p.Endpoint.ID)+"/skipped", nil)
	}
	return err
}
