package app

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/server/broker/kafka"
	"github.com/surehook/surehook/internal/server/broker/outbox"
	"github.com/surehook/surehook/internal/server/broker/rabbitmq"
	"github.com/surehook/surehook/internal/server/broker/sqs"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/server/inbound"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
)

// startBrokers consumes the sources that are brokers or outbox tables.
func (a *App) startBrokers(ctx context.Context, cfg config.Config, svc *service.Service, tracker *source.Tracker) {
	var intakes []*broker.Intake
	for i := range cfg.Sources {
		c := &cfg.Sources[i]
		if open := a.brokerOpener(cfg, c, svc, tracker); open != nil {
			intakes = append(intakes, broker.Start(ctx, broker.Options{Source: c, Open: open, Service: svc, Status: tracker.Statuses()[c.Name],
				Logger: a.log, MaxBytes: maxMessageBytes(cfg)}))
		}
	}
	a.workers.push("the broker sources", func(ctx context.Context) error {
		var stops errgroup.Group
		for _, in := range intakes {
			stops.Go(func() error { return in.Stop(ctx) })
		}
		return stops.Wait()
	})
}

// inboundWebhooks receives the sources that are webhooks.
func (a *App) inboundWebhooks(cfg config.Config, svc *service.Service, statuses map[string]*source.Status) (*inbound.Handler, error) {
	return inbound.New(inbound.Options{Sources: cfg.Sources, Statuses: statuses, Service: svc, Logger: a.log,
		PublicURL: cfg.PublicURL, MaxBytes: int(cfg.MaxEventBytes)})
}

func maxMessageBytes(cfg config.Config) int { return int(cfg.MaxEventBytes) + eventjson.Overhead }

// brokerOpener returns nil for a webhook source.
func (a *App) brokerOpener(cfg config.Config, c *source.Config, svc *service.Service, tracker *source.Tracker) broker.Open {
	switch c.Type {
	case source.TypeKafka:
		return kafka.Opener(c.Kafka, svc)
	case source.TypeRabbitMQ:
		return rabbitmq.Opener(c.RabbitMQ)
	case source.TypeSQS:
		return sqs.Opener(c.SQS)
	case source.TypeOutbox:
		return outbox.Opener(outbox.Options{Source: c, Service: svc, Lease: tracker.Lease(c.Name), Logger: a.log.With("source", c.Name), MaxBytes: maxMessageBytes(cfg)})
	}
	return nil
}
