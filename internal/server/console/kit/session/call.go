package session

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
)

// admitForm applies the permission and the rate limits before a form is read.
func (v *Visit) admitForm(op *operation.Spec) error {
	if op == nil {
		return nil
	}
	return v.run(func(caller *access.Principal) error { return v.Service.Admission.Admit(caller, op) })
}

// Call runs a use case for the visit's session. Its error is a *problem.
func Call[I, O any](v *Visit, useCase func(context.Context, *access.Principal, I) (*O, error), in I) (O, error) {
	var out *O
	err := v.run(func(caller *access.Principal) (err error) {
		out, err = useCase(v.R.Context(), caller, in)
		return err
	})
	if err != nil {
		out = nil
	}
	return format.ValueOrZero(out), err
}

// CallNoResult is call for a use case that returns only an error.
func CallNoResult[I any](v *Visit, useCase func(context.Context, *access.Principal, I) error, in I) error {
	return v.run(func(caller *access.Principal) error { return useCase(v.R.Context(), caller, in) })
}

// run gives one call its own request ID. The copies of a principal share one count
// against the rate limits, so a page counts once.
func (v *Visit) run(do func(*access.Principal) error) (err error) {
	caller := *v.caller
	caller.RequestID = v.Service.Auth.NewRequestID()
	defer func() {
		if cause := recover(); cause != nil {
			err = v.toProblem(caller.RequestID, fmt.Errorf("panic: %v\n%s", cause, debug.Stack()))
		}
	}()
	if err := do(&caller); err != nil {
		return v.toProblem(caller.RequestID, err)
	}
	v.Repeated = v.Repeated || caller.Replayed
	return nil
}

// toProblem words an error of the service for a page.
func (v *Visit) toProblem(requestID string, err error) *forms.Problem {
	reported := v.reporter.Report(requestID, err)
	if after := reported.GetHeaders().Get("Retry-After"); after != "" {
		v.W.Header().Set("Retry-After", after)
	}
	p := forms.Problem(*reported)
	p.Errors = slices.Clone(p.Errors) // the service may share them between calls
	p.Reword()
	if v.Portal() {
		p.Detail = forms.OperatorHints.Replace(p.Detail)
		for i, f := range p.Errors {
			p.Errors[i].Message = forms.OperatorHints.Replace(f.Message)
		}
	}
	return &p
}
