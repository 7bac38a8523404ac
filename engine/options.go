package engine

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
)

// Options configures an engine. Store and MasterKeys are required. The zero value of every
// other field selects its default, which the field's comment gives.
type Options struct {
	Store      surehook.Store // from sqlite.Open or postgres.Open; New refuses a wrapper
	MasterKeys [][]byte       // 32 bytes each; the first encrypts, and all decrypt
	KeyLost    bool           // start although no key decrypts the store's secrets

	Version   string   // the version in the User-Agent; "dev"
	UserAgent string   // replaces the profile's User-Agent, which is usually "Surehook/<Version>"
	OwnHosts  []string // the hosts of this server's API and console, which endpoints may not use

	AllowNetworks      []netip.Prefix // development only: private networks that may be reached
	AllowHTTP          bool           // endpoints at public addresses may use http; the address guard still applies
	EgressProxy        *url.URL       // HTTP CONNECT or SOCKS5; the environment's proxies are ignored
	RootCAs            *x509.CertPool
	ClientCertificates []tls.Certificate
	Resolver           egress.Resolver // looks up endpoints' host names; the system's resolver
	// Dial replaces the network dialer for addresses that the address guard has accepted. Use it to
	// connect to receivers in memory.
	Dial     func(ctx context.Context, to netip.AddrPort) (net.Conn, error)
	DNSCache time.Duration // how long DNS responses are cached; 5 s, negative: no cache

	// EgressProxyCertificate returns the client certificate for each new connection to an https
	// EgressProxy, like tls.Config.GetClientCertificate. Receivers never get that certificate.
	EgressProxyCertificate func(*tls.CertificateRequestInfo) (*tls.Certificate, error)

	// AWS lets destinations use IAM roles or the server's own identity; see package
	// awsprovider. Without it, every destination needs keys.
	AWS surehook.AWSProvider
	// TenantDestinations lists the types of destinations that endpoints of tenants and
	// partners may be given. Nil allows all types, and an empty list allows none.
	TenantDestinations []surehook.DestinationType

	// DefaultConcurrency, 1 to 256, caps the requests in flight to each endpoint that
	// has no Limits.Concurrency. Zero adapts the limit to each receiver.
	DefaultConcurrency int
	// DefaultProfile is the profile of new endpoints that name none. If it is empty, they get the custom
	// profile that is the default, or else "standard".
	// Destinations get "standard" if it does not allow them.
	DefaultProfile string
	// DefaultQuota sets the limits that a tenant's own Quota leaves nil.
	DefaultQuota surehook.Quota

	APIOnly       bool // only accept events; other nodes on the same store deliver them
	MaxInFlight   int  // requests over all endpoints; 4096, or less if the open file limit requires it
	MaxMemory     int  // bytes of events queued for delivery; 16 MiB. Requests in flight may hold four times as much
	MaxEventBytes int  // the size limit of one event's data; 1 MiB
	MaxSubjects   int  // the number of subjects that one event may have; 16
	MaxWebhooks   int  // endpoints per scope; 20, negative: unlimited
	MaxSentinels  int  // per scope, without those that have ended; 100,000, negative: unlimited
	// KeepSentinels is like Retain, for a sentinel after it or its session has ended and no
	// delivery is pending. A new store starts with 7 days.
	KeepSentinels time.Duration
	SentinelQueue int // pending deliveries per sentinel's webhook, beyond which the oldest become dead letters; 0: unlimited
	// The limits of each pull inbox: 100,000 events and 256 MiB of their data; negative:
	// unlimited. Beyond them, the oldest events become dead letters.
	InboxEvents  int
	InboxBytes   int64
	SessionIdle  time.Duration // how long a session lasts without a pull; 1 h
	APIVersion   string        // the api_version in the pylota envelopes of new events; "2026-10-01"
	TextFields   []string      // fields of events' data whose texts are truncated, e.g. "extracted_text" or "message.text"
	MaxTextBytes int           // the limit of those texts, unless the tenant has TextBytes; 16 KiB; at most 64 KiB
	CarryTrace   bool          // send events' Trace and TraceState to receivers; set it on the nodes that accept events too
	ReplayWindow time.Duration // how long after it occurred or was accepted an event may be replayed, if it is kept so long; 30 days, negative: as long as it is kept

	// Retain is how long events are kept, with all that belongs to them, unless their tenant has
	// EventsDays; negative: forever. The store remembers the period, and zero continues with it.
	// A new store starts with 30 days. If engines share a store, the longest period that any of
	// them sets applies. The largest SessionIdle, SentinelQueue and inbox limits apply likewise.
	Retain time.Duration
	// AuditRetain is like Retain, for audit entries. A new store keeps them forever.
	AuditRetain time.Duration

	// RecordDelay is how long successful first attempts may wait to share a commit when they
	// are frequent. A crash repeats those deliveries. Zero
	// means 100 ms, and a negative value records them at once. Keep it below 2 s, after
	// which an unrecorded attempt pauses deliveries.
	RecordDelay time.Duration

	// Handoff receives the events that this process fans out: those that it accepted, and those
	// that it took from the outbox, each of which goes to one node. It is called after an event's
	// deliveries are queued, even if there are none, but not for tests, duplicates or replays.
	//
	// It cannot delay or lose a delivery. Calls run one at a time, in the order of the fan-out,
	// with a context that ends after 10 s or at shutdown. An event is passed at most once: it is
	// dropped if 1,024 events or 8 MiB are waiting, lost in a crash, and not retried after an
	// error or a panic. Drops and failures are logged as notifier_handoff_failed, with the IDs
	// of the event and its tenant, and counted by HandoffsLost. The event's data must not be changed.
	Handoff func(ctx context.Context, ev surehook.Event) error

	Logger  *slog.Logger
	Observe func(Try)                // called after each attempt, from many goroutines
	Arrived func(Arrival)            // called with each delivery's first success after it is recorded, one call at a time; it must not block
	Died    func(map[string]int)     // called likewise with the number of new dead letters, by their events' types; with the pylota profile, it overlaps Ended
	Ended   func(surehook.Code, int) // called with the number of deliveries that became dead letters without an attempt, and why
	Notify  func(Notice)             // called in a new goroutine when an endpoint has been disabled
	Now     func() time.Time         // the wall clock; time.Now
	Random  func() float64           // the source of jitter
	Entropy io.Reader                // the source of IDs and secrets; crypto/rand

	monotonic func() time.Time // time.Now; tests replace it to let time pass
}

