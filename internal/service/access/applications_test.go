package access_test

import (
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/svix"
)

func applicationUseCases(f fixture) []useCase {
	byUID := svix.EndpointRef{App: "acme", Endpoint: "main"}
	return []useCase{
		{"GetApplication", apitypes.ByID{ID: "acme"}, read},
		{"ListApplications", svix.IDRange{Limit: 1}, readPartner},
		{"CreateApplication", svix.SaveApplicationRequest{Body: svix.ApplicationInput{Name: apitypes.Optional[string]{Set: true, Value: "Shop"}}}, admin},
		{"UpdateApplication", svix.SaveApplicationRequest{App: "acme"}, admin},
		{"DeleteApplication", apitypes.ByID{ID: "missing"}, outcomes{hidden, denied, denied, denied, denied}},
		{"ListAppEndpoints", svix.ListAppEndpointsRequest{App: "acme", Range: svix.IDRange{Limit: 1}}, read},
		{"GetAppEndpoint", svix.EndpointRef{App: "acme", Endpoint: f.hook}, read},
		{"GetAppHeaders", svix.EndpointRef{App: "acme", Endpoint: f.hook}, read},
		{"CheckImport", svix.ImportCheck{Application: &svix.ApplicationInput{Name: apitypes.Optional[string]{Set: true, Value: "n"}}}, admin},
		{"CreateAppEndpoint", svix.SaveAppEndpointRequest{EndpointRef: byUID, Body: svix.AppEndpointInput{URL: apitypes.Optional[string]{Set: true, Value: f.url}, UID: apitypes.Optional[string]{Set: true, Value: "main"}}}, write},
		{"UpdateAppEndpoint", svix.SaveAppEndpointRequest{EndpointRef: byUID}, write},
		{"SetAppHeaders", svix.SetAppHeadersRequest{EndpointRef: byUID, Body: svix.HeadersInput{Delete: []string{"a"}}}, write},
		{"GetAppSecret", svix.EndpointRef{App: "acme", Endpoint: f.idle}, write},
		{"RotateAppSecret", svix.RotateAppSecretRequest{EndpointRef: svix.EndpointRef{App: "acme", Endpoint: f.idle}}, write},
		{"DeleteAppEndpoint", byUID, write},
	}
}
