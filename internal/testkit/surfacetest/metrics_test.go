package surfacetest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook/internal/relay"
	"github.com/surehook/surehook/internal/testkit/apptest"
)

var (
	typeLine  = regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`)
	labelPair = regexp.MustCompile(`(\w+)="[^"]*"`)
	// runtimeMetric matches the client library's own metrics, which vary with the platform.
	runtimeMetric = regexp.MustCompile(`^(go|process|promhttp)_`)
	// descriptor captures the name and the labels in a prometheus.Desc, which has no accessors.
	descriptor = regexp.MustCompile(`fqName: "(\w+)".*variableLabels: \{(.*)\}\}$`)
)

func metricFacts(t *testing.T) facts {
	server := apptest.StartWithEveryMetric(t)
	found := describeExposition(get(t, server, "/metrics"))

	// A relay has some series only during an outage, so its collectors are asked instead.
	registerer := describingRegisterer{facts: found}
	must(t, relay.NewMetrics("", "").Register(registerer, nil, server.Engine, nil))
	return found
}

func describeExposition(exposition string) facts {
	found := facts{}
	for _, match := range typeLine.FindAllStringSubmatch(exposition, -1) {
		name, kind := match[1], match[2]
		if runtimeMetric.MatchString(name) {
			continue
		}
		found.add(name, kind)
		series := regexp.MustCompile(`(?m)^` + name + `(_count)?\{.*$`)
		for _, label := range labelPair.FindAllStringSubmatch(series.FindString(exposition), -1) {
			found.add(name, "label", label[1])
		}
	}
	return found
}

// describingRegisterer turns the collectors that it is given into facts.
type describingRegisterer struct {
	prometheus.Registerer
	facts facts
}

func (r describingRegisterer) Register(collector prometheus.Collector) error {
	descriptors := make(chan *prometheus.Desc)
	go func() {
		collector.Describe(descriptors)
		close(descriptors)
	}()
	for desc := range descriptors {
		match := descriptor.FindStringSubmatch(desc.String())
		if match == nil {
			return fmt.Errorf("%s does not match %s", desc, descriptor)
		}
		name, labels := match[1], match[2]
		r.facts.add(name, metricType(collector))
		for label := range strings.FieldsSeq(strings.ReplaceAll(labels, ",", " ")) {
			r.facts.add(name, "label", label)
		}
	}
	return nil
}

// metricType takes a custom collector for a gauge, because a descriptor has no type.
func metricType(collector prometheus.Collector) string {
	switch collector.(type) {
	case *prometheus.CounterVec:
		return "counter"
	case *prometheus.HistogramVec:
		return "histogram"
	default:
		return "gauge"
	}
}
