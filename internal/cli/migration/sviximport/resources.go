package sviximport

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"
)

const (
	typesPath = "/api/v1/event-type"
	appsPath  = "/api/v1/app"
)

func child(collection, id string) string { return collection + "/" + url.PathEscape(id) }

// fields is a request body.
type fields map[string]any

// withoutEmpty removes the values that mean "not set", some of which the API would reject.
func (f fields) withoutEmpty() fields {
	maps.DeleteFunc(f, func(_ string, value any) bool {
		v := reflect.ValueOf(value)
		return !v.IsValid() || v.IsZero() || (v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.Len() == 0
	})
	return f
}

// differences names the fields whose values are not equal.
func (f fields) differences(other fields) []string {
	return slices.DeleteFunc(union(slices.Collect(maps.Keys(f)), slices.Collect(maps.Keys(other))),
		func(name string) bool { return reflect.DeepEqual(f[name], other[name]) })
}

// union also sorts, because Svix returns sets in random order.
func union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// origin is the surehookImport object, which makes the destination keep an ID.
type origin struct {
	ID        string    `json:"id"`
	CreatedAt time.Time `json:"createdAt,omitzero"`
	Paused    bool      `json:"paused,omitempty"`
	Endpoints []string  `json:"endpoints,omitempty"`
}

type eventType struct {
	Name, Description, GroupName string
	Archived, Deprecated         bool
	Schemas                      json.RawMessage
	FeatureFlag                  string // the older form of FeatureFlags
	FeatureFlags                 []string
	FeatureFlagsQuery            string
}

func (t eventType) fields() fields {
	var schemas any
	decoder := json.NewDecoder(strings.NewReader(string(t.Schemas)))
	decoder.UseNumber()
	_ = decoder.Decode(&schemas) // valid JSON, or absent
	f := fields{"name": t.Name, "groupName": t.GroupName, "archived": t.Archived, "deprecated": t.Deprecated,
		"schemas": schemas, "featureFlags": union(t.FeatureFlags, strings.Fields(t.FeatureFlag))}.withoutEmpty()
	f["description"] = t.Description // required even if empty
	return f
}

// resource has the fields that applications and endpoints share.
type resource struct {
	ID, UID      string
	CreatedAt    time.Time
	Metadata     map[string]string
	RateLimit    int // the older name of ThrottleRate
	ThrottleRate int
}

func (r resource) with(f fields) fields {
	f["uid"], f["metadata"], f["throttleRate"] = r.UID, r.Metadata, cmp.Or(r.ThrottleRate, r.RateLimit)
	return f.withoutEmpty()
}

type application struct {
	resource
	Name string
}

func (a application) fields() fields { return a.with(fields{"name": a.Name}) }

type endpoint struct {
	resource
	URL, Description     string
	Disabled             bool
	FilterTypes          []string // the older name of EventTypes
	EventTypes, Channels []string
	ChannelsQuery        string
	Expiry               string // a time; it is only reported
	SurehookCredentials  bool   // a source Surehook has sealed credentials for it
}

func (e endpoint) fields() fields {
	return e.with(fields{"url": e.URL, "description": e.Description, "disabled": e.Disabled,
		"filterTypes": union(e.FilterTypes, e.EventTypes), "channels": union(e.Channels)})
}

func endpointsPath(app string) string { return child(appsPath, app) + "/endpoint" }
func messagesPath(app string) string  { return child(appsPath, app) + "/msg" }
