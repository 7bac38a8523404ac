package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
)

func (c *cmd) hookTestCmd() *cobra.Command {
	return &cobra.Command{
		Use: "test ID", Short: "Send one webhook.test now, and show the answer", Args: exactly("ID"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			a, err := api.TestWebhook(ctx, args[0])
			if err != nil {
				return err
			}
			if c.json {
				err = c.out.value(a)
			} else {
				err = c.out.fields("result", tested(a.Status), said(a.HTTPStatus), answer(a.HTTPStatus, a.Error).text, "message", printable(deref(a.Message)),
					"response", printable(deref(a.Response)), "duration", ms(time.Duration(a.DurationMS*1e6)))
			}
			if err == nil && a.Status != "succeeded" {
				return &exitError{code: exitFailed, err: errSilent}
			}
			return err
		}),
	}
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
	return "answer"
}
