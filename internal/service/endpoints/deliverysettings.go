package endpoints

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// DeliverySettings are the endpoint settings that have the same form in a request that creates
// an endpoint and in a response. New fields need omitempty, because nodes of different
// releases compare hashes of the encoded request.
type DeliverySettings struct {
	Filter           string            `json:"filter,omitempty" doc:"A CEL expression that selects events, such as event.data.total > 100."`
	Transform        string            `json:"transform,omitempty" doc:"A CEL expression whose value becomes the body, such as slack(event). Hidden from keys without webhooks:manage."`
	RequestTransform string            `json:"request_transform,omitempty" doc:"A CEL expression that returns any of path (a list of segments), query and headers (maps), which are added to each request. Hidden from keys without webhooks:manage."`
	SuccessStatuses  []int             `json:"success_statuses,omitempty" doc:"HTTP statuses that count as success in addition to 2xx. Redirects are not followed."`
	Method           string            `json:"method,omitempty" enum:"POST,PUT,PATCH,DELETE" doc:"The HTTP method of requests. Default: POST. Absent for a pull endpoint."`
	Batch            *Batch            `json:"batch,omitempty" doc:"If present, each request carries a JSON array of events."`
	Metadata         map[string]string `json:"metadata,omitempty" doc:"Your own keys and values, up to 4 KiB in total."`
}

// releasedMethods is the enum of method in responses. A generated client may reject any
// other value, so a newer method is reported in http_method instead.
var releasedMethods = []any{http.MethodPost, http.MethodPut, http.MethodPatch}

// TransformSchema implements huma.SchemaTransformer.
func (WebhookView) TransformSchema(_ huma.Registry, s *huma.Schema) *huma.Schema {
	method := s.Properties["method"]
	method.Enum = releasedMethods
	method.Description = "The HTTP method of requests. Absent for a pull endpoint, and if http_method is present."
	return s
}

func (v *WebhookView) setMethod(e *surehook.Endpoint) {
	if e.Pulled() {
		return
	}
	v.Method = cmp.Or(e.Method, http.MethodPost)
	if !slices.Contains(releasedMethods, any(v.Method)) {
		v.HTTPMethod = v.Method
		v.Method = ""
	}
}

// DeliveryPatch changes DeliverySettings. It is a separate type because an update must
// distinguish an absent field, which keeps the setting, from null, which removes it.
type DeliveryPatch struct {
	Filter           apitypes.Optional[string]            `json:"filter,omitempty" required:"false" doc:"A CEL expression that selects events, such as event.data.total > 100. To remove it, name it in clear."`
	Transform        apitypes.Optional[string]            `json:"transform,omitempty" required:"false" doc:"A CEL expression whose value becomes the body, such as slack(event). To remove it, name it in clear."`
	RequestTransform apitypes.Optional[string]            `json:"request_transform,omitempty" required:"false" doc:"A CEL expression that returns any of path (a list of segments), query and headers (maps), which are added to each request. Replaces the whole setting. Null removes it."`
	SuccessStatuses  apitypes.Optional[[]int]             `json:"success_statuses,omitempty" required:"false" doc:"HTTP statuses that count as success in addition to 2xx. Redirects are not followed. Replaces the whole setting. Null removes it."`
	Method           apitypes.Optional[string]            `json:"method,omitempty" required:"false" doc:"The HTTP method of requests: POST, PUT, PATCH or DELETE. Null restores POST."`
	Batch            apitypes.Optional[Batch]             `json:"batch,omitempty" required:"false" doc:"Sends a JSON array of events in each request. Omitted members are kept. Null removes it."`
	Metadata         apitypes.Optional[map[string]string] `json:"metadata,omitempty" required:"false" doc:"Your own keys and values, up to 4 KiB in total. Replaces the whole setting. Null removes it."`
}

// Batch makes an endpoint receive several events in each request.
type Batch struct {
	MaxEvents *int `json:"max_events,omitempty" minimum:"1" maximum:"1000" doc:"The maximum number of events in a request. Default: 100."`
	MaxWaitMS *int `json:"max_wait_ms,omitempty" minimum:"0" maximum:"60000" doc:"How long an event may wait for a batch to fill, in milliseconds. Default: 500."`
}

// domain fills in the defaults. A nil Batch turns batching off.
func (b *Batch) domain() surehook.Batch {
	if b == nil {
		return surehook.Batch{}
	}
	batch := surehook.Batch{MaxEvents: 100, MaxWait: 500 * time.Millisecond}
	apitypes.Assign(&batch.MaxEvents, b.MaxEvents)
	if b.MaxWaitMS != nil {
		batch.MaxWait = time.Duration(*b.MaxWaitMS) * time.Millisecond
	}
	return batch
}

func patchBatch(o apitypes.Optional[Batch]) *surehook.Batch {
	if !o.Set {
		return nil
	}
	return new(o.Pointer().domain())
}

func viewBatch(b surehook.Batch) *Batch {
	if !b.Enabled() {
		return nil
	}
	return &Batch{MaxEvents: new(b.MaxEvents), MaxWaitMS: new(int(b.MaxWait.Milliseconds()))}
}
