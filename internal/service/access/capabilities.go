package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// capabilityPrefix marks a capability among a token's permissions. No release accepts a space in
// a permission, so no key or link has such an entry, and a node of an earlier release ignores it.
const capabilityPrefix = "capability "

// includedCapabilities maps every capability to the others that it includes.
var includedCapabilities = map[operation.Capability][]operation.Capability{
	operation.ViewBase:              nil,
	operation.ViewEndpointSecret:    nil,
	operation.ManageEndpointSecret:  {operation.ViewEndpointSecret},
	operation.ManageTransformations: nil,
	operation.CreateAttempts:        nil,
	operation.ManageEndpoint:        {operation.ViewEndpointSecret, operation.ManageEndpointSecret, operation.ManageTransformations},
}

// Capabilities are the rights that are requested for a new app token. Nil means all.
type Capabilities []operation.Capability

// Check refuses unknown names, and a list that does not ask for the reading that every token can do.
func (list Capabilities) Check() error {
	if list.complete() { // earlier releases accept it, whatever else it has or lacks
		return nil
	}
	for i, name := range list {
		if _, known := includedCapabilities[name]; !known {
			return surehook.Invalid(fmt.Sprintf("capabilities[%d]", i),
				"must be ViewBase, ViewEndpointSecret, ManageEndpointSecret, ManageTransformations, CreateAttempts or ManageEndpoint")
		}
	}
	if !slices.Contains(list, operation.ViewBase) {
		return surehook.Invalid("capabilities", "must include ViewBase")
	}
	return nil
}

// complete reports whether the list names or includes every capability.
func (list Capabilities) complete() bool {
	if list == nil {
		return true
	}
	return slices.Contains(list, operation.ManageEndpoint) && slices.Contains(list, operation.CreateAttempts)
}

// permissions returns the entries that a token stores besides read. Only a complete list gets
// webhooks:manage, so a node of an earlier release treats any other token as read-only.
func (list Capabilities) permissions() []string {
	if list.complete() { // webhooks:manage covers everything except examples
		return []string{surehook.PermWebhooksManage, storedCapability(operation.CreateAttempts)}
	}
	all := slices.Clone(list)
	for _, name := range list {
		all = append(all, includedCapabilities[name]...)
	}
	slices.Sort(all)
	return apitypes.MapSlice(slices.Compact(all), storedCapability)
}

func storedCapability(name operation.Capability) string { return capabilityPrefix + string(name) }

// hasCapability reports whether the caller's token stores a capability. No token stores the empty name.
func (c *Principal) hasCapability(name operation.Capability) bool {
	return c.May(storedCapability(name))
}

// usesCapabilities reports whether a refusal should name a capability instead of a permission.
func (c *Principal) usesCapabilities() bool {
	if c.appToken != nil {
		return true
	}
	return slices.ContainsFunc(c.Key.Permissions, func(entry string) bool { return strings.HasPrefix(entry, capabilityPrefix) })
}

// EditsEndpoints reports whether the caller may change endpoints. Such a caller may also read
// the settings that can contain a receiver's token, such as the whole URL and header values.
func (c *Principal) EditsEndpoints() bool { return c.permitted(operation.UpdateWebhook.Access) }

// EditsTransforms reports whether the caller may change transforms, and so read them and their output.
func (c *Principal) EditsTransforms() bool { return c.permitted(operation.UpdateExpressions.Access) }
