package app

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/server/broker/kafka"
	"github.com/surehook/surehook/internal/server/broker/outbox"
	"github.com/surehook/surehook/internal/server/broker/rabbitmq"
	"github.com/surehook/surehook/internal/server/broker/sqs"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/server/inbound"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// startBrokers consumes the sources that are brokers or outbox tables.
func (a *App) startBrokers(ctx context.Context, cfg config.Config, opt Options, intake *sources.Intake, tracker *source.Tracker) stopFunc {
	var intakes []*broker.Intake
	outboxes := outbox.Options{Intake: intake, Tables: outbox.NewTables(cfg.Sources), MaxBytes: maxMessageBytes(cfg), IdleInterval: cfg.OutboxIdleInterval,
		Reconnect: cmp.Or(opt.OutboxReconnect, outbox.ReconnectInterval), StorePlace: storePlace(cfg, intake)}
	for i := range cfg.Sources {
		c := &cfg.Sources[i]
		if open := a.brokerOpener(c, intake, tracker, outboxes); open != nil {
			intakes = append(intakes, broker.Start(ctx, broker.Options{Source: c, Open: open, Intake: intake, Status: tracker.Statuses()[c.Name],
				Logger: a.log, MaxBytes: maxMessageBytes(cfg)}))
		}
	}
	return func(ctx context.Context) error {
		var stops errgroup.Group
		for _, in := range intakes {
			stops.Go(func() error { return in.Stop(ctx) })
		}
		return stops.Wait()
	}
}

// inboundWebhooks receives the sources that are webhooks.
func (a *App) inboundWebhooks(cfg config.Config, intake *sources.Intake, statuses map[string]*source.Status) (*inbound.Handler, error) {
	return inbound.New(inbound.Options{Sources: cfg.Sources, Statuses: statuses, Intake: intake, Logger: a.log,
		PublicURL: cfg.PublicURL, MaxBytes: int(cfg.MaxEventBytes)})
}

func maxMessageBytes(cfg config.Config) int { return int(cfg.MaxEventBytes) + eventjson.Overhead }

// brokerOpener returns nil for a webhook source. outboxes has the options that all outbox sources share.
func (a *App) brokerOpener(c *source.Config, intake *sources.Intake, tracker *source.Tracker, outboxes outbox.Options) broker.Open {
	switch c.Type {
	case source.TypeKafka:
		return kafka.Opener(c.Kafka, intake)
	case source.TypeRabbitMQ:
		return rabbitmq.Opener(c.RabbitMQ)
	case source.TypeSQS:
		return sqs.Opener(c.SQS)
	case source.TypeOutbox:
		outboxes.Source = c
		outboxes.Lease = tracker.Lease(c.Name)
		outboxes.Logger = a.log.With("source", c.Name)
		return outbox.Opener(outboxes)
	}
	return nil
}

// storePlace returns a function whose result differs between a store and any copy of it.
func storePlace(cfg config.Config, intake *sources.Intake) func() string {
	// If either is unknown, a copy has only the other to differ by.
	host, _ := os.Hostname()
	directory, _ := filepath.Abs(cfg.Data)
	return func() string {
		if incarnation, shared := intake.StoreIncarnation(); shared {
			return strconv.FormatInt(incarnation, 10)
		}
		return host + " " + directory
	}
}
