package api

import (
	"encoding/json"
	"mime"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/internal/server/httperror"
)

// form is how a request holds its events.
type form uint8

const (
	formPlain      form = iota // our own JSON
	formStructured             // one CloudEvent as JSON
	formBinary                 // its data; the attributes are headers
	formBatch                  // an array of structured ones
)

const (
	mediaCloudEvent = "application/cloudevents+json"
	mediaBatch      = "application/cloudevents-batch+json"
)

// formOf tells what a request holds, by its headers as the binding has it.
func formOf(r *http.Request, many bool) (form, error) {
	ct := r.Header.Get("Content-Type")
	if len(ct) >= len("application/cloudevents") && strings.EqualFold(ct[:len("application/cloudevents")], "application/cloudevents") {
		return cloudForm(ct, many)
	}
	if !many {
		for _, name := range [...]string{"Ce-Specversion", "Ce-Id", "Ce-Type", "Ce-Source"} {
			if len(r.Header[name]) > 0 {
				return formBinary, nil
			}
		}
	}
	return formPlain, checkMedia(r)
}

func cloudForm(ct string, many bool) (form, error) {
	media, params, err := mime.ParseMediaType(ct)
	switch charset := params["charset"]; {
	case err != nil || charset != "" && !strings.EqualFold(charset, "utf-8"):
		return 0, httperror.New(httperror.CodeMedia, "send CloudEvents in UTF-8", nil)
	case media == mediaCloudEvent && !many:
		return formStructured, nil
	case media == mediaBatch && many:
		return formBatch, nil
	case media == mediaCloudEvent:
		return 0, httperror.New(httperror.CodeMedia, "send one CloudEvent to /v1/events, or a batch as "+mediaBatch, nil)
	case media == mediaBatch:
		return 0, httperror.New(httperror.CodeMedia, "send a batch of CloudEvents to /v1/events/batch", nil)
	}
	return 0, httperror.New(httperror.CodeMedia, "send CloudEvents as "+mediaCloudEvent+" or "+mediaBatch+", or in binary mode", nil)
}

// CloudEventInput is a CloudEvent, for the document.
type CloudEventInput struct {
	_               struct{}        `additionalProperties:"true"`
	SpecVersion     string          `json:"specversion" enum:"1.0" doc:"The CloudEvents version."`
	ID              string          `json:"id" maxLength:"4096" doc:"Identifies the event together with source. It is also the webhook-id if it is a valid event ID that no other source has used."`
	Source          string          `json:"source" doc:"The event's producer, as a URI reference."`
	Type            string          `json:"type" maxLength:"4096" doc:"The event type. If it is not a valid Surehook event type, the event is stored under an alias."`
	Subject         string          `json:"subject,omitempty" doc:"The event's first subject, up to 4096 bytes."`
	Time            *time.Time      `json:"time,omitempty" doc:"When the event occurred. Sets occurred_at."`
	DataContentType string          `json:"datacontenttype,omitempty" doc:"The media type of data. If it is not JSON, data must be a string."`
	DataSchema      string          `json:"dataschema,omitempty" doc:"The URI of the data's schema."`
	Data            json.RawMessage `json:"data,omitempty" doc:"The payload."`
	DataBase64      string          `json:"data_base64,omitempty" doc:"A binary payload, instead of data."`
	Summary         string          `json:"summary,omitempty" doc:"A summary of the event, up to 4096 bytes."`
	Subjects        any             `json:"subjects,omitempty" doc:"The event's subjects, as an array or a comma-separated string."`
	Terminal        bool            `json:"terminal,omitempty" doc:"Whether this is the last event for its subject."`
	Seq             int32           `json:"seq,omitempty" minimum:"0" doc:"The producer's sequence number."`
	TenantID        string          `json:"tenantid,omitempty" doc:"The event's tenant_id."`
	Platform        json.RawMessage `json:"platform,omitempty" doc:"The value true confirms that the event has no tenant, as in a plain event. Any other value is an ordinary extension."`
	IdentityID      string          `json:"identityid,omitempty" doc:"The event's identity_id."`
	Owner           string          `json:"owner,omitempty" doc:"The event's owner."`
	DeliverAt       *time.Time      `json:"deliverat,omitempty" doc:"The event's deliver_at."`
}

// CloudEventBatch is a batch of CloudEvents, for the document.
type CloudEventBatch struct {
	Events []CloudEventInput `json:"events,omitempty" nullable:"false" doc:"The events, from 1 to 1,000."`
}

// TransformSchema implements huma.SchemaTransformer. The schema has no type, so items
// describes the array form and properties describes the object form. With the type array,
// or a union, openapi-python-client generates a function that raises TypeError for any body.
func (CloudEventBatch) TransformSchema(_ huma.Registry, s *huma.Schema) *huma.Schema {
	s.Type = ""
	s.Items = s.Properties["events"].Items
	s.Description = "An array of CloudEvents, as the specification defines a batch. Generated clients send an object with that array in events instead."
	return s
}
