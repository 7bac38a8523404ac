package endpoints

import (
	"context"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// UpdateExpressionsRequest is the input of UpdateExpressions.
type UpdateExpressionsRequest struct {
	apitypes.ByWebhook
	Filter, Transform, RequestTransform apitypes.Optional[string]
}

// UpdateExpressions is UpdateWebhook for only the filter and the transforms, which need fewer rights.
func (s *Service) UpdateExpressions(ctx context.Context, c *access.Principal, in UpdateExpressionsRequest) (*WebhookView, error) {
	update := UpdateWebhookRequest{ByWebhook: in.ByWebhook}
	update.Body.DeliveryPatch = DeliveryPatch{Filter: in.Filter, Transform: in.Transform, RequestTransform: in.RequestTransform}
	for name, expression := range map[string]apitypes.Optional[string]{"filter": in.Filter, "transform": in.Transform} {
		if expression.Null { // a person has emptied the field
			update.Body.Clear = append(update.Body.Clear, name)
		}
	}
	return s.updateWebhook(ctx, c, operation.UpdateExpressions, update)
}
