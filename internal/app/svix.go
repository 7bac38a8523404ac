package app

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/svix"
	"github.com/surehook/surehook/internal/service/access"
)

func svixJWT(cfg config.Config) (access.SvixJWT, error) {
	if !cfg.SvixAPI {
		return access.SvixJWT{}, nil
	}
	secret := cfg.SvixJWTSecret
	if cfg.SvixJWTSecretFile != "" {
		var err error
		if secret, err = usertext.ReadSecret(cfg.SvixJWTSecretFile); err == nil && secret == "" {
			err = errors.New("the file is empty")
		}
		if err != nil {
			return access.SvixJWT{}, fmt.Errorf("svix-jwt-secret-file: %w", err)
		}
	}
	return access.SvixJWT{Secret: []byte(secret), Organization: cfg.SvixOrg}, nil
}

// withSvix serves the Svix API in front of next.
func (a *App) withSvix(h *api.Handler, limits api.RequestLimits, next http.Handler) http.Handler {
	parts := h.Service()
	return svix.New(svix.Options{UseCases: parts.Svix, Auth: parts.Auth, Admission: parts.Admission, Saved: parts.Saved, EventTypes: parts.EventTypes,
		Ready: parts.Status.Ready, Logger: a.log, ReadBody: h.ReadBody, Refused: limits.Refused, Next: next})
}
