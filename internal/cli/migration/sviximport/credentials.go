package sviximport

import (
	"context"
	"net/http"
	"strings"

	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
)

// credentials are an endpoint's secret and headers, as far as they can be read.
type credentials struct {
	Key       string
	Headers   map[string]string
	Sensitive []string // the names of headers with hidden values
}

func (c credentials) asymmetric() bool { return strings.HasPrefix(c.Key, "whpk_") }

func readCredentials(ctx context.Context, s *Server, item Item) (c credentials, err error) {
	path := child(endpointsPath(item.Application), item.ID)
	err = s.get(ctx, path+"/secret", &c)
	if optional(err) != nil && !hasStatus(err, http.StatusBadRequest, http.StatusConflict, http.StatusUnprocessableEntity) {
		return c, err
	}
	err = s.get(ctx, path+"/headers", &c)
	return c, err
}

// headerValues maps lowercase names to values, which are empty if hidden.
func (c credentials) headerValues() map[string]string {
	values := map[string]string{}
	for _, name := range c.Sensitive {
		values[strings.ToLower(name)] = ""
	}
	for name, value := range c.Headers {
		values[strings.ToLower(name)] = value
	}
	return values
}

// losses describes what an endpoint's copy lacks, other than headers.
func (im *importer) losses(ctx context.Context, item Item, ep endpoint, c credentials) (reasons []string, err error) {
	if ep.SurehookCredentials {
		reasons = append(reasons, "its receiver credentials cannot be read; set them again")
	}
	if c.asymmetric() {
		reasons = append(reasons, "its ed25519 private key cannot be read; give the receiver the new public key")
	} else if c.Key == "" {
		reasons = append(reasons, "its secret cannot be read; give the receiver the new one")
	}
	if !im.fromSurehook {
		var transformation struct{ Enabled bool }
		err = im.Source.get(ctx, child(endpointsPath(item.Application), item.ID)+"/transformation", &transformation)
		if transformation.Enabled {
			reasons = append(reasons, "its JavaScript transformation cannot be copied; write a transform instead")
		}
		return reasons, optional(err)
	}
	var native fields
	err = im.Source.get(ctx, child("/v1/webhooks", item.ID), &native)
	if native = native.withoutEmpty(); native["paused"] != nil {
		reasons = append(reasons, "it is paused at the source")
	}
	if native["method"] == "POST" {
		delete(native, "method")
	}
	for _, name := range append(endpointsettings.NativeOnly(), "http_method") {
		if native[name] != nil {
			reasons = append(reasons, "its "+name+" setting is not part of the Svix API; set it again")
		}
	}
	return reasons, err
}
