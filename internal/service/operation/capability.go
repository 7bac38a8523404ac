package operation

import "github.com/surehook/surehook"

// Capability is a right of an app token, and of the portal sessions that the token opens.
// The names and their meanings are Svix's.
type Capability string

// The capabilities. ViewBase is the read permission, which every app token has.
const (
	ViewBase              Capability = "ViewBase"
	ViewEndpointSecret    Capability = "ViewEndpointSecret"
	ManageEndpointSecret  Capability = "ManageEndpointSecret"
	ManageTransformations Capability = "ManageTransformations"
	CreateAttempts        Capability = "CreateAttempts"
	ManageEndpoint        Capability = "ManageEndpoint"
)

var (
	viewSecret       = Access{AnyOf: []string{surehook.PermWebhooksManage, PermReveal}, Capability: ViewEndpointSecret}
	manageSecret     = Access{AnyOf: []string{surehook.PermWebhooksManage}, Capability: ManageEndpointSecret}
	manageTransforms = Access{AnyOf: []string{surehook.PermWebhooksManage}, Capability: ManageTransformations}
	manageEndpoint   = Access{AnyOf: []string{surehook.PermWebhooksManage}, Capability: ManageEndpoint}
	createAttempts   = Access{AnyOf: []string{surehook.PermWebhooksManage}, Capability: CreateAttempts}
	sendExample      = Access{AnyOf: []string{surehook.PermEventsWrite}, Capability: CreateAttempts}
)
