package endpoints

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/deliveries"
	"github.com/surehook/surehook/internal/cli/kit"
)

func hookTestCmd(c *kit.CLI) *cobra.Command {
	var event client.TestEvent
	var data string
	var headers []string
	cc := &cobra.Command{
		Use: "test ID", Short: "Send a test event now and show the response", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) (err error) {
			if data != "" {
				if event.Data, err = c.Input("data", data); err != nil {
					return err
				}
			}
			if event.Headers, err = kit.ParseHeaders(headers); err != nil {
				return err
			}
			a, err := api.SendTest(ctx, args[0], event)
			if err != nil {
				return err
			}
			if c.JSON {
				err = c.Out.Value(a)
			} else {
				err = c.Out.Fields("result", tested(a.Status), said(a.HTTPStatus), deliveries.Answer(a.HTTPStatus, a.Error).Text, messageLabel(a), kit.Printable(kit.Deref(a.Message)),
					"response", kit.Printable(kit.Deref(a.Response)), "duration", kit.Duration(time.Duration(a.DurationMS*1e6)))
			}
			hintSkipped(c, args[0], a.Skipped)
			if err == nil && a.Status != "succeeded" {
				return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
			}
			return err
		}),
	}
	cc.Flags().StringVar(&event.Type, "type", "", "event type to send (default webhook.test)")
	cc.Flags().StringVar(&data, "data", "", `event data: JSON, @FILE, or - for standard input (default: the type's example, or {"message":"hello"})`)
	cc.Flags().StringArrayVar(&headers, "header", nil, "event header, as 'Name: value'; may be repeated (default: the type's example headers)")
	return cc
}

func messageLabel(test client.TestResult) string {
	if test.Warning != "" {
		return "warning"
	}
	return "message"
}

// tested names the result of a test. The API calls one that failed dead, as every
// delivery without another attempt; to people that sounds like the endpoint's end.
func tested(status string) string {
	if status == "dead" {
		return "failed"
	}
	return status
}

// said names what an attempt brought: an answer, or the reason that there is none.
func said(status int) string {
	if status == 0 {
		return "error"
	}
	return "HTTP status"
}
