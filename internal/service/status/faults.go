package status

import (
	"fmt"

	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// The codes of the problems that keep a node from sending, through no fault of the customer.
const (
	ProblemSecretUnavailable   = string(engineparts.SecretUnavailable)
	ProblemResolverUnreachable = string(engineparts.ResolverUnreachable)
	ProblemProxyUnreachable    = string(engineparts.ProxyUnreachable)
	ProblemDestinationUnknown  = string(engineparts.DestinationUnknown)
	ProblemProfileMissing      = string(engineparts.ProfileMissing)
)

var faultAdvice = map[engineparts.FaultKind]string{
	engineparts.SecretUnavailable:   "Restart the node with every master key in use. Otherwise rotate the endpoint's secret, and set its URL, headers and credentials again",
	engineparts.ResolverUnreachable: "Check the node's name servers",
	engineparts.ProxyUnreachable:    "Check the egress proxy",
	engineparts.DestinationUnknown:  "Upgrade the node",
	engineparts.ProfileMissing:      "Create the profile again",
}

// faultProblems returns at most one problem of each code.
func faultProblems(faults engineparts.Faults) []ServerProblem {
	return apitypes.MapSlice(faults.Current(), func(f engineparts.FaultSummary) ServerProblem {
		endpoints := "the endpoint " + f.Example
		if f.Endpoints > 1 {
			endpoints = fmt.Sprintf("%d endpoints, such as %s", f.Endpoints, f.Example)
		}
		return ServerProblem{Code: string(f.Kind), Message: fmt.Sprintf("This node cannot send to %s: %s. %s", endpoints, f.Cause, faultAdvice[f.Kind])}
	})
}
