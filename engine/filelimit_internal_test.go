package engine

import "testing"

func TestSocketsFitTheOpenFileLimit(t *testing.T) {
	for _, c := range []struct{ inFlight, files, requests, connections int }{
		{4096, 0, 4096, 8256},
		{4096, 1 << 20, 4096, 8256},
		{4096, 1024, 512, 682},
		{16, 1024, 16, 96},
	} {
		if requests, connections := socketLimits(c.inFlight, c.files); requests != c.requests || connections != c.connections {
			t.Errorf("%+v: got %d requests and %d connections", c, requests, connections)
		}
	}
}
