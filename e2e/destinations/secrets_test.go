package destinations

import (
	"encoding/base64"
	"encoding/hex"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/motoserver"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

var temporaryCredential = regexp.MustCompile(`<(?:AccessKeyId|SecretAccessKey|SessionToken)>([^<]+)<`)

func testSecrets(t *testing.T, moto *motoserver.Server, dsn string) {
	sts := newSTSProxy(t, moto)
	server := moto.NewUser(t, motoserver.Allow("*"))
	n := startNode(t, dsn, append(server.Env(sts.addr), allowSTSProxy, "SUREHOOK_LOG_LEVEL=debug")...)
	a := admin(t, n)
	user := moto.NewUser(t, motoserver.Allow("*"))
	wrong := motoserver.Keys{ID: user.ID, Secret: "planted-wrong-secret"}
	unknown := motoserver.Keys{ID: "AKIAPLANTEDUNKNOWN00", Secret: "planted-unknown-secret"}
	deniedRole := moto.NewRole(t, a.trustPolicy(), motoserver.Allow("sqs:ListQueues"))
	credentials := []object{keys(user), keys(wrong), keys(unknown), role(a.newRole(moto)), role(deniedRole), nil}

	var endpoints []*endpoint
	for _, to := range newTargets(t, moto) {
		for _, c := range credentials {
			endpoints = append(endpoints, a.create(to.input(c)))
		}
		a.refused(http.MethodPost, "/v1/webhooks", a.scoped(to.input(keys(user).with(role(deniedRole)))), "one kind of credentials")
		a.refused(http.MethodPost, "/v1/webhooks", a.scoped(to.input(keys(user).with(object{"type": "sns"}))), "destination.type")
	}
	replacement := moto.NewUser(t, motoserver.Allow("*"))
	changed := a.create(queueTarget(moto.NewQueue(t)).input(keys(user)))
	a.call(http.MethodPatch, changed.path, object{"destination": keys(replacement).with(object{"type": "sqs", "region": motoserver.Region})})
	id := a.publish(nil)
	for _, ep := range append(endpoints, changed) {
		attempt := ep.awaitAttempts(1)[0]
		a.get("/v1/events/" + id + "/attempts/" + attempt.Get("id").Str)
		a.get(ep.path)
		a.get(ep.path + "/history")
		a.get("/v1/deliveries?webhook_id=" + ep.id)
	}
	for _, path := range []string{"/v1/webhooks", "/v1/audit-log", "/v1/dead-letters", "/v1/system", "/v1/destination-setup"} {
		a.get(path)
	}
	n.Kill() // leaves SQLite's write-ahead log

	var secrets []string
	for _, match := range temporaryCredential.FindAllStringSubmatch(sts.responses.String(), -1) {
		secrets = append(secrets, match[1])
	}
	if len(secrets) == 0 {
		t.Fatal("STS issued no credentials")
	}
	for _, k := range []motoserver.Keys{server, user, wrong, unknown, replacement} {
		secrets = append(secrets, k.ID, k.Secret)
	}
	for place, text := range map[string]string{"responses": a.responses.String(), "log": n.Log.String(), "store": storedBytes(t, n, dsn)} {
		if !strings.Contains(text, changed.id) {
			t.Errorf("the %s should mention an endpoint", place)
		}
		for _, secret := range secrets {
			if strings.Contains(text, secret) || strings.Contains(text, hex.EncodeToString([]byte(secret))) {
				t.Errorf("found %s in the %s", secret, place)
			}
		}
	}
}

// storedBytes returns the files of a stopped node, and a dump of its PostgreSQL database.
func storedBytes(t *testing.T, n *nodetest.Node, dsn string) string {
	var stored []byte
	check(t, filepath.WalkDir(n.Data, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !entry.Type().IsRegular() {
			return nil
		}
		content, err := os.ReadFile(path)
		stored = append(stored, content...)
		return err
	}))
	if dsn == "" {
		return string(stored)
	}
	programs, err := pgserver.Find()
	check(t, err)
	dump, err := exec.CommandContext(t.Context(), filepath.Join(programs, "pg_dump"), dsn).Output()
	check(t, err)
	return string(stored) + string(dump)
}

// expectDestinationsSurvive stops a node that has destinations, calls change, and starts it again.
func expectDestinationsSurvive(t *testing.T, moto *motoserver.Server, dsn string, change func(*nodetest.Node)) {
	n := startNode(t, dsn, identity(t, moto)...)
	platform := admin(t, n)
	acme := platform.tenant("acme")
	targets := newTargets(t, moto)
	trust := acme.trustPolicy()
	endpoints := []*endpoint{
		acme.create(targets["sqs"].input(fullAccess(t, moto))),
		acme.create(targets["s3"].input(role(acme.newRole(moto)))),
		acme.create(targets["eventbridge"].input(fullAccess(t, moto).with(object{"source": "shop"}))),
	}
	for _, ep := range endpoints {
		acme.call(http.MethodPatch, ep.path, object{"paused": true})
	}
	pending := platform.publish(object{"tenant_id": "acme"})
	before := acme.get("/v1/webhooks").Get("items.#.destination").Raw

	n.Stop()
	change(n)
	n.Start()

	equal(t, "destinations", acme.get("/v1/webhooks").Get("items.#.destination").Raw, before)
	equal(t, "trust policy", acme.trustPolicy(), trust)
	for _, ep := range endpoints {
		acme.call(http.MethodPatch, ep.path, object{"paused": false})
		ep.awaitDelivered(1)
	}
	for _, to := range targets {
		expectEvent(t, to, pending)
	}
}

func testMigrateStore(t *testing.T, moto *motoserver.Server) {
	expectDestinationsSurvive(t, moto, "", func(n *nodetest.Node) {
		n.Env = append(n.Env, "SUREHOOK_DATABASE="+pgserver.Database(t))
		n.Run("migrate-store", "--from", "sqlite:"+n.Data)
	})
}

func testMasterKeyRotation(t *testing.T, moto *motoserver.Server, dsn string) {
	expectDestinationsSurvive(t, moto, dsn, func(n *nodetest.Node) {
		newKey := "SUREHOOK_MASTER_KEY=" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32)))
		n.Env = append(n.Env, newKey+"\n"+nodetest.MasterKey)
		n.Run("secrets", "rotate-master", "--data", n.Data)
		n.Env = append(n.Env, newKey)
	})
}
