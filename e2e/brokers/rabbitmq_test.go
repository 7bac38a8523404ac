package brokers

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/surehook/surehook/internal/testkit"
)

const rabbitPassword = "s3cret@/#%"

// erlangFlags replace RabbitMQ's defaults, which bind a scheduler to each core. Those
// schedulers wait for each other, and can take minutes to start on a busy machine.
const erlangFlags = "+S 1:1 +SDcpu 1:1 +SDio 1 +sbwt none +sbwtdcpu none +sbwtdio none"

func TestRabbitMQ(t *testing.T) {
	t.Parallel()
	s := startRabbit(t)
	runTogether(t, map[string]func(*testing.T){
		"TLS": func(t *testing.T) { testRabbitTLS(t, s) },
		"a wrong password is shown but not quoted": func(t *testing.T) { testRabbitWrongPassword(t, s) },
		"a stream is refused":                      func(t *testing.T) { testRabbitStream(t, s) },
		"changes":                                  func(t *testing.T) { testRabbitChanges(t, s) },
		"a full list":                              func(t *testing.T) { testFullListStopsTheSource(t, s.newQueue(t, "full")) },
		"a transform's typo":                       func(t *testing.T) { testTransformTypo(t, s.declare(t, "typo", "quorum"), 1500) },
		"kept messages are rejected once the transform works": func(t *testing.T) { testRabbitRelease(t, s) },
		"a reused message_id with other content is refused":   func(t *testing.T) { testRabbitReusedID(t, s) },
	})
	testBroker(t, s, crashTest{messages: 3000, chunk: 300, ordered: true})
}

func testRabbitTLS(t *testing.T, s *rabbitServer) {
	q := s.newQueue(t, "secure").(*rabbitQueue)
	q.url = rabbitURL("amqps", s.tlsAddr, rabbitPassword)
	r := newNode(t, "", q, fmt.Sprintf(", tls: {ca_file: %q}", s.certificate)).subscribe()
	q.send(t, numbered(0, 1)...)
	r.await(t, 1)
}

func testRabbitWrongPassword(t *testing.T, s *rabbitServer) {
	q := s.newQueue(t, "denied").(*rabbitQueue)
	q.url = rabbitURL("amqp", s.addr, "wrong-s3cret")
	n := newNode(t, "", q, "")
	n.awaitFailure("disconnected", "credentials", "username or password")
	status := n.Call("GET", "/v1/sources", "").Raw
	if strings.Contains(status+n.Log.String(), "s3cret") {
		t.Errorf("status: %s", status)
	}
}

func testRabbitReusedID(t *testing.T, s *rabbitServer) {
	q := s.newQueue(t, "reused")
	n := newNode(t, "", q, "")
	first := message{id: "same", body: `{"type":"a","data":1}`}
	q.send(t, first, first, message{id: "same", body: `{"type":"a","data":2}`})
	n.await("duplicate", "1")
	n.await("refused", "1")
}

type rabbitServer struct {
	addr, tlsAddr string
	certificate   string
	program       string
	env           []string
	cmd           *exec.Cmd
	log           testkit.Buffer
}

func port(addr string) string {
	_, p, _ := net.SplitHostPort(addr)
	return p
}

func rabbitURL(scheme, addr, password string) string {
	return (&url.URL{Scheme: scheme, Host: addr, User: url.UserPassword("test", password), Path: "/shop"}).String()
}

