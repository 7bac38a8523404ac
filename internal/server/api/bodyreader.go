package api

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service/access"
)

const (
	bigBody     = 64 << 10 // bodies from this size on count against a budget
	chunkedPace = 1 << 20  // bytes per uploadTimeout that count as progress without a declared length

	eventBodyBudget = 16 << 20
	batchBodyBudget = 64 << 20
	otherBodyBudget = 16 << 20
)

// bodyReader reads the request bodies of one route. Large bodies share a memory
// budget and wait until they fit.
type bodyReader struct {
	limit  int // of one body
	budget *uploadBudget
}

func newBodyReader(limit, budget int) bodyReader {
	return bodyReader{limit: limit, budget: newUploadBudget(int64(max(budget, 4*limit)))}
}

// ReadBody lets another API read a body of up to limit bytes, within the budget for events if
// such a body fits in a caller's share of it, and otherwise within the budget for batches.
func (h *Handler) ReadBody(w http.ResponseWriter, r *http.Request, c *access.Principal, limit int) (body []byte, done func(), err error) {
	shared := h.eventBodies.budget
	if int64(limit) > shared.size/4 {
		shared = h.batchBodies.budget
	}
	return bodyReader{limit: limit, budget: shared}.read(w, r, c, true)
}

// read returns the request's body when the caller may process it. done returns its memory to the budget.
func (b bodyReader) read(w http.ResponseWriter, r *http.Request, c *access.Principal, mayBeEmpty bool) (body []byte, done func(), err error) {
	body, release, err := b.receive(w, r, c, mayBeEmpty)
	if err != nil || len(body) < bigBody {
		return body, release, err
	}
	defer b.budget.gate.Pass() // last, because the caller decodes the body next
	if c.IsPlatform() {
		return body, release, nil
	}
	turn, err := b.budget.complete.Acquire(r.Context(), budget.Account(c.Account()), int64(len(body)), budget.NoTimeout)
	if err != nil {
		release()
		return nil, nil, err
	}
	return body, func() {
		turn.Release()
		release()
	}, nil
}

// receive reads the request's body, within the budget's shares for bodies that are still arriving.
func (b bodyReader) receive(w http.ResponseWriter, r *http.Request, c *access.Principal, mayBeEmpty bool) (body []byte, done func(), err error) {
	size, source := r.ContentLength, io.Reader(r.Body)
	if size > int64(b.limit) {
		return nil, nil, tooLarge(b.limit)
	}
	if size < 0 { // a chunked body needs no budget if it turns out to be small
		source = http.MaxBytesReader(w, r.Body, int64(b.limit))
		if body, err = io.ReadAll(io.LimitReader(source, bigBody)); len(body) == bigBody {
			size = int64(b.limit)
		}
	}
	done = func() {}
	if size >= bigBody {
		u := &upload{body: source, size: size, expected: size, abort: func() {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // a body without a connection cannot stall
		}}
		if r.ContentLength < 0 {
			u.expected = min(size, chunkedPace)
		}
		if err := b.budget.reserve(r.Context(), c, u); err != nil {
			w.Header().Set("Connection", "close") // or net/http would wait for the body before it responds
			return nil, nil, err
		}
		defer b.budget.received(u)
		b.budget.gate.Pass()
		source, done = u, func() { b.budget.release(u) }
	}
	if r.ContentLength >= 0 {
		body = make([]byte, size)
		_, err = io.ReadFull(source, body)
	} else if size > 0 && err == nil {
		body, err = io.ReadAll(io.MultiReader(bytes.NewReader(body), source))
	}
	if err == nil && len(body) == 0 && !mayBeEmpty {
		err = surehook.Invalid("body", "is required")
	}
	if err != nil {
		done()
		return nil, nil, readError(err, b.limit)
	}
	return body, done, nil
}

func readError(err error, limit int) error {
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return tooLarge(limit)
	}
	if _, ok := errors.AsType[*surehook.Error](err); ok {
		return err
	}
	return surehook.Errorf(httperror.CodeTimeout, "the request body was incomplete or arrived too slowly; send the request again")
}

func tooLarge(limit int) error {
	return surehook.Errorf(surehook.TooLarge, "the request body exceeds the limit of %d bytes", limit)
}
