package endpoints

import (
	"context"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// explainRotation tells the user what a rotation leaves to do.
func explainRotation(ctx context.Context, c *kit.CLI, api *client.Client, id string, r client.Rotated) {
	if r.PreviousSecretUntil == nil {
		c.Hint("There is no overlap: the old secret stops signing now, so give the receiver the new one.")
	}
	if !r.SecondaryUsesOldSecret {
		return
	}
	w, err := api.Webhook(ctx, id)
	if err != nil || w.SecondarySignature == nil {
		return // the server's warning names the setting
	}
	c.Hint("To replace the secondary signature's secret, pass the new one to: surehook endpoints update %s --secondary-signature %s --secondary-secret-file -",
		w.ID, w.SecondarySignature.Format)
}
