package kit

import (
	"strings"

	"github.com/spf13/cobra"
)

// Offer registers a flag's values for shell completion. In a list, it completes the text after
// the last comma. The flag also accepts these values in any letter case.
func Offer(cc *cobra.Command, flag string, values ...string) {
	list := strings.HasSuffix(cc.Flags().Lookup(flag).Value.Type(), "Slice")
	// It is declared by then, and has no values yet: there is nothing to fail.
	_ = cc.Flags().SetAnnotation(flag, ChoicesAnnotation, values)
	_ = cc.RegisterFlagCompletionFunc(flag, func(_ *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		before := ""
		if i := strings.LastIndexByte(typed, ','); list && i >= 0 {
			before = typed[:i+1]
		}
		out := make([]cobra.Completion, 0, len(values))
		for _, v := range values {
			if strings.HasPrefix(before+v, typed) && !strings.Contains(","+before, ","+v+",") {
				out = append(out, before+v)
			}
		}
		return out, cobra.ShellCompDirectiveNoFileComp
	})
}

// ChoicesAnnotation is the flag annotation that holds the values given to Offer.
const ChoicesAnnotation = "surehook_choices"
