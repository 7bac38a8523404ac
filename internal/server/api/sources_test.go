package api_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestSourceRefusals(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const path = "/v1/sources/orders/refusals"
		long := "a" + strings.Repeat("é", source.MaxRefusalBody)
		s.h = api.New(api.Options{Engine: s.e, Sources: enginetest.Sources(t, s.e, "", "\xff\x00", long)})
		get := func(key, path string) gjson.Result { return gjson.ParseBytes(s.do(key, "GET", path, "").Raw) }

		first := get(adminKey, path+"?limit=1")
		if item := first.Get("items.0"); item.Get("body").Str != long[:source.MaxRefusalBody-1] || !item.Get("truncated").Bool() || item.Get("size").Int() != int64(len(long)) {
			t.Errorf("a long message: %.200s", item.Raw)
		}
		if rest := get(adminKey, path+"?cursor="+first.Get("next").Str).Get("items.#.[body,base64]").Raw; rest != `[["/wA=",true],["",false]]` {
			t.Errorf("a binary and an empty message: %s", rest)
		}
		reader := gjson.GetBytes(s.admin("POST", "/v1/keys", `{"platform":true,"name":"reader","permissions":["read"]}`).Raw, "key").Str
		if bodies := get(reader, path).Get("items.#.body").Raw; bodies != "[null,null,null]" {
			t.Errorf("without the admin permission: %.200s", bodies)
		}
		if a := s.admin("GET", "/v1/sources/absent/refusals", ""); a.Status != http.StatusNotFound {
			t.Errorf("an unknown source: %d", a.Status)
		}

		for _, c := range []struct {
			erasure string
			left    int64
		}{{`{"tenant_id":"other"}`, 3}, {`{"tenant_id":"acme","identity_id":"ann"}`, 3}, {`{"tenant_id":"acme"}`, 0}} {
			s.admin("POST", "/v1/erasures", c.erasure)
			if left := get(adminKey, path).Get("items.#").Int(); left != c.left {
				t.Errorf("after erasing %s, %d are listed", c.erasure, left)
			}
		}
		if refused := get(reader, "/v1/sources").Get("items.0.refused").Int(); refused != 3 {
			t.Errorf("%d are counted", refused)
		}
	})
}
