package console

import "testing"

// Pages are parsed on first use, so startup would not reveal a broken template.
func TestEveryPageTemplateParses(t *testing.T) {
	for portal, words := range map[bool]glossary{false: codes, true: tenants} {
		all, err := parseTemplates(words, portal)
		if err != nil {
			t.Fatal(err)
		}
		if len(all) == 0 {
			t.Fatal("found no page templates")
		}
		for name, parse := range all {
			if _, err := parse(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}
