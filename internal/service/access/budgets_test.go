package access_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestEveryUseCaseTakesTheTurnThatItDeclares(t *testing.T) {
	s := servicetest.New(t)
	c := s.Caller(t, servicetest.Keys[0])
	for _, u := range useCases(newFixture(t, s)) {
		ctx, request := budget.NewRequest(t.Context())
		c.Attach(ctx)
		_, _ = invoke(t, s, c, u.method, u.in) // only the turn matters here
		all := operation.All()
		op := all[slices.IndexFunc(all, func(op *operation.Spec) bool { return op.ID == access.AdmittedOperation(c) })]
		stats := s.Admission.BudgetStats()
		if got := stats["expensive_requests"].Running == 1; !got && op.Cost >= operation.Expensive {
			t.Errorf("%s is expensive, but holds %+v", u.method, stats)
		}
		if got := stats["reads"].Running+stats["expensive_requests"].Running == 1; got != (op.Cost >= operation.Lookup) {
			t.Errorf("%s has cost %d, but holds %+v", u.method, op.Cost, stats)
		}
		request.Release()
		fields := reflect.VisibleFields(reflect.TypeOf(u.in))
		for input := range op.CostWith {
			if !slices.ContainsFunc(fields, func(f reflect.StructField) bool { return f.Tag.Get("query") == input }) {
				t.Errorf("%s has no parameter %s", op.ID, input)
			}
		}
	}
}

func TestPageOfDeadLettersEndsAtItsDataLimit(t *testing.T) {
	const letters, eventBytes = 20, 1 << 20
	s := servicetest.New(t)
	ctx, c := t.Context(), s.Caller(t, servicetest.Keys[0])
	for range letters {
		failing := endpoints.WebhookInput{Platform: true, URL: servicetest.FailingReceiver(t), Limits: &endpoints.Limits{Attempts: 1}}
		must(s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: failing}))
	}
	data := `"` + strings.Repeat("x", eventBytes-2) + `"`
	must(s.Publish.Publish(ctx, c, publish.Request{Event: surehook.Event{Type: "large", Data: []byte(data)}}))
	testkit.WaitFor(t, time.Minute, "the deliveries fail", func() bool {
		return len(must(s.History.ListDeadLetters(ctx, c, history.ListDeadLettersRequest{})).Items) == letters
	})
	in := history.ListDeadLettersRequest{Data: true}
	for _, want := range []int{access.MaxPageData / eventBytes, letters - access.MaxPageData/eventBytes} {
		page := must(s.History.ListDeadLetters(ctx, c, in))
		if len(page.Items) != want || string(page.Items[want-1].Data) != data {
			t.Fatalf("got %d dead letters, want %d with their data", len(page.Items), want)
		}
		in.Cursor = page.Next
	}
	if in.Cursor != "" {
		t.Error("the last page has a cursor")
	}
}
