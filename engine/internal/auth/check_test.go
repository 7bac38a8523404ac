package auth

import (
	"encoding/pem"
	"net/http/httptest"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

func FuzzAcceptedCALoads(f *testing.F) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	f.Add(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	f.Fuzz(func(t *testing.T, ca string) {
		settings := surehook.ClientTLS{CA: ca}
		if _, err := egress.NewTLSCredentials(settings); err != nil && CheckCertificates(settings) == nil {
			t.Fatal(err)
		}
	})
}
