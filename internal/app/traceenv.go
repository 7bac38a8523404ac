package app

import (
	"cmp"
	"log/slog"
	"os"
	"strings"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
)

// otlpEnv reads an exporter variable; the one for traces overrides the general one.
func otlpEnv(name string) string {
	return strings.TrimSpace(cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), os.Getenv("OTEL_EXPORTER_OTLP_"+name)))
}

// exporterOptions decides whether to trace. The exporter reads the OTEL_EXPORTER_OTLP_*
// variables itself; the options are our overrides and defaults.
func exporterOptions(endpoint string, log *slog.Logger) (options []otlptracehttp.Option, enabled bool) {
	exporters := strings.ToLower(cmp.Or(os.Getenv("OTEL_TRACES_EXPORTER"), "otlp"))
	switch {
	case strings.EqualFold(strings.TrimSpace(os.Getenv("OTEL_SDK_DISABLED")), "true"):
		return nil, false
	case endpoint != "":
		options = append(options, otlptracehttp.WithEndpointURL(tracesURL(endpoint)))
	case otlpEnv("ENDPOINT") == "" || !strings.Contains(exporters, "otlp"):
		return nil, false
	case strings.EqualFold(otlpEnv("PROTOCOL"), "grpc"):
		log.Warn("tracing is off: the OTLP protocol grpc is not supported; use http/protobuf and the collector's HTTP port")
		return nil, false
	case !strings.Contains(otlpEnv("ENDPOINT"), "://"):
		log.Warn("tracing is off: the OTLP endpoint in the environment must start with http:// or https://")
		return nil, false
	}
	if otlpEnv("TIMEOUT") == "" {
		options = append(options, otlptracehttp.WithTimeout(5*time.Second))
	}
	return options, true
}
