package source

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/testkit/containerlog"
)

// BenchmarkSkip reads 4 MiB of lines without an audit object from a file.
func BenchmarkSkip(b *testing.B) {
	lines := map[string]string{
		"access":     `203.0.113.7 - - [25/May/2026:17:30:02 +0000] "GET /api/v1/cart?id=1 HTTP/1.1" 200 512 "-" "Mozilla/5.0 (X11; Linux x86_64)" 1042 "checkout@file" "http://10.0.0.7:8080" 12ms`,
		"accessjson": `{"ClientAddr":"203.0.113.7:51234","ClientHost":"203.0.113.7","DownstreamContentSize":512,"DownstreamStatus":200,"Duration":12345678,"RequestHost":"shop.example","RequestMethod":"GET","RequestPath":"/api/v1/cart?a=1\u0026b=2","RouterName":"checkout@file","level":"info","msg":"","request_User-Agent":"curl/8.5.0","time":"2026-05-25T17:30:02Z"}`,
		"text":       `2026-05-25T17:30:02Z INF Starting provider *file.Provider providerName=file`,
		"color":      "\x1b[90m2026-05-25T17:30:02Z\x1b[0m \x1b[32mINF\x1b[0m \x1b[1mStarting provider *file.Provider\x1b[0m \x1b[36mproviderName=\x1b[0mfile",
		"json":       `{"level":"info","providerName":"file","time":"2026-05-25T17:30:02Z","message":"Starting provider *file.Provider"}`,
		"long":       `203.0.113.7 - - [25/May/2026:17:30:02 +0000] "GET /?q=` + strings.Repeat("item=1042%20page", 2500) + ` HTTP/1.1" 200 512 "-" "-" 1042 "checkout@file" "-" 12ms`,
	}
	for name, line := range lines {
		b.Run("bare/"+name, func(b *testing.B) { skipAll(b, line+"\n") })
		for wrapper, format := range map[string]containerlog.Format{"docker": containerlog.Docker, "cri": containerlog.CRI} {
			b.Run(wrapper+"/"+name, func(b *testing.B) {
				skipAll(b, strings.Join(format.Records("stdout", line, containerlog.Split), ""))
			})
		}
	}
}

func skipAll(b *testing.B, records string) {
	text := strings.Repeat(records, 4<<20/len(records))
	path := filepath.Join(b.TempDir(), "traefik.log")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		b.Fatal(err)
	}
	want := strings.Count(text, "\n")
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		src := Open(config.Source{Type: config.LogTail, Path: path, FromBeginning: true}, Options{States: &memory{kept: map[string][]byte{}}})
		for read := 0; read < want; {
			batch, err := src.Next(b.Context())
			if err != nil {
				b.Fatal(err)
			}
			read += batch.Lines
		}
		if err := src.Close(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}