// Try is one attempt, as passed to Options.Observe. Its fields are:
//
//	Endpoint *surehook.Endpoint // the endpoint that the attempt was for
//	Event    *surehook.Event    // the event that was sent
//	Attempt  *surehook.Attempt  // the result, which may not be recorded yet
//	Decision surehook.Decision  // DecisionComplete, DecisionRetry, DecisionFail, or DecisionRecordOnly for a test
//	Wait     time.Duration      // the delay before the next attempt, if Decision is DecisionRetry
//	Host     string             // the host of the endpoint's URL
//	First    bool               // whether this is the delivery's first attempt
//	Due      time.Time          // when the attempt became due; zero for a test
//	Blocked  bool               // whether a hold, a pause, the circuit breaker or the receiver delayed the endpoint since Due
type Try = dispatch.Try

// Arrival is a delivery's first success, as passed to Options.Arrived after it was
// recorded. Its fields are:
//
//	Attempt    *surehook.Attempt // the successful attempt
//	OccurredAt time.Time         // when the event occurred
//	DeliverAt  time.Time         // zero unless the event was scheduled
//
// Its method Latency returns the time from OccurredAt to the receiver's response.
type Arrival = dispatch.Arrival

func setDefaults(o *Options) {
	if o.Version == "" {
		o.Version = "dev"
	}
	o.MaxInFlight = cmp.Or(o.MaxInFlight, 4096)
	o.MaxMemory = cmp.Or(o.MaxMemory, 16<<20)
	o.MaxEventBytes = cmp.Or(o.MaxEventBytes, accept.Usual.Bytes)
	o.MaxSubjects = cmp.Or(o.MaxSubjects, accept.Usual.Subjects)
	o.MaxWebhooks = cmp.Or(o.MaxWebhooks, 20)
	o.InboxEvents = cmp.Or(o.InboxEvents, 100_000)
	o.InboxBytes = cmp.Or(o.InboxBytes, 256<<20)
	o.SessionIdle = cmp.Or(o.SessionIdle, time.Hour)
	o.MaxSentinels = cmp.Or(o.MaxSentinels, 100_000)
	o.ReplayWindow = cmp.Or(o.ReplayWindow, 30*24*time.Hour)
	o.APIVersion = cmp.Or(o.APIVersion, request.PylotaVersion)
	o.MaxTextBytes = cmp.Or(o.MaxTextBytes, accept.DefaultText)
	o.DNSCache = cmp.Or(o.DNSCache, egress.DefaultDNSCache)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Ended == nil {
		o.Ended = func(surehook.Code, int) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.monotonic == nil {
		o.monotonic = time.Now
	}
	if o.Random == nil {
		o.Random = rand.Float64
	}
	if o.Entropy == nil {
		o.Entropy = cryptorand.Reader
	}
}

func (o *Options) check() error {
	if o.DefaultConcurrency < 0 || o.DefaultConcurrency > 256 {
		return errors.New("DefaultConcurrency must be 1 to 256, or 0 for adaptive concurrency")
	}
	if err := accept.APIVersion(o.APIVersion); err != nil {
		return fmt.Errorf("APIVersion %w", err)
	}
	return o.DefaultQuota.Validate()
}
