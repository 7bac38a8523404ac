package status

import (
	"context"
	"fmt"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

const maxEmailFailures = 50

// EmailFailuresRequest is the input of ListEmailFailures.
type EmailFailuresRequest struct {
	TenantID string `query:"tenant_id" maxLength:"256"` // empty: all tenants and the operator
}

// EmailFailure is a message whose last attempt failed.
type EmailFailure struct {
	TenantID  string // empty for the operator
	Recipient string
	Error     string
	Rejected  bool // it will not be tried again
	Attempts  int
	CreatedAt apitypes.Timestamp
}

// EmailFailures is the result of ListEmailFailures.
type EmailFailures struct {
	Enabled bool // whether this node sends email
	Items   []EmailFailure
}

// ListEmailFailures lists the 50 newest messages that could not be sent.
func (s *Service) ListEmailFailures(ctx context.Context, c *access.Principal, in EmailFailuresRequest) (*EmailFailures, error) {
	if err := s.gate.Begin(c, operation.ListEmailFailures, &in); err != nil {
		return nil, err
	}
	tenant, err := c.Scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	out := &EmailFailures{Enabled: s.opt.Email}
	messages, err := s.store.MailFailures(ctx, tenant, maxEmailFailures)
	if err != nil {
		return nil, fmt.Errorf("listing failed email: %w", err)
	}
	for _, m := range messages {
		out.Items = append(out.Items, EmailFailure{
			TenantID: m.Tenant, Recipient: m.Recipient, Error: m.Error, Rejected: m.Rejected, Attempts: m.Attempts, CreatedAt: apitypes.Timestamp(m.CreatedAt),
		})
	}
	return out, nil
}
