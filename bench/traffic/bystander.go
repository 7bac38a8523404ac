package traffic

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// bystanderVariable is set in the environment of a bystander's process.
const bystanderVariable = "BENCH_BYSTANDER"

// bystander is the healthy tenant's publisher and receiver, in a process of their own. In the
// benchmark's process, they would wait in Go's run queue behind the TLS handshakes of the other
// tenants' receivers, and that wait would count as the server's latency.
//
// The two processes exchange JSON: a bystanderSetup for the receiver's origin, and then
// each bystanderLoad for the times of its events.
type bystander struct {
	process   *exec.Cmd
	requests  *json.Encoder
	responses *json.Decoder
}

type bystanderSetup struct {
	Nodes       []string // addresses
	AdminKey    string
	Certificate [][]byte // DER
	PrivateKey  []byte   // PKCS #8
	HTTP2       bool
}

type bystanderLoad struct {
	Rate     int
	Duration time.Duration
}

type eventTimes struct{ Published, Accepted, Arrived time.Duration }

// listenApart starts a bystander and returns its receiver's origin. From then on, it publishes
// the healthy tenant's steady events.
func (r *rig) listenApart(ctx context.Context) (origin string) {
	setup, err := r.bystanderSetup()
	if err == nil {
		r.bystander, err = startBystander(ctx)
	}
	if err == nil {
		err = r.bystander.call(setup, &origin)
	}
	if err != nil {
		r.fail(fmt.Errorf("start the healthy tenant: %w", err))
	}
	return origin
}

func (r *rig) bystanderSetup() (bystanderSetup, error) {
	pair := r.env.cert.pair
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	setup := bystanderSetup{AdminKey: r.adminKey, Certificate: pair.Certificate, PrivateKey: key, HTTP2: r.env.HTTP2}
	for _, n := range r.nodes {
		setup.Nodes = append(setup.Nodes, n.addr)
	}
	return setup, err
}

func startBystander(ctx context.Context) (*bystander, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program)
	cmd.Env = append(os.Environ(), bystanderVariable+"=1")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &bystander{process: cmd, requests: json.NewEncoder(in), responses: json.NewDecoder(out)}, nil
}

func (b *bystander) call(request, response any) error {
	if err := b.requests.Encode(request); err != nil {
		return err
	}
	return b.responses.Decode(response)
}

// steady is rig.steady for the bystander.
func (b *bystander) steady(l bystanderLoad) (*stream, error) {
	var times []eventTimes
	err := b.call(l, &times)
	s := &stream{load: load{rate: l.Rate, duration: l.Duration}}
	for _, t := range times {
		s.events = append(s.events, &event{stream: s, tenant: healthyTenant, published: t.Published, accepted: t.Accepted, arrived: t.Arrived})
		if t.Arrived == forever {
			s.pending++
		}
	}
	return s, err
}

func (b *bystander) kill() {
	_ = b.process.Process.Kill() // fails only if the process has exited
	_ = b.process.Wait()         // reports the kill
}

// ExitIfBystander does the work of a bystander and exits, if this process was started as one.
// A program or test that calls Run must call it first.
func ExitIfBystander() {
	if os.Getenv(bystanderVariable) == "" {
		return
	}
	err := serveBystander(json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout))
	if !errors.Is(err, io.EOF) {
		fmt.Fprintln(os.Stderr, "the healthy tenant:", err)
	}
	os.Exit(1) // the benchmark kills a bystander that is no longer needed
}

// serveBystander returns only with an error, which is io.EOF if the benchmark has exited.
func serveBystander(requests *json.Decoder, responses *json.Encoder) error {
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	var setup bystanderSetup
	if err := requests.Decode(&setup); err != nil {
		return err
	}
	r, err := setup.rig(fail)
	if err != nil {
		return err
	}
	var response any = r.listen(respondAfter(0))
	for ctx.Err() == nil {
		if err := responses.Encode(response); err != nil {
			return err
		}
		var l bystanderLoad
		if err := requests.Decode(&l); err != nil {
			return err
		}
		r.Params.Rate = l.Rate
		response = r.steady(ctx, healthyTenant, l.Duration).times()
	}
	return context.Cause(ctx)
}

// rig returns a rig that can publish to the nodes and start receivers.
func (s bystanderSetup) rig(fail context.CancelCauseFunc) (*rig, error) {
	key, err := x509.ParsePKCS8PrivateKey(s.PrivateKey)
	if err != nil {
		return nil, err
	}
	env := &environment{Options: Options{HTTP2: s.HTTP2}}
	env.cert.pair = tls.Certificate{Certificate: s.Certificate, PrivateKey: key}
	r := &rig{trial: &trial{env: env}, fail: fail, adminKey: s.AdminKey}
	for _, addr := range s.Nodes {
		r.nodes = append(r.nodes, &node{addr: addr})
	}
	return r, nil
}

func (s *stream) times() (times []eventTimes) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.events {
		times = append(times, eventTimes{Published: e.published, Accepted: e.accepted, Arrived: e.arrived})
	}
	return times
}
