package cli

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/cli/kit"
)

func walkCommands(cc *cobra.Command, visit func(*cobra.Command)) {
	for _, sub := range cc.Commands() {
		visit(sub)
		walkCommands(sub, visit)
	}
}

// sampleCall returns the command's name followed by arguments that it accepts.
func sampleCall(cc *cobra.Command) []string {
	var args []string
	for len(args) < 3 && cc.ValidateArgs(args) != nil {
		args = append(args, "1")
	}
	return append(strings.Fields(commandName(cc)), args...)
}

func TestEveryChangingCommandRefusesEmptyValues(t *testing.T) {
	t.Chdir(t.TempDir())
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("sent %s %s", r.Method, r.URL) }))
	defer server.Close()
	refused := func(want string, args []string) {
		var out bytes.Buffer
		code := Main(t.Context(), Env{Args: args, Environ: []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=k"}, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out})
		if code != kit.ExitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%q: exit %d, %s", args, code, &out)
		}
	}
	walkCommands(root(new(kit.CLI)), func(cc *cobra.Command) {
		if slices.Contains(slices.Concat(readOnlyCommands, serverCommands), cc.Name()) {
			return
		}
		if call := sampleCall(cc); call[len(call)-1] == "1" {
			refused("is empty", append(call[:len(call)-1], " "))
		}
		cc.InheritedFlags() // merges them into Flags
		cc.Flags().VisitAll(func(f *pflag.Flag) {
			var values []string
			if f.NoOptDefVal == "" && !slices.Contains(mayBeEmpty[commandName(cc)], f.Name) {
				values = []string{"", " \u200b\r"}
			}
			if f.Value.Type() == "stringSlice" {
				values = append(values, " ", "a,", "a, ,b")
			}
			for _, value := range values {
				refused("--"+f.Name, append(sampleCall(cc), "--"+f.Name, value))
			}
		})
	})
}

func TestEveryFlagAcceptsDaysAndAnyLetterCase(t *testing.T) {
	walkCommands(root(new(kit.CLI)), func(cc *cobra.Command) {
		cc.Flags().VisitAll(func(f *pflag.Flag) {
			if slices.Contains([]string{"duration", "time"}, f.Value.Type()) && f.Value.Set("2d") != nil {
				t.Errorf("%s --%s refuses 2d", commandName(cc), f.Name)
			}
			for _, choice := range f.Annotations[kit.ChoicesAnnotation] {
				if err := f.Value.Set(strings.ToUpper(choice) + " "); err != nil || !strings.Contains(f.Value.String(), choice) {
					t.Errorf("%s --%s %s: %s, %v", commandName(cc), f.Name, choice, f.Value, err)
				}
			}
		})
	})
}
