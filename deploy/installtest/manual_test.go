//go:build linux

package installtest

import (
	"regexp"
	"strings"
	"testing"
)

var codeBlock = regexp.MustCompile("(?ms)^ *```\\w*\n(.*?)^ *```$")

// manualBlock returns the first code block of a page in docs that contains text.
func manualBlock(t *testing.T, page, text string) string {
	t.Helper()
	for _, match := range codeBlock.FindAllStringSubmatch(readFile(t, "../../docs/"+page), -1) {
		if strings.Contains(match[1], text) {
			return match[1]
		}
	}
	t.Fatalf("docs/%s has no code block with %q", page, text)
	return ""
}

// manualLine is like manualBlock, but returns only the command that contains text.
func manualLine(t *testing.T, page, text string) string {
	t.Helper()
	block := strings.ReplaceAll(manualBlock(t, page, text), "\\\n", "")
	return regexp.MustCompile(".*" + regexp.QuoteMeta(text) + ".*").FindString(block)
}
