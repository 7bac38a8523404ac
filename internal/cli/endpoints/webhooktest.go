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
			hintSkipped(c, args[0], a.Skipped, false)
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

// tested returns the label for a test's result. The API reports a failed test as dead, like
// any delivery without another attempt, but users would read that as the endpoint's state.
func tested(status string) string {
	if status == "dead" {
		return "failed"
	}
	return status
}

// said returns the label for an attempt's response, or for its error if there was no response.
func said(status int) string {
	if status == 0 {
		return "error"
	}
	return "HTTP status"
}
