package destinations

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/motoserver"
)

const unprotected = "can be assumed without the right external ID"

// trusting returns a trust policy for the server's account. condition may be empty.
func trusting(condition string) string {
	if condition != "" {
		condition = `,"Condition":` + condition
	}
	const policy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":"arn:aws:iam::%s:root"},"Action":"sts:AssumeRole"%s}]}`
	return fmt.Sprintf(policy, motoserver.Account, condition)
}

func testUnprotectedRoles(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, "", identity(t, moto)...))
	to := queueTarget(moto.NewQueue(t))
	var openRoles []object
	for _, condition := range []string{"", `{"StringLike":{"sts:ExternalId":"*"}}`, `{"StringLike":{"sts:ExternalId":"surehook-*"}}`} {
		openRoles = append(openRoles, role(moto.NewRole(t, trusting(condition), motoserver.Allow("*"))))
	}
	for _, owner := range []object{{"tenant_id": "acme"}, {"partner_id": "reseller"}} {
		a := platform.as(owner)
		externalID := a.setup(to).Get("external_id").Str
		protected := a.newRole(moto)
		ep := a.create(to.input(role(protected)))
		for _, open := range openRoles {
			a.refused(http.MethodPost, "/v1/webhooks", a.scoped(to.input(open)), unprotected, externalID)
			a.refused(http.MethodPatch, ep.path, to.input(open), unprotected, externalID)
			platform.refused(http.MethodPost, "/v1/webhooks", to.input(open).with(owner), unprotected, externalID)
		}
		saved := exactly(t, 1, a.get("/v1/webhooks").Get("items").Array())[0]
		equal(t, "role", saved.Get("destination.role_arn").Str, protected.ARN)
		equal(t, "external ID", saved.Get("destination.external_id").Str, externalID)
		ep.testSucceeds()
	}
	platform.create(to.input(openRoles[0])).testSucceeds()
	exactly(t, 3, to.received(t))
}

func testChangedTrustPolicy(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, "", identity(t, moto)...))
	acme := platform.tenant("acme")
	to := queueTarget(moto.NewQueue(t))
	r := moto.MissingRole()
	ep := acme.create(to.input(role(r)))
	ep.testFails("credentials_failed", "AccessDenied", "the role must exist", acme.setup(to).Get("external_id").Str)

	r.Create(t, acme.trustPolicy(), motoserver.Allow("*"))
	ep.testSucceeds()
	exactly(t, 1, to.received(t))

	r.SetTrust(t, trusting(""))
	ep.testFails("credentials_failed", unprotected)
	id := platform.publish(object{"tenant_id": "acme"})
	contains(t, ep.awaitList("/v1/events/"+id+"/attempts", 1)[0].Get("message").Str, unprotected)
	exactly(t, 0, to.received(t))

	r.SetTrust(t, acme.trustPolicy())
	ep.testSucceeds()
}

func testAnotherOwnersRole(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, "", identity(t, moto)...))
	acme := platform.tenant("acme")
	to := queueTarget(moto.NewQueue(t))
	acmesRole := role(acme.newRole(moto))
	acmesID := acme.setup(to).Get("external_id").Str

	// Once acme's credentials are cached, they must still be out of the others' reach.
	own := acme.create(to.input(acmesRole))
	platform.publish(object{"tenant_id": "acme"})
	own.awaitDelivered(1)
	exactly(t, 1, to.received(t))

	globex := platform.tenant("globex")
	stolen := globex.create(to.input(acmesRole))
	platform.publish(object{"tenant_id": "globex"})
	contains(t, stolen.awaitAttempts(1)[0].Get("message").Str, "AccessDenied")

	for _, other := range []*api{globex, platform.as(object{"partner_id": "acme"})} {
		other.refused(http.MethodPost, "/v1/webhooks", other.scoped(to.input(acmesRole.with(object{"external_id": acmesID}))), "cannot be chosen")
		other.create(to.input(acmesRole)).testFails("credentials_failed", "AccessDenied")
		if status, out := other.request(http.MethodGet, "/v1/destination-setup?tenant_id=acme", nil); status == http.StatusOK {
			t.Errorf("another owner read acme's setup: %s", out.Raw)
		}
	}
	exactly(t, 0, to.received(t))
}

