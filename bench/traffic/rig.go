package traffic

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/client"
)

// trial is one scenario on one store.
type trial struct {
	Result
	env      *environment
	binary   string
	logName  string   // the start of the names of the nodes' logs
	settings []string // for every node; they override the rig's own
}

// rig is a running deployment with its receivers. Its methods report errors
// through fail, which cancels the scenario's context.
type rig struct {
	*trial
	fail        context.CancelCauseFunc
	dir         string
	adminKey    string
	masterKey   [32]byte
	nodeCount   int // 0 is the number that the trial's store implies
	nodes       []*node
	outbox      []*pgx.Conn  // if there are any, publishers use them instead of REST
	table       *appDatabase // whose outbox table the nodes drain; may be nil
	bystander   *bystander   // see listenApart; may be nil
	receivers   []*http.Server
	ledger      ledger
	connections connectionTracker
}

// deploy starts the binary on an empty store, calls measure and removes everything.
func (t *trial) deploy(ctx context.Context, measure func(context.Context, *rig)) (err error) {
	dir, err := os.MkdirTemp(t.env.dir, "run-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if onPostgres(t.Store) {
		if err := t.env.execSQL(ctx, "CREATE DATABASE traffic"); err != nil {
			return err
		}
		defer func() {
			err = errors.Join(err, t.env.execSQL(context.WithoutCancel(ctx), "DROP DATABASE traffic WITH (FORCE)"))
		}()
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	r := &rig{trial: t, fail: fail, dir: dir, adminKey: rand.Text()}
	_, _ = rand.Read(r.masterKey[:]) // never fails
	defer r.close()
	if err := r.startNodes(ctx); err != nil {
		return err
	}
	// A new store's disk reserve is still in the page cache. If the kernel wrote it during
	// the measurement, commits would wait for it.
	if err := flushDisk(dir); err != nil {
		return err
	}
	measure(ctx, r)
	return context.Cause(ctx)
}

func (e *environment) execSQL(ctx context.Context, statement string) error {
	conn, err := pgx.Connect(ctx, e.postgres.DSN("postgres"))
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, statement)
	return errors.Join(err, conn.Close(ctx))
}

func (r *rig) startNodes(ctx context.Context) error {
	for i := range cmp.Or(r.nodeCount, clusterNodes[r.Store], 1) {
		settings := []string{
			"SUREHOOK_ALLOW_NETWORKS=127.0.0.0/8",
			"SUREHOOK_CA_FILE=" + r.env.cert.file,
			"SUREHOOK_ADMIN_KEY=" + r.adminKey,
			"SUREHOOK_MASTER_KEY=" + base64.StdEncoding.EncodeToString(r.masterKey[:]),
			"SUREHOOK_DATA=" + r.dataDir(i),
		}
		if onPostgres(r.Store) {
			settings = append(settings, "SUREHOOK_DATABASE="+r.env.postgres.DSN("traffic"))
		}
		log, err := os.Create(filepath.Join(cmp.Or(r.env.Logs, r.dir), fmt.Sprintf("%s-%d.log", r.logName, i+1)))
		if err != nil {
			return err
		}
		n, err := startNode(ctx, r.binary, log, append(settings, r.settings...))
		log.Close()
		if err != nil {
			return err
		}
		r.nodes = append(r.nodes, n)
	}
	return nil
}

func (r *rig) dataDir(node int) string { return filepath.Join(r.dir, strconv.Itoa(node)) }

// stopNodes shuts the nodes down in order, so that they leave no lease behind.
func (r *rig) stopNodes() {
	for _, n := range r.nodes {
		_ = n.process.Signal(os.Interrupt) // fails only if the process has exited
		<-n.exited
	}
	r.nodes = nil
}

func (r *rig) close() {
	for _, n := range r.nodes {
		n.kill()
	}
	if r.bystander != nil {
		r.bystander.kill()
	}
	for _, s := range r.receivers {
		s.Close()
	}
	for _, conn := range r.outbox {
		_ = conn.Close(context.Background()) // every statement has returned
	}
}

// subscribe gives a tenant an endpoint with default settings at origin/tenant.
func (r *rig) subscribe(ctx context.Context, tenant, origin string) {
	r.createEndpoint(ctx, client.WebhookInput{TenantID: tenant, URL: origin + "/" + tenant})
}

// subscribeAll subscribes the i-th tenant at the i-th origin. Concurrent requests share commits.
func (r *rig) subscribeAll(ctx context.Context, tenant func(i int) string, origins []string) {
	const creators = 8
	var creating sync.WaitGroup
	for first := range creators {
		creating.Go(func() {
			for i := first; i < len(origins); i += creators {
				r.subscribe(ctx, tenant(i), origins[i])
			}
		})
	}
	creating.Wait()
}

func (r *rig) createEndpoint(ctx context.Context, in client.WebhookInput) {
	c, err := client.New("http://"+r.nodes[0].addr, r.adminKey)
	if err == nil {
		_, err = c.CreateWebhook(ctx, in)
	}
	if err != nil {
		r.fail(fmt.Errorf("create endpoint: %w", err))
	}
}

// cpuMicros returns the CPU time of all nodes. It does not include PostgreSQL.
func (r *rig) cpuMicros() (sum float64) {
	for _, n := range r.nodes {
		sum += n.cpuMicros()
	}
	return sum
}

// peakMegabytes returns the highest peak resident memory of any node.
func (r *rig) peakMegabytes() (peak float64) {
	for _, n := range r.nodes {
		peak = max(peak, n.peakMegabytes())
	}
	return peak
}
