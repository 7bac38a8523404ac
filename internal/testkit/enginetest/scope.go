package enginetest

import "github.com/surehook/surehook/engine"

// Scoped makes w a platform endpoint, unless it has a tenant or a partner.
func Scoped(w engine.Webhook) engine.Webhook {
	w.Platform = w.Tenant == "" && w.Partner == ""
	return w
}
