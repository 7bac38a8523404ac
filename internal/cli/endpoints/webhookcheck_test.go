package endpoints_test

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestWebhooksCheck(t *testing.T) {
	receiver := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the check sent a request") }))
	defer receiver.Close()
	e := enginetest.Start(t, engine.Options{AllowNetworks: enginetest.Loopback()})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, clitest.AdminKey); err != nil {
		t.Fatal(err)
	}
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: receiver.Certificate().Raw}))
	for _, w := range []engine.Webhook{
		{Tenant: "acme", URL: receiver.URL, Credentials: surehook.Credentials{TLS: &surehook.ClientTLS{CA: ca}}},
		{Tenant: "acme", Pull: true},
		{Tenant: "globex", UID: "untrusted", URL: receiver.URL + "/private?token=private"},
	} {
		if _, _, err := e.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{}); err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(api.New(api.Options{Engine: e}))
	defer server.Close()
	env := []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=" + clitest.AdminKey}
	for flags, want := range map[string]struct {
		code int
		text string
	}{
		"":                       {kit.ExitFailed, "1 passed, 0 partial, 1 failed"},
		"--tenant acme":          {kit.ExitOK, "checked 1 of 1"},
		"--tenant globex":        {kit.ExitFailed, "127.0.0.1  tls: the "},
		"--tenant globex --json": {kit.ExitFailed, `"uid":"untrusted"`},
		"--tenant misspelled":    {kit.ExitFailed, "no enabled endpoint"},
		"whk_unknown":            {kit.ExitNotFound, ""},
	} {
		code, out, errs := clitest.Run(t, env, "", strings.Fields("endpoints check "+flags)...)
		if code != want.code || !strings.Contains(out+errs, want.text) {
			t.Errorf("%q: got exit code %d and\n%s%s\nwant %+v", flags, code, out, errs, want)
		}
		if strings.Contains(out, "/private") {
			t.Errorf("%q shows the URL's path, which can be a secret:\n%s", flags, out)
		}
	}
}
