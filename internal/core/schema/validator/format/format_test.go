package format

import (
	"strings"
	"testing"
)

func TestChecks(t *testing.T) {
	type list = []string
	cases := map[string]struct{ valid, invalid list }{
		"ipv4": {list{"192.0.2.1"}, list{"+1.2.3.4", "1.2.3.04", "1.2.3", "::ffff:192.0.2.1"}},
		"hostname": {
			list{"A.example", "r3---sn.example", "XN--bcher-kva.example"},
			list{"", "a.example.", "a_b.example", "-a.example", "bücher.example", "xn--a.example", strings.Repeat("a", 64)},
		},
		"idn-hostname": {
			list{"bücher.Example", "例え。example", "col·legi.example"},
			list{"a·b.example", "☃.example", "aא.example", "ü..example", strings.Repeat("ü", 64)},
		},
		"email": {
			list{"a.b+c@a.example", `"a\"b@c"@a.example`, "a@[192.0.2.1]", "a@[IPv6:2001:db8::1]", "a@localhost"},
			list{"@a.example", "a..b@a.example", "ü@a.example", "\"a\nb\"@a.example", "a@[2001:db8::1]", strings.Repeat("a", 65) + "@a.example"},
		},
		"idn-email": {list{"ü@Bücher.example"}, list{"ü@", "ü ü@a.example"}},
		"uri": {
			list{"https://u:p@[2001:db8::1]:8/a%20b?c=/?#d", "urn:a:b", "https://%61.example:", "https://a.example/?ids[]=1", "a://[v1.x]"},
			list{"/a", "1a:b", "https://a.example/a b", "https://a.example/{id}", "https://a.example/ü", "https://a.example/?%2", "https://a:b/", "a:b#c#d"},
		},
		"uri-reference": {list{"", "//a.example", "./a:b", "#a"}, list{":a", `a\b`, "//a@b@c"}},
		"iri":           {list{"https://bücher.example/ü?\ue000"}, list{"ü", "https://a.example/\ue000"}},
		"iri-reference": {list{"ü#ü"}, list{"ü ü"}},
		"uri-template": {
			list{"", "https://a.example/users{/id}{?since,all}", "https://{host}:{port}/ü{+a.b:30}{#c*}"},
			list{"{", "}", "{}", "{a b}", "{{a}}", "{a:0}", "{a-b}", "a b", "%"},
		},
	}
	for name, check := range Checks {
		c, ok := cases[name]
		if !ok {
			t.Errorf("%s has no cases", name)
		}
		for _, s := range c.valid {
			if !check(s) {
				t.Errorf("%s refuses %q", name, s)
			}
		}
		for _, s := range c.invalid {
			if check(s) {
				t.Errorf("%s accepts %q", name, s)
			}
		}
	}
}