func startRabbit(t *testing.T) *rabbitServer {
	// Debian's command on the PATH is a wrapper that switches users.
	s := &rabbitServer{program: testkit.Program(t, "/usr/lib/rabbitmq/bin/rabbitmq-server", "rabbitmq-server"), addr: testkit.FreeAddr(t), tlsAddr: testkit.FreeAddr(t)}
	dir := t.TempDir()
	s.certificate = filepath.Join(dir, "cert.pem")
	key := filepath.Join(dir, "key.pem")
	check(t, exec.CommandContext(t.Context(), testkit.Program(t, "openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2",
		"-subj", "/CN=rabbit", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", s.certificate).Run())
	config := fmt.Sprintf(`[{rabbit,[{tcp_listeners,[{"127.0.0.1",%s}]},{ssl_listeners,[{"127.0.0.1",%s}]},{ssl_options,[{certfile,%q},{keyfile,%q}]},
		{disk_free_limit,1000000},{default_vhost,<<"shop">>},{default_user,<<"test">>},{default_pass,<<%q>>}]}].`, port(s.addr), port(s.tlsAddr), s.certificate, key, rabbitPassword)
	check(t, os.WriteFile(filepath.Join(dir, "rabbitmq.config"), []byte(config), 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "plugins"), []byte("[]."), 0o600))

	epmdPort := port(testkit.FreeAddr(t))
	epmd := exec.CommandContext(t.Context(), testkit.Program(t, "epmd"), "-address", "127.0.0.1", "-port", epmdPort)
	check(t, epmd.Start())
	t.Cleanup(func() { _ = epmd.Wait() }) // the test's context kills it

	distPort := port(testkit.FreeAddr(t))
	s.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "LANG=C.UTF-8", "RABBITMQ_MNESIA_BASE=" + dir, "RABBITMQ_LOG_BASE=" + dir, "RABBITMQ_ALLOW_INPUT=1",
		"RABBITMQ_ENABLED_PLUGINS_FILE=" + filepath.Join(dir, "plugins"), "RABBITMQ_CONFIG_FILE=" + filepath.Join(dir, "rabbitmq.config"),
		"RABBITMQ_NODENAME=test@localhost", "ERL_EPMD_PORT=" + epmdPort, "ERL_EPMD_ADDRESS=127.0.0.1", "RABBITMQ_DIST_PORT=" + distPort,
		"RABBITMQ_SERVER_ERL_ARGS=" + erlangFlags,
		"ERL_AFLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1} inet_dist_listen_min " + distPort + " inet_dist_listen_max " + distPort}
	t.Cleanup(func() {
		_ = s.cmd.Process.Kill() // it may have exited
		_ = s.cmd.Wait()
	})
	s.start(t)
	return s
}

func (s *rabbitServer) start(t *testing.T) {
	s.cmd = exec.CommandContext(context.Background(), s.program, "-noinput")
	s.cmd.Env = s.env
	s.cmd.Stdout = &s.log
	s.cmd.Stderr = &s.log
	check(t, s.cmd.Start())
	const startTimeout = 10 * time.Minute // Erlang can take minutes to boot while other tests use every core
	if !testkit.Eventually(startTimeout, func() bool {
		<-time.After(100 * time.Millisecond)
		conn, err := amqp.Dial(rabbitURL("amqp", s.addr, rabbitPassword))
		if err != nil {
			return false
		}
		return conn.Close() == nil
	}) {
		t.Fatalf("RabbitMQ did not start:\n%s", s.log.String())
	}
}

func (s *rabbitServer) restart(t *testing.T) {
	check(t, s.cmd.Process.Signal(syscall.SIGTERM))
	check(t, s.cmd.Wait())
	s.start(t)
}

// use runs f on a new connection, which survives no restart.
func (s *rabbitServer) use(t *testing.T, f func(*amqp.Channel)) {
	conn, err := amqp.Dial(rabbitURL("amqp", s.addr, rabbitPassword))
	check(t, err)
	defer func() { _ = conn.Close() }()
	channel, err := conn.Channel()
	check(t, err)
	f(channel)
}

type rabbitQueue struct {
	server    *rabbitServer
	name, url string
	dead      []string
}

func (s *rabbitServer) newQueue(t *testing.T, name string) queue {
	return s.declare(t, name, "classic")
}

// declare creates a queue of a type: classic, quorum or stream.
func (s *rabbitServer) declare(t *testing.T, name, kind string) *rabbitQueue {
	arguments := amqp.Table{"x-queue-type": kind}
	if kind != "stream" {
		arguments["x-dead-letter-exchange"] = ""
		arguments["x-dead-letter-routing-key"] = name + "-dead"
	}
	s.use(t, func(c *amqp.Channel) {
		check(t, c.ExchangeDeclare(name, "fanout", true, false, false, false, nil))
		_, err := c.QueueDeclare(name+"-dead", true, false, false, false, nil)
		check(t, err)
		_, err = c.QueueDeclare(name, true, false, false, false, arguments)
		check(t, err)
		check(t, c.QueueBind(name, "", name, false, nil))
	})
	return &rabbitQueue{server: s, name: name, url: rabbitURL("amqp", s.addr, rabbitPassword)}
}

func (q *rabbitQueue) source() string { return "type: rabbitmq, url_env: AMQP_URL, queue: " + q.name }
func (q *rabbitQueue) env() []string  { return []string{"AMQP_URL=" + q.url} }

func (q *rabbitQueue) send(t *testing.T, messages ...message) {
	q.server.use(t, func(c *amqp.Channel) {
		check(t, c.Confirm(false))
		var confirmations []*amqp.DeferredConfirmation
		for _, m := range messages {
			headers := amqp.Table{}
			for name, value := range m.headers {
				headers[name] = value
			}
			confirmation, err := c.PublishWithDeferredConfirmWithContext(t.Context(), q.name, m.key, false, false,
				amqp.Publishing{MessageId: m.id, Headers: headers, Body: []byte(m.body), DeliveryMode: amqp.Persistent})
			check(t, err)
			confirmations = append(confirmations, confirmation)
		}
		for _, confirmation := range confirmations {
			if !confirmation.Wait() {
				t.Fatal("RabbitMQ refused a message")
			}
		}
	})
}

func (q *rabbitQueue) deadLetters(t *testing.T) []string {
	q.server.use(t, func(c *amqp.Channel) {
		for {
			d, ok, err := c.Get(q.name+"-dead", true)
			check(t, err)
			if !ok {
				return
			}
			q.dead = append(q.dead, string(d.Body))
		}
	})
	return q.dead
}
