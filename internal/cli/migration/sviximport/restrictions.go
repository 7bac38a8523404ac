package sviximport

import (
	"context"
	"net/http"
)

// copyState is the part of an endpoint at the destination that the Svix API does not show.
type copyState struct {
	Paused      bool
	URL, Filter string
	OAuth2, TLS *struct{}
}

// restrictions describes the settings of hosted Svix that limit or protect an endpoint's
// deliveries, and that its copy lacks.
func (im *importer) restrictions(ctx context.Context, item Item, ep endpoint, state copyState) (reasons []string, err error) {
	if ep.ChannelsQuery != "" && state.Filter == "" {
		reasons = append(reasons, "its channelsQuery cannot be copied; write a filter instead")
	}
	if ep.Expiry != "" && !ep.Disabled {
		reasons = append(reasons, "its expiry, "+ep.Expiry+", cannot be copied; disable or delete it from that time on")
	}
	if im.fromSurehook {
		return reasons, nil
	}
	for _, setting := range []struct {
		path, name string
		present    bool
	}{{"/oauth", "OAuth", state.OAuth2 != nil}, {"/mtls", "mTLS", state.TLS != nil}} {
		var source struct{ Enabled bool }
		if err := optional(im.Source.get(ctx, child(endpointsPath(item.Application), item.ID)+setting.path, &source)); err != nil {
			return nil, err
		}
		if source.Enabled && !setting.present {
			reasons = append(reasons, "its "+setting.name+" credentials cannot be read; set them again")
		}
	}
	return reasons, nil
}

// pauseUnrestricted pauses a copy that lacks a restriction, if the import may update it.
func (im *importer) pauseUnrestricted(ctx context.Context, item Item, state *copyState, reasons []string) error {
	if len(reasons) == 0 || state.Paused || !im.Update {
		return nil
	}
	state.Paused = true
	return im.write(ctx, http.MethodPatch, child("/v1/webhooks", item.ID), fields{"paused": true})
}

// errFlagsQuery keeps an event type out of the catalog, where every customer would see it.
const errFlagsQuery = skipError("its featureFlagsQuery cannot be copied; create it with featureFlags instead")
