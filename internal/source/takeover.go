package source

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// OutboxRef names an outbox source's table by its configured address, without the login. The
// result is stored, so its derivation must never change.
func (c *Config) OutboxRef() storage.OutboxRef {
	o := c.Outbox
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q", o.Database, o.Address, o.Name, o.Table.Schema, o.Table.Name))
	return storage.OutboxRef{Source: c.Name, Address: hex.EncodeToString(digest[:8])}
}

// TakeOver lets this store read a source's outbox table, whoever else does.
func (t *Tracker) TakeOver(ctx context.Context, c *Config, a *surehook.AuditEntry) error {
	if c.Outbox == nil {
		return surehook.Errorf(surehook.InvalidRequest, "only an outbox source can take over, and this one has the type %s", c.Type)
	}
	return t.opt.Store.TakeOverOutbox(ctx, c.OutboxRef(), a)
}
