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

// faultProblems returns at most one problem of each code.
func faultProblems(faults engineparts.Faults) []StatusProblem {
	return apitypes.MapSlice(faults.Current(), func(f engineparts.FaultSummary) StatusProblem {
		endpoints := "the endpoint " + f.Example
		if f.Endpoints > 1 {
			endpoints = fmt.Sprintf("%d endpoints, such as %s", f.Endpoints, f.Example)
		}
		return newProblem(string(f.Kind), fmt.Sprintf("This node cannot send to %s: %s", endpoints, f.Cause))
	})
}
