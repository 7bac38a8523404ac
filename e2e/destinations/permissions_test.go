package destinations

import (
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/motoserver"
)

var actions = map[string]string{"sqs": "sqs:SendMessage", "s3": "s3:PutObject", "eventbridge": "events:PutEvents"}

func testErrors(t *testing.T, moto *motoserver.Server) {
	a := admin(t, startNode(t, "")).tenant("acme")
	credentials := fullAccess(t, moto)
	unprivileged := keys(moto.NewUser(t, motoserver.Allow("sqs:ListQueues")))
	unknownKeyCodes := map[string]string{"sqs": "InvalidClientTokenId", "s3": "InvalidAccessKeyId", "eventbridge": "InvalidClientTokenId"}
	for name, to := range newTargets(t, moto) {
		t.Run(name, func(t *testing.T) {
			a := a.in(t)
			a.create(to.input(unprivileged)).testFails("status_4xx", "403 AccessDenied", "allow "+actions[name])
			unknownKey := credentials.with(object{"access_key_id": "AKIAUNKNOWNKEY000000"})
			a.create(to.input(unknownKey)).testFails("status_4xx", unknownKeyCodes[name], "check access_key_id")
			ep := a.create(to.input(credentials.with(object{"secret_access_key": "wrong-secret"})))
			ep.testFails("status_4xx", "SignatureDoesNotMatch", "check secret_access_key")
			exactly(t, 0, to.received(t))

			a.call(http.MethodPatch, ep.path, to.input(credentials))
			ep.testSucceeds()
			exactly(t, 1, to.received(t))
		})
	}
	queue := target{url: moto.URL() + "/" + motoserver.Account + "/missing", destination: object{"type": "sqs"}}
	a.create(queue.input(credentials)).testFails("status_4xx", "Queue", "the queue does not exist")
	bucket := target{url: moto.URL() + "/missing/events", destination: object{"type": "s3"}}
	a.create(bucket.input(credentials)).testFails("status_4xx", "NoSuchBucket", "the bucket does not exist")
}

// The generated policies allow deliveries to their target, and to no other.
func testSetupPolicies(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, "", identity(t, moto)...))
	others := newTargets(t, moto)
	// Moto's URL names neither a region nor an account, so the owner fills in those.
	placeholders := strings.NewReplacer("REGION", motoserver.Region, "ACCOUNT", motoserver.Account)
	for name, to := range newTargets(t, moto) {
		t.Run(name, func(t *testing.T) {
			a := platform.in(t).tenant(name)
			setup := a.setup(to)
			policy := placeholders.Replace(setup.Get("permission_policy").Str)
			var endpoints []*endpoint
			for _, credentials := range []object{keys(moto.NewUser(t, policy)), role(moto.NewRole(t, setup.Get("trust_policy").Str, policy))} {
				elsewhere := a.create(others[name].input(credentials))
				elsewhere.testFails("status_4xx", "AccessDenied")
				a.call(http.MethodDelete, elsewhere.path, nil)

				ep := a.create(to.input(credentials))
				equal(t, "warning", ep.testSucceeds(), "")
				endpoints = append(endpoints, ep)
			}
			id := platform.in(t).publish(object{"tenant_id": name})
			for _, ep := range endpoints {
				ep.awaitDelivered(2)
			}
			expectEvent(t, to, id)
		})
	}
}

// expectEvent checks that a target has received an event.
func expectEvent(t *testing.T, to target, id string) {
	t.Helper()
	for _, m := range to.received(t) {
		if strings.Contains(m.Body, id) {
			return
		}
	}
	t.Errorf("%s did not receive %s", to.url, id)
}

func testTenantDestinations(t *testing.T, moto *motoserver.Server) {
	n := startNode(t, "", "SUREHOOK_TENANT_DESTINATIONS=sqs")
	platform := admin(t, n)
	acme := platform.tenant("acme")
	targets := newTargets(t, moto)
	credentials := fullAccess(t, moto)
	const notEnabled = "is not enabled for tenants and partners"

	equal(t, "types", acme.get("/v1/destination-setup").Get("types").Raw, `["sqs"]`)
	ep := acme.create(targets["sqs"].input(credentials))
	bucket := targets["s3"].input(credentials)
	acme.refused(http.MethodPost, "/v1/webhooks", bucket, notEnabled)
	acme.refused(http.MethodPatch, ep.path, bucket, notEnabled)
	platform.refused(http.MethodPost, "/v1/webhooks", bucket.with(object{"tenant_id": "acme"}), notEnabled)
	platform.as(object{"partner_id": "reseller"}).refused(http.MethodPost, "/v1/webhooks", bucket.with(object{"partner_id": "reseller"}), notEnabled)

	n.Stop()
	n.Args = append(n.Args, "--tenant-destinations", "none")
	n.Start()
	equal(t, "types", acme.get("/v1/destination-setup").Get("types").Raw, `[]`)
	acme.refused(http.MethodPost, "/v1/webhooks", targets["sqs"].input(credentials), notEnabled)
	platform.create(bucket).testSucceeds()

	// An existing endpoint can still get new keys, and keeps delivering.
	acme.call(http.MethodPatch, ep.path, targets["sqs"].input(fullAccess(t, moto)))
	id := platform.publish(object{"tenant_id": "acme"})
	ep.awaitDelivered(1)
	expectEvent(t, targets["sqs"], id)
}
