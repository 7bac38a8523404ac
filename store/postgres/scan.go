package postgres

import (
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// intoTime reads milliseconds.
type intoTime struct{ to *time.Time }

func (i intoTime) ScanInt64(v pgtype.Int8) error {
	*i.to = at(v.Int64)
	return nil
}

// intoList reads a list of texts.
type intoList struct{ to *[]string }

func (i intoList) ScanText(v pgtype.Text) (err error) {
	*i.to, err = row.ParseList(v.String)
	return err
}

type intoSubjects struct{ to *surehook.Event }

func (i intoSubjects) ScanText(v pgtype.Text) error {
	row.DecodeSubjects(i.to, v.String)
	return nil
}

type intoMessage struct{ to *surehook.Event }

func (i intoMessage) ScanText(v pgtype.Text) error {
	row.DecodeMessage(i.to, v.String)
	return nil
}

type intoHeaders struct{ to *surehook.Event }

func (i intoHeaders) ScanText(v pgtype.Text) error {
	row.DecodeHeaders(i.to, v.String)
	return nil
}

type intoWebhookIDs struct{ to *surehook.Event }

func (i intoWebhookIDs) ScanText(v pgtype.Text) error {
	i.to.WebhookIDs = row.ParseWebhookIDs(v.String)
	return nil
}

// intoEncoded reads text in a field's own format.
type intoEncoded admin.Encoded

func (i intoEncoded) ScanText(v pgtype.Text) error { return i.Decode(v.String, !v.Valid) }

// scanNull is admin.ScanNull with the further destinations that this store's own queries use.
func scanNull(dest any) error {
	switch d := dest.(type) {
	case *[]int64:
		*d = nil
		return nil
	case pgtype.BytesScanner:
		return d.ScanBytes(nil)
	default:
		return admin.ScanNull(dest)
	}
}

// eventColumns are an event without its bytes, in the order of scanEvent.
const eventColumns = `e.key, e.tenant, e.id, e.type, e.identity, e.owner, e.sequence, e.occurred_at, e.created_at, e.trace, coalesce(e.about, ''), e.partner, e.alias, e.api_version,
	e.data IS NULL, e.subjects, e.message, e.deliver_at, e.canceled_at, e.headers, e.webhook_ids`

func eventTargets(e *surehook.Event) []any {
	return []any{&e.Key, &e.Tenant, &e.ID, &e.Type, &e.Identity, &e.Owner, &e.Sequence, intoTime{&e.OccurredAt},
		intoTime{&e.CreatedAt}, &e.Trace, &e.About, &e.Partner, &e.Alias, &e.APIVersion, &e.Erased, intoSubjects{e}, intoMessage{e},
		intoTime{&e.DeliverAt}, intoTime{&e.CanceledAt}, intoHeaders{e}, intoWebhookIDs{e}}
}

func scanEvent(r pgx.CollectableRow) (*surehook.Event, error) {
	e := &surehook.Event{}
	return e, r.Scan(eventTargets(e)...)
}

// scanEventData reads eventColumns and, after them, eventData.
func scanEventData(r pgx.CollectableRow) (*surehook.Event, error) {
	e := &surehook.Event{}
	return e, r.Scan(append(eventTargets(e), dataTargets(e)...)...)
}
