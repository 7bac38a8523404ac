package status

import (
	"fmt"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// maxNamedEndpoints limits the length of a problem's message.
const maxNamedEndpoints = 10

// damageProblems returns one problem that names the damaged endpoints, if there are any.
func damageProblems(damaged []*surehook.Endpoint) []StatusProblem {
	if len(damaged) == 0 {
		return nil
	}
	names := apitypes.MapSlice(damaged[:min(len(damaged), maxNamedEndpoints)], func(e *surehook.Endpoint) string {
		return fmt.Sprintf("%s (%s)", e.ID, strings.Join(e.Damaged, ", "))
	})
	if more := len(damaged) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return []StatusProblem{newProblem(ProblemEndpointDamaged, "Deliveries are held for endpoints whose stored settings cannot be decoded: "+strings.Join(names, "; "))}
}
