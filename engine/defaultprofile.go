package engine

// DefaultProfile returns the profile of new endpoints that name none; see Options.DefaultProfile.
func (e *Engine) DefaultProfile() string { return e.opt.DefaultProfile }
