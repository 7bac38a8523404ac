//go:build linux

package installtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
)

func TestChartKeepsSecretsOutOfItsConfigMap(t *testing.T) {
	installTier(t)
	refused := []string{"settings.svix_jwt_secret=planted", "settings.database-listen=host=db password\\=planted", "settings.notify-url=https://chat.example/planted",
		withSource + ",sources[0].handshake.token=planted"}
	for _, o := range config.Options() {
		switch {
		case o.Value == "url":
			refused = append(refused, "settings."+o.Name+"=https://user:planted@host")
		case o.Secret:
			refused = append(refused, "settings."+o.Name+"=planted")
		}
	}
	for _, values := range refused {
		if out, err := helm("template", values); err == nil || strings.Contains(out, "planted") || !strings.Contains(err.Error(), "validate.yaml") {
			t.Errorf("%s should be refused, but got %v", values, err)
		}
	}
	render(t, "settings.egress-proxy=http://proxy:3128,settings.smtp-url=smtps://user@mail.example:465,settings.outbox=sqlite:///data/shop.db")
}

func TestChartsIngressPublishesEveryRouteButTheMetrics(t *testing.T) {
	installTier(t)
	const ingress = "ingress.enabled=true,ingress.host=hooks.example.com,settings.github-webhook-path=/gh"
	for prefix, values := range map[string]string{"": ingress, "/hooks": ingress + ",settings.public-url=https://hooks.example.com/hooks/"} {
		rules := render(t, values).list("Ingress/spec/rules/0/http/paths")
		published := func(path string) bool {
			return slices.ContainsFunc(rules, func(rule document) bool {
				return path == rule.text("path") || rule.text("pathType") != "Exact" && strings.HasPrefix(path, strings.TrimSuffix(rule.text("path"), "/")+"/")
			})
		}
		for path := range strings.FieldsSeq("/ /v1/events /api/v1/app /console/ /portal/ /catalog /inbound/pay /sentinels /docs /openapi.json /readyz /gh " + config.Default().GitHubWebhookPath) {
			if !published(prefix + path) {
				t.Errorf("%s should be published", prefix+path)
			}
		}
		if published("/metrics") || published(prefix+"/metrics") {
			t.Errorf("with the prefix %q, the metrics should not be published", prefix)
		}
	}
}
