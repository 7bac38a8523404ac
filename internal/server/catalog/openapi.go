package catalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"

	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/eventtypes"
)

// documents writes one OpenAPI document at a time, apart from the pages, because a large
// catalog takes seconds.
type documents struct {
	mu     sync.Mutex // held while a document is written
	recent pageCache  // by revisions, reader and profile
}

// document returns the description of a set of types. Keys that see the same types share it,
// but only the platform sees their private fields.
func (c *Catalog) document(types []eventtypes.EventTypeView, sender typepage.Sender, forPlatform bool) (*response, error) {
	key := fmt.Sprintln(revisions(types), forPlatform, profileVersion(sender.Profile))
	if res := c.documents.recent.get(key); res != nil {
		return res, nil
	}
	c.documents.mu.Lock()
	defer c.documents.mu.Unlock()
	if res := c.documents.recent.get(key); res != nil {
		return res, nil
	}
	body, err := c.writeDocument(types, sender)
	if err != nil {
		return nil, err
	}
	res := newResponse(jsonMedia, body)
	c.documents.recent.put(key, res)
	return res, nil
}

// revisions identifies a set of types. Every save of a type changes its UpdatedAt.
func revisions(types []eventtypes.EventTypeView) string {
	var list []byte
	for _, t := range types {
		list = fmt.Appendln(list, t.Name, t.UpdatedAt.Time().UnixNano())
	}
	return digest(list)
}

func publicDocument(_ *http.Request, s *snapshot) (*response, error) { return s.document() }

// privateDocument describes the types that an API key may see. It fails like the REST API.
func (c *Catalog) privateDocument(w http.ResponseWriter, r *http.Request) {
	w, r, request := budget.Serve(w, r)
	defer request.Release()
	id := c.opt.Auth.NewRequestID()
	w.Header().Set("X-Request-Id", id)
	res, err := c.documentForKey(r, id)
	if err != nil {
		problem := c.reporter.Report(id, err)
		maps.Copy(w.Header(), problem.GetHeaders())
		w.Header().Set("Content-Type", problem.ContentType(""))
		w.WriteHeader(problem.Status)
		_ = json.NewEncoder(w).Encode(problem) // the client may have disconnected
		return
	}
	w.Header().Set("Content-Type", jsonMedia)
	_, _ = w.Write(res.body) // the client may have disconnected
}

func (c *Catalog) documentForKey(r *http.Request, requestID string) (*response, error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		token = ""
	}
	caller, err := c.opt.Auth.Authenticate(r.Context(), strings.TrimSpace(token), requestID)
	if err != nil {
		return nil, err
	}
	caller.Attach(r.Context())
	types, err := c.opt.EventTypes.DescribeCatalog(r.Context(), caller, apitypes.NoInput{})
	if err != nil {
		return nil, err
	}
	p, err := c.opt.Profiles.DefaultProfile(r.Context())
	if err != nil {
		return nil, err
	}
	return c.document(types.Items, c.senderOf(p), caller.IsPlatform())
}

func (c *Catalog) writeDocument(views []eventtypes.EventTypeView, sender typepage.Sender) ([]byte, error) {
	types := make([]apidoc.EventType, len(views))
	for i, view := range views {
		t := typepage.TypeOf(view)
		types[i] = apidoc.EventType{Name: t.Name, Description: t.Description, Group: t.Group, Tags: t.Tags, Deprecated: t.Deprecated,
			Schema: t.Schema, Example: t.Example, Examples: t.Examples, Validate: &view.Validate, Requires: &view.Requires, FeatureFlags: view.FeatureFlags,
			SchemaVersions: view.SchemaVersions, ExampleHeaders: view.ExampleHeaders}
		if view.Archived != nil {
			types[i].Archived = *view.Archived
		}
	}
	delivery, err := c.delivery(sender)
	if err != nil {
		return nil, err
	}
	return apidoc.Write(types, delivery)
}

// delivery describes a sender's requests.
func (c *Catalog) delivery(sender typepage.Sender) (apidoc.Delivery, error) {
	example, _, err := sender.ExampleRequest("example", []byte("{}"))
	if err != nil {
		return apidoc.Delivery{}, err
	}
	values := http.Header{}
	for _, h := range example.Headers {
		values.Set(h.Name, h.Value)
	}
	d := apidoc.Delivery{Title: c.opt.Theme.Name, ContentType: values.Get("Content-Type"), ServerURL: c.opt.Prefix, SuccessStatuses: sender.ExtraStatuses(),
		Description: "The events that are sent to your endpoint, in the format of new endpoints. " + sender.Description()}
	for _, h := range sender.Headers() {
		if strings.EqualFold(h.Name, "Content-Type") { // OpenAPI has it as the body's media type
			continue
		}
		header := apidoc.Header{Name: h.Name, Description: h.Description, Required: !h.Optional}
		if !h.Varies { // otherwise the example would fit no type
			header.Example = values.Get(h.Name)
		}
		d.Headers = append(d.Headers, header)
	}
	err = describeBody(&d, sender.Body(), example.Body)
	return d, err
}

// describeBody adds an envelope to a delivery. example is a body whose data is an empty object.
func describeBody(d *apidoc.Delivery, envelope typepage.Envelope, example []byte) (err error) {
	if m := envelope.Stamp; m != nil {
		var members map[string]json.RawMessage
		err = json.Unmarshal(example, &members)
		d.Merged = []apidoc.MergedMember{{Name: m.Name, Description: m.Description, Type: m.Type, Example: members[m.Name]}}
		d.OnlyObjects = true
	}
	if envelope.Data == "" {
		return err
	}
	d.DataPath = "/" + envelope.Data
	d.OmitsData = envelope.OmitsData
	d.EnvelopeExample = example
	for _, m := range envelope.Members {
		if m.HasTypeName {
			d.TypePath = "/" + m.Name
		}
	}
	for _, m := range envelope.Added {
		d.Merged = append(d.Merged, apidoc.MergedMember{Name: m.Name, Description: m.Description})
	}
	d.Envelope, err = objectSchema(envelope.Members)
	return err
}

// objectSchema returns a JSON Schema whose properties are in the order of the members.
func objectSchema(members []typepage.Member) (json.RawMessage, error) {
	var properties []string
	var required []string
	for _, m := range members {
		schema := map[string]any{"description": m.Description}
		if m.Nullable {
			schema["type"] = []string{m.Type, "null"}
		} else if m.Type != "" {
			schema["type"] = m.Type
		}
		if m.Format != "" {
			schema["format"] = m.Format
		}
		encoded, err := json.Marshal(schema)
		if err != nil {
			return nil, err
		}
		properties = append(properties, string(rawjson.AppendString(nil, m.Name))+":"+string(encoded))
		if !m.Optional {
			required = append(required, m.Name)
		}
	}
	return json.Marshal(map[string]any{"type": "object", "required": required, "properties": json.RawMessage("{" + strings.Join(properties, ",") + "}")})
}
