package app

import (
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/catalog"
	"github.com/surehook/surehook/internal/server/theme"
)

func (a *App) newCatalog(cfg config.Config, h *api.Handler, limits api.RequestLimits) (*catalog.Catalog, error) {
	parts := h.Service()
	return catalog.New(catalog.Options{Auth: parts.Auth, EventTypes: parts.EventTypes, Profiles: parts.Profiles,
		Public: cfg.PublicCatalog, Theme: portalTheme(cfg), SourceAddresses: cfg.SourceAddresses,
		Prefix: a.prefix, Logger: a.log, Refused: limits.Refused})
}

func portalTheme(cfg config.Config) theme.Theme {
	return theme.Theme{Name: cfg.PortalName, Logo: cfg.PortalLogo, DarkLogo: cfg.PortalLogoDark, Accent: cfg.PortalAccent, Frames: cfg.PortalFrames}
}
