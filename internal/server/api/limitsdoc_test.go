package api_test

import (
	"fmt"
	"sort"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
)

// largestAccepted finds a limit that has no constant by searching for it.
func (s *site) largestAccepted(method, path string, body func(n int) string) int {
	return sort.Search(1<<14, func(n int) bool { return s.admin(method, path, body(n+1)).Status >= 400 })
}

// limitText formats a limit, where 0 means none.
func limitText(n int) string {
	if n == 0 {
		return "unlimited"
	}
	return message.NewPrinter(language.English).Sprintf("%d", n)
}

func TestLimitsAreDocumented(t *testing.T) {
	s, c, f := open(t), config.Default(), message.NewPrinter(language.English).Sprintf
	hook, spec := "/v1/webhooks/"+s.hook(`{"url":"`+echoReceiver(t, 200, func() {})+`","enabled":false}`), s.do("", "GET", "/openapi.json", "").Raw
	idLength := s.largestAccepted("POST", "/v1/events", func(n int) string { return `{"type":"a","data":1,"id":"` + strings.Repeat("x", n) + `"}` })
	headerBytes := s.largestAccepted("PATCH", hook, func(n int) string { return `{"headers":{"A":"` + strings.Repeat("x", n) + `"}}` })
	headers := s.largestAccepted("PATCH", hook, patchWithHeaders)
	entries := func(field string) int { return s.longestList(hook, field) }
	count := limitText
	fromSpec := func(path string) string { return f("%d", gjson.GetBytes(spec, path).Int()) }
	lines := []string{"| Limit | Default ([setting](configuration.md)) | Response |", "|---|---|---|"}
	for _, row := range [][]string{
		{"Requests per second, per key", count(c.KeyRate), "`key-rate`", "429 `key_rate`"},
		{"Requests per second, per tenant or partner", count(c.TenantRate), "`tenant-rate`", "429 `tenant_rate`"},
		{"Test events and connection checks per minute, per account", count(c.TestRate), "`test-rate`", "429 `tests`"},
		{"Other outbound calls per minute, per account, except a platform admin key's URL checks", count(api.LookupsPerTest * c.TestRate), f("%d × `test-rate`", api.LookupsPerTest), "429 `lookups`"},
		{"Long polls and streams, per inbox", count(c.InboxReaders), "`inbox-readers`", "429 `inbox_readers`"},
		{"Long polls and streams, per account", count(c.KeyReaders), "`key-readers`", "429 `key_readers`"},
		{"Concurrent [expensive requests](#expensive-requests)", f("%d, and half of them per account", c.ExpensiveRequests), "`expensive-requests`",
			f("429 `expensive_requests` after %.0f s", access.ExpensiveWait.Seconds())},
		{"Concurrent other reads", "see [Expensive requests](#expensive-requests)", "", f("429 `reads` after %.0f s", access.LookupWait.Seconds())},
		{"Stalled uploads", "see [Uploads](#uploads)", "", "429 `uploads`"},
		{"Time to send a body", f("%.0f s for events, otherwise %.0f s", api.UploadTimeout.Seconds(), api.BodyTimeout.Seconds()), "", "408"},
		{"Event data", f("%d MiB", c.MaxEventBytes>>20), "`max-event-bytes`", "400 or 413"},
		{"Body of a batch", f("%d MiB", api.MaxBatchBody>>20), "", "413"},
		{"Body of an [import](catalog.md#limits); of one event type or a list of endpoints", f("%d MiB; %d MiB", api.MaxImportBody>>20, api.MaxLargeBody>>20), "", "413"},
		{"Body of other operations", f("%d KiB", api.MaxBody>>10), "", "413"},
		{"Events in a batch", count(api.MaxBatch), "", "400"},
		{"Items in a page", fromSpec(`paths./v1/events.get.parameters.#(name=="limit").schema.maximum`), "", "400"},
		{"Event data in a page of failed deliveries or Svix messages", f("%d MiB", access.MaxPageData>>20), "", "a shorter page"},
		{"Nesting of event data", f("%d levels", rawjson.MaxDepth), "", "400"},
		{"Event type", f("%d characters", accept.MaxTypeLength), "", "400"},
		{"Event ID", f("%d characters", idLength), "", "400"},
		{"[`deliver_at`](publishing.md#schedule-an-event)", f("%.0f days ahead", surehook.MaxScheduleAhead.Hours()/24), "", "400"},
		{"[`webhook_ids`](publishing.md#send-to-specific-endpoints)", f("%d endpoints", accept.MaxWebhookIDs), "", "400"},
		{"[CloudEvents](cloudevents.md) `id`, `type` and `subject`", f("%d bytes each", api.MaxAttributeBytes), "", "400"},
		{"An event's [headers](publishing.md#send-headers-with-an-event)", f("%d, with names of up to %d bytes; %d KiB in total", accept.MaxHeaders, accept.MaxHeaderName, accept.MaxHeaderBytes>>10), "", "400"},
		{"Event IDs in an erasure", count(engine.MaxEraseIDs), "", "400"},
		{"Event IDs in a replay", count(engine.MaxReplayIDs), "", "400"},
		{"Failed deliveries in a replay or discard", fromSpec(`components.schemas.IdsInBody.properties.ids.maxItems`), "", "400"},
		{"[Priority retries](replay.md#retry-one-delivery) of an endpoint, per minute", count(storage.MaxPriorityRetries), "", "further retries get no priority"},
		{"Custom headers of an endpoint", f("%d, with values of up to %d KiB", headers, headerBytes>>10), "", "400"},
		{"Event types, subjects and identities of an endpoint", f("%d, %d and %d", entries("event_types"), entries("subjects"), entries("identity_ids")), "", "400"},
		{"[Custom profiles](custom-profiles.md#limits)", count(profiles.MaxProfiles), "", "422"},
		{"Metadata of an endpoint or a tenant", f("%d entries, %d KiB in total", engine.MaxMetadataEntries, engine.MaxMetadataBytes>>10), "", "400"},
		{"[Filter or transform](expressions.md)", f("%d bytes", engine.MaxExpressionBytes), "", "400"},
		{"Cost of evaluating an expression", count(accept.MaxExpressionCost), "", "the delivery fails"},
		{"Transformed body", f("%d KiB + 2 × event data", accept.BaseTransformBytes>>10), "", "the delivery fails"},
		{"Path segments, query values and headers of a [request transform](requests.md#put-event-values-in-the-url-or-headers)",
			f("%d, %d and %d; %d KiB of headers", accept.MaxComputedSegments, accept.MaxComputedParameters, accept.MaxComputedHeaders, accept.MaxComputedHeaderBytes>>10), "", "the delivery fails"},
		{"An endpoint's [`batch`](requests.md#change-the-method-or-send-batches)", f("%s events, and a wait of %s ms",
			fromSpec(`components.schemas.Batch.properties.max_events.maximum`), fromSpec(`components.schemas.Batch.properties.max_wait_ms.maximum`)), "", "400"},
		{"Receiver credentials", "see [Receiver authentication](authentication.md#limits)", "", "400"},
		{"Messages to SQS and EventBridge", "see [Destinations](destinations.md#limits)", "", "the delivery fails"},
		{"Endpoints of a tenant, a partner or the platform", count(c.MaxWebhooks), "`max-webhooks`", "422"},
		{"[Gone endpoints](endpoints.md#gone-endpoints) of a tenant, a partner or the platform, in addition to those", count(storage.GoneKept), "`max-webhooks`, if higher", "a new endpoint replaces the oldest"},
		{"[Sources](sources.md)", f("%d, with names of up to %d characters", source.MaxSources, source.MaxNameLength), "", "the server does not start"},
		{"A row of an [outbox table](outbox.md#refused-rows)", "the event data's limit and 64 KiB", "`max-event-bytes`", "the row stays in the table, with an `error`"},
		{"[Refused messages](sources.md#how-refused-messages-are-kept) that a source keeps whole", refusalBudget, "", "a broker source stops, and a refused webhook gets 503"},
		{"Event schemas", "see [Schema validation](#schema-validation)", "", "400"},
	} {
		limit, value, setting, response := row[0], row[1], row[2], row[3]
		if setting != "" {
			value += " (" + setting + ")"
		}
		lines = append(lines, f("| %s | %s | %s |", limit, value, response))
	}
	testkit.DocSection(t, "../../../docs/limits.md", "limits", strings.Join(lines, "\n"))
}

// longestList returns the number of entries that an endpoint accepts in a field.
func (s *site) longestList(hook, field string) int {
	return s.largestAccepted("PATCH", hook, func(n int) string {
		names := make([]string, n)
		for i := range names {
			names[i] = fmt.Sprintf(`"n%d"`, i)
		}
		return `{"` + field + `":[` + strings.Join(names, ",") + `]}`
	})
}

var refusalBudget = fmt.Sprintf("%d MiB and %s messages", source.MaxWholeBytes>>20, limitText(source.MaxWholeRefusals))

func patchWithHeaders(n int) string {
	fields := make([]string, n)
	for i := range fields {
		fields[i] = fmt.Sprintf(`"X-%d":"v"`, i)
	}
	return `{"headers":{` + strings.Join(fields, ",") + `}}`
}
