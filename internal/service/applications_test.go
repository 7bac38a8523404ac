package service

import (
	"net/url"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

func applicationUseCases(f fixture) []useCase {
	byUID := EndpointRef{"acme", "main"}
	return []useCase{
		{"GetApplication", ByID{"acme"}, read},
		{"ListApplications", IDRange{Limit: 1}, readPartner},
		{"CreateApplication", SaveApplicationRequest{Body: ApplicationInput{Name: Optional[string]{Set: true, Value: "Shop"}}}, admin},
		{"UpdateApplication", SaveApplicationRequest{App: "acme"}, admin},
		{"DeleteApplication", ByID{"missing"}, outcomes{hidden, denied, denied, denied, denied}},
		{"ListAppEndpoints", ListAppEndpointsRequest{"acme", IDRange{Limit: 1}}, read},
		{"GetAppEndpoint", EndpointRef{"acme", f.hook}, read},
		{"GetAppHeaders", EndpointRef{"acme", f.hook}, read},
		{"CheckImport", ImportCheck{Application: &ApplicationInput{Name: Optional[string]{Set: true, Value: "n"}}}, admin},
		{"CreateAppEndpoint", SaveAppEndpointRequest{EndpointRef: byUID, Body: AppEndpointInput{URL: Optional[string]{Set: true, Value: f.url}, UID: Optional[string]{Set: true, Value: "main"}}}, write},
		{"UpdateAppEndpoint", SaveAppEndpointRequest{EndpointRef: byUID}, write},
		{"SetAppHeaders", SetAppHeadersRequest{EndpointRef: byUID, Body: HeadersInput{Delete: []string{"a"}}}, write},
		{"GetAppSecret", byUID, write},
		{"RotateAppSecret", RotateAppSecretRequest{EndpointRef: byUID}, write},
		{"DeleteAppEndpoint", byUID, write},
	}
}

func FuzzURLCredentials(f *testing.F) {
	for _, seed := range []string{"https://a:b@example.com/x@y?z=@", "https://a@b:c@example.com", "https://@example.com#@", "//a@b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		var p engine.Patch
		if patchURL(&p, &surehook.Endpoint{}, raw) != nil {
			return
		}
		want := must(url.Parse(raw))
		if want.User = nil; must(url.Parse(*p.URL)).String() != want.String() {
			t.Errorf("%q became %q", raw, *p.URL)
		}
	})
}