func testServerIdentity(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, "", moto.NewUser(t, motoserver.Allow("*")).Env(moto.Addr)...))
	to := queueTarget(moto.NewQueue(t))
	ep := platform.create(to.input(nil))
	equal(t, "auth", platform.get(ep.path).Get("destination.auth").Str, "server")
	id := platform.publish(nil)
	ep.awaitDelivered(1)
	expectEvent(t, to, id)

	const platformOnly = "only platform endpoints may use the server's AWS identity"
	for _, owner := range []object{{"tenant_id": "acme"}, {"partner_id": "reseller"}} {
		a := platform.as(owner)
		a.refused(http.MethodPost, "/v1/webhooks", a.scoped(to.input(nil)), platformOnly)
		platform.refused(http.MethodPost, "/v1/webhooks", to.input(nil).with(owner), platformOnly)
		withKeys := a.create(to.input(fullAccess(t, moto)))
		a.refused(http.MethodPatch, withKeys.path, to.input(object{"auth": "server"}), platformOnly)
	}
}

func testNoServerIdentity(t *testing.T, moto *motoserver.Server) {
	platform := admin(t, startNode(t, "", "AWS_ENDPOINT_URL="+moto.URL()))
	acme := platform.tenant("acme")
	to := queueTarget(moto.NewQueue(t))
	setup := acme.setup(to)
	equal(t, "principal", setup.Get("principal").Exists(), false)
	equal(t, "trust policy", setup.Get("trust_policy").Exists(), false)

	const noIdentity = "needs an access key, because this server has no usable AWS identity"
	acme.refused(http.MethodPost, "/v1/webhooks", to.input(role(moto.MissingRole())), noIdentity)
	platform.refused(http.MethodPost, "/v1/webhooks", platform.scoped(to.input(role(moto.MissingRole()))), noIdentity)
	platform.refused(http.MethodPost, "/v1/webhooks", platform.scoped(to.input(nil)), noIdentity)
	acme.create(to.input(fullAccess(t, moto))).testSucceeds()
}

// stsProxy forwards requests to moto from another loopback address, and records the responses.
type stsProxy struct {
	addr      string
	responses testkit.Buffer
}

// allowSTSProxy lets a node reach both moto and an stsProxy.
const allowSTSProxy = "SUREHOOK_ALLOW_NETWORKS=127.0.0.1/32,::1/128"

func newSTSProxy(t *testing.T, moto *motoserver.Server) *stsProxy {
	listener, err := net.Listen("tcp", "[::1]:0")
	check(t, err)
	p := &stsProxy{addr: listener.Addr().String()}
	proxy := moto.Proxy()
	proxy.ModifyResponse = func(res *http.Response) error {
		original := res.Body
		defer func() { _ = original.Close() }()
		body, err := io.ReadAll(io.TeeReader(original, &p.responses))
		res.Body = io.NopCloser(bytes.NewReader(body))
		return err
	}
	s := &httptest.Server{Listener: listener, Config: &http.Server{Handler: proxy}}
	s.Start()
	t.Cleanup(s.Close)
	return p
}

func testGuardedSTS(t *testing.T, moto *motoserver.Server) {
	sts := newSTSProxy(t, moto)
	env := moto.NewUser(t, motoserver.Allow("sts:AssumeRole")).Env(sts.addr)
	n := startNode(t, "", append(env, allowSTSProxy)...)
	acme := admin(t, n).tenant("acme")
	to := queueTarget(moto.NewQueue(t))
	input := to.input(role(acme.newRole(moto)))
	ep := acme.create(input)
	ep.testSucceeds()

	n.Stop()
	n.Args = append(n.Args, "--allow-networks", "127.0.0.1/32")
	n.Start()
	before := sts.responses.String()
	ep.testFails("credentials_failed", "STS")
	acme.create(input).testFails("credentials_failed", "STS")
	equal(t, "responses of STS", sts.responses.String(), before)
	acme.create(to.input(fullAccess(t, moto))).testSucceeds()
}
