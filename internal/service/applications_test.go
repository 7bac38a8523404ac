package service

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
		{"CreateAppEndpoint", SaveAppEndpointRequest{EndpointRef: byUID, Body: AppEndpointInput{URL: Optional[string]{Set: true, Value: f.url}, UID: Optional[string]{Set: true, Value: "main"}}}, write},
		{"UpdateAppEndpoint", SaveAppEndpointRequest{EndpointRef: byUID}, write},
		{"SetAppHeaders", SetAppHeadersRequest{EndpointRef: byUID, Body: HeadersInput{Delete: []string{"a"}}}, write},
		{"GetAppSecret", byUID, write},
		{"RotateAppSecret", RotateAppSecretRequest{EndpointRef: byUID}, write},
		{"DeleteAppEndpoint", byUID, write},
	}
}
