package app

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

func firstTry(n int) engine.Try {
	return engine.Try{Endpoint: &surehook.Endpoint{}, Event: &surehook.Event{Key: int64(n), ID: fmt.Sprint("evt_", n)}, Attempt: &surehook.Attempt{}, First: true}
}

func TestOTelVariablesChooseTheCollector(t *testing.T) {
	const general = "OTEL_EXPORTER_OTLP_ENDPOINT=URL/otlp "
	for _, c := range []struct{ flag, env, want string }{
		{"", general, "/otlp/v1/traces"},
		{"", general + "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=URL/exact", "/exact"},
		{"URL/flag", general, "/flag"},
		{"URL", "OTEL_SDK_DISABLED=TRUE", ""},
		{"URL", "OTEL_TRACES_SAMPLER=always_off", ""},
		{"", general + "OTEL_TRACES_EXPORTER=none", ""},
		{"", general + "OTEL_EXPORTER_OTLP_PROTOCOL=grpc", ""},
	} {
		t.Run(c.env, func(t *testing.T) {
			paths := make(chan string, 2)
			collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { paths <- r.URL.Path }))
			for variable := range strings.FieldsSeq(c.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, strings.Replace(value, "URL", collector.URL, 1))
			}
			tr, err := newTracer(t.Context(), strings.Replace(c.flag, "URL", collector.URL, 1), "test", slog.New(slog.DiscardHandler))
			requireNoError(t, err)
			tr.attempt(firstTry(1))
			if tr.provider != nil {
				requireNoError(t, tr.provider.Shutdown(t.Context()))
			}
			collector.Close()
			close(paths)
			if got := <-paths; got != c.want {
				t.Errorf("posted to %q, want %q", got, c.want)
			}
		})
	}
}

func TestAttemptsFollowTheSamplerAndServiceName(t *testing.T) {
	t.Setenv("OTEL_SERVICE_NAME", "hooks-eu")
	t.Setenv("OTEL_TRACES_SAMPLER", "parentbased_traceidratio")
	t.Setenv("OTEL_TRACES_SAMPLER_ARG", "0.25")
	recorder := tracetest.NewSpanRecorder()
	tr := traceTo(recorder, "test")
	for n := range 400 {
		tr.attempt(firstTry(n))
	}
	spans := map[string]int{}
	for _, span := range recorder.Ended() {
		name, _ := span.Resource().Set().Value("service.name")
		spans[name.AsString()+" "+span.Name()]++
	}
	if n := spans["hooks-eu webhook attempt"]; n < 70 || n > 130 || n != spans["hooks-eu webhook publish"] {
		t.Errorf("spans of 400 events: %v", spans)
	}
}
