package svix

import (
	"errors"
	"net/url"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

func FuzzURLCredentials(f *testing.F) {
	for _, seed := range []string{"https://a:b@example.com/x@y?z=@", "https://a@b:c@example.com", "https://@example.com#@", "//a@b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		var p engine.Patch
		if patchURL(&p, &surehook.Endpoint{}, raw) != nil {
			return
		}
		want, wantErr := url.Parse(raw)
		got, gotErr := url.Parse(*p.URL)
		if err := errors.Join(wantErr, gotErr); err != nil {
			t.Fatal(err)
		}
		want.User = nil
		if got.String() != want.String() {
			t.Errorf("%q became %q", raw, *p.URL)
		}
	})
}
