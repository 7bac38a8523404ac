// Package svixclient checks the server with Svix's Go client, which stays out of the main module.
package svixclient

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	svix "github.com/svix/svix-webhooks/go"
	"github.com/svix/svix-webhooks/go/models"
)

var (
	client  = connect(os.Getenv("SERVER_TOKEN"))
	invoice = models.MessageIn{EventType: "invoice.paid", Payload: map[string]any{"n": 1}}
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func connect(token string) *svix.Svix {
	return must(svix.New(token, &svix.SvixOptions{ServerUrl: must(url.ParseRequestURI(os.Getenv("SERVER_URL")))}))
}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func status(_ any, err error) int {
	if e, ok := errors.AsType[*svix.Error](err); ok {
		return e.Status()
	}
	return 0
}

func until(t *testing.T, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !condition(); <-time.After(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timed out")
		}
	}
}

func setUp(t *testing.T, types ...string) (string, *models.EndpointOut) {
	app := must(client.Application.Create(t.Context(), models.ApplicationIn{Name: t.Name()}, nil)).Id
	return app, must(client.Endpoint.Create(t.Context(), app, models.EndpointIn{Url: os.Getenv("RECEIVER_URL") + "/" + app, FilterTypes: types}, nil))
}

func TestDeliveriesVerify(t *testing.T) {
	ctx := t.Context()
	must(client.EventType.Create(ctx, models.EventTypeIn{Name: invoice.EventType}, nil))
	app, endpoint := setUp(t, invoice.EventType)
	equal(t, client.Endpoint.RotateSecret(ctx, app, endpoint.Id, models.EndpointSecretRotateIn{}, nil), nil)
	message := must(client.Message.Create(ctx, app, invoice, nil))
	attempts := func() []models.MessageAttemptOut {
		return must(client.MessageAttempt.ListByMsg(ctx, app, message.Id, nil)).Data
	}
	until(t, func() bool { return len(attempts()) == 1 })
	must(client.MessageAttempt.Resend(ctx, app, message.Id, endpoint.Id, nil))
	until(t, func() bool { return len(attempts()) == 2 })
	equal(t, attempts()[0].TriggerType, models.MESSAGEATTEMPTTRIGGERTYPE_MANUAL)

	resp := must(http.Get(endpoint.Url))
	defer resp.Body.Close()
	var deliveries []struct {
		Headers map[string]string
		Body    string
	}
	equal(t, json.NewDecoder(resp.Body).Decode(&deliveries), nil)
	equal(t, len(deliveries), 2)
	webhook := must(svix.NewWebhook(must(client.Endpoint.GetSecret(ctx, app, endpoint.Id)).Key))
	for _, d := range deliveries {
		headers := http.Header{}
		for name, value := range d.Headers {
			headers.Set(name, value)
		}
		equal(t, d.Body, `{"n":1}`)
		equal(t, webhook.Verify([]byte(d.Body), headers), nil)
		equal(t, webhook.Verify([]byte(`{}`), headers) != nil, true)
	}
}

func TestPagingInBothDirections(t *testing.T) {
	app, _ := setUp(t)
	for range 5 {
		must(client.Message.Create(t.Context(), app, invoice, nil))
	}
	page := func(limit uint64, iterator *string) *models.ListResponseMessageOut {
		return must(client.Message.List(t.Context(), app, &svix.MessageListOptions{Limit: &limit, Iterator: iterator}))
	}
	all, first := page(5, nil).Data, page(3, nil)
	rest := page(3, first.Iterator)
	equal(t, []bool{first.Done, rest.Done}, []bool{false, true})
	equal(t, slices.Concat(first.Data, rest.Data), all)
	equal(t, page(2, rest.PrevIterator).Data, all[1:3])
}

func TestErrorsAndIsolation(t *testing.T) {
	ctx := t.Context()
	app, own := setUp(t)
	otherApp, other := setUp(t)
	user := connect(must(client.Authentication.AppPortalAccess(ctx, app, models.AppPortalAccessIn{}, nil)).Token)
	equal(t, must(user.Endpoint.Get(ctx, app, own.Id)).Url, own.Url)
	equal(t, status(user.Endpoint.Get(ctx, otherApp, other.Id)), 404)
	equal(t, status(user.Endpoint.GetSecret(ctx, app, other.Id)), 404)
	equal(t, status(user.Message.Create(ctx, app, invoice, nil)), 403)
	equal(t, status(user.Endpoint.Create(ctx, app, models.EndpointIn{Url: "no URL"}, nil)), 422)
	equal(t, status(connect("wrong").Application.Get(ctx, app)), 401)
}
