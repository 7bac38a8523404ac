package access

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
)

const minKeyText = 16

// EnsureAdminKey makes the first admin key when the store has no keys yet: the
// given one, or a new one, which is shown this once. Later calls change nothing.
func EnsureAdminKey(ctx context.Context, e *engine.Engine, given string) (shown string, created bool, err error) {
	store := engineparts.Of(e).Store
	keys, err := store.ListKeys(ctx, surehook.Page{Limit: 1})
	if err != nil || len(keys) > 0 {
		return "", false, err
	}
	token := given
	if given == "" {
		token = newKeyText()
		shown = token
	} else if err := checkKeyText(given); err != nil {
		return "", false, err
	}
	now := time.Now().UTC()
	if given == "" {
		if mine, err := first(ctx, store, now); err != nil || !mine {
			return "", false, err
		}
	}
	k := newKey(e.NewID("key"), "first admin key", token, slices.Clone(permissions), now)
	err = store.CreateKey(ctx, k, &surehook.AuditEntry{At: now, Actor: "system", Action: "key.create", Target: k.ID})
	switch {
	case surehook.CodeOf(err) == surehook.Conflict:
		return "", false, nil // another node, which was given the same, was first
	case err != nil:
		return "", false, err
	}
	return shown, true, nil
}

// IssueAdminKey adds a platform key with every permission directly to a store.
// The audit log records it with the actor "recover-admin-key".
func IssueAdminKey(ctx context.Context, store storage.Keys) (id, token string, err error) {
	now := time.Now().UTC()
	unique, err := ulid.New(ulid.Timestamp(now), rand.Reader)
	if err != nil {
		return "", "", err
	}
	id, token = "key_"+unique.String(), newKeyText()
	key := newKey(id, "recovery admin key", token, slices.Clone(permissions), now)
	if err := store.CreateKey(ctx, key, &surehook.AuditEntry{At: now, Actor: "recover-admin-key", Action: "key.create", Target: id}); err != nil {
		return "", "", err
	}
	return id, token, nil
}

// firstSetting is who makes the first admin key: of nodes that start at once,
// one.
const firstSetting = "first_admin_key"

// first claims the making of the first admin key, for a minute: whoever claimed
// it before may have died on the way.
func first(ctx context.Context, store storage.Settings, now time.Time) (bool, error) {
	mine := fmt.Sprintf("%d %s", now.Unix(), rand.Text())
	was, err := store.PutSetting(ctx, firstSetting, []byte(mine), false)
	if err != nil || string(was) == mine {
		return err == nil, err
	}
	var at int64
	if _, err := fmt.Sscan(string(was), &at); err == nil && now.Sub(time.Unix(at, 0)) < time.Minute {
		return false, nil
	}
	_, err = store.PutSetting(ctx, firstSetting, []byte(mine), true)
	return err == nil, err
}

func checkKeyText(token string) error {
	switch r := []rune(token); {
	case len(r) < minKeyText || len(token) > maxKeyText:
		return surehook.Errorf(surehook.InvalidRequest, "the admin key must be %d to %d characters long", minKeyText, maxKeyText)
	case strings.ContainsFunc(token, func(r rune) bool { return !unicode.IsPrint(r) }), strings.TrimSpace(token) != token:
		return surehook.Errorf(surehook.InvalidRequest, "the admin key must contain only printable characters, without leading or trailing spaces")
	}
	return nil
}
