package engine

import (
	"errors"
	"slices"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestEventsDoNotOvertakeOneThatMetALock(t *testing.T) {
	locked := storage.Locked(errors.New("the owner is locked"))
	a := surehook.Event{Tenant: "acme", Owner: "a"}
	for _, c := range []struct {
		name         string
		first, later surehook.Event
		firstErr     error
		want         error // of the later event; nil if it is still to be stored
	}{
		{"the same owner", a, a, locked, locked},
		{"an identity as the owner", a, surehook.Event{Tenant: "acme", Identity: "a"}, locked, locked},
		{"another owner with that identity", a, surehook.Event{Tenant: "acme", Owner: "b", Identity: "a"}, locked, nil},
		{"another tenant", a, surehook.Event{Tenant: "globex", Owner: "a"}, locked, nil},
		{"no owner", surehook.Event{Tenant: "acme"}, surehook.Event{Tenant: "acme"}, locked, nil},
		{"the first event was stored", a, a, nil, nil},
		{"the first event was refused", a, a, errors.New("invalid"), nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			last := &surehook.Event{Tenant: "acme", Owner: "last"}
			// Receipt 0 belongs to an invalid event, so the two kinds of index differ.
			receipts := []Receipt{{}, {Err: c.firstErr}, {}, {}}
			good, where := dropOvertakers([]*surehook.Event{&c.first, &c.later, last}, []int{1, 2, 3}, 1, receipts)
			wantGood, wantWhere := []*surehook.Event{&c.first, &c.later, last}, []int{1, 2, 3}
			if c.want != nil {
				wantGood, wantWhere = []*surehook.Event{&c.first, last}, []int{1, 3}
			}
			if !slices.Equal(good, wantGood) {
				t.Errorf("the remaining events are %v, want %v", good, wantGood)
			}
			if !slices.Equal(where, wantWhere) {
				t.Errorf("the remaining events have the receipts %v, want %v", where, wantWhere)
			}
			for i, want := range []error{nil, c.firstErr, c.want, nil} {
				if got := receipts[i].Err; !errors.Is(got, want) {
					t.Errorf("receipt %d has the error %v, want %v", i, got, want)
				}
			}
		})
	}
}

// The caller continues at the same index, so the finished events must keep their places.
func TestFinishedEventsOfALockedOwnerStay(t *testing.T) {
	locked := storage.Locked(errors.New("the owner is locked"))
	events := []*surehook.Event{{Owner: "a"}, {Owner: "a"}, {Owner: "a"}, {Owner: "b"}, {Owner: "a"}}
	receipts := []Receipt{{Err: locked}, {Err: locked}, {}, {}, {}}
	if _, where := dropOvertakers(events, []int{0, 1, 2, 3, 4}, 2, receipts); !slices.Equal(where, []int{0, 1, 3}) {
		t.Errorf("the events %v remain, want the finished 0 and 1, and the other owner's 3", where)
	}
}
