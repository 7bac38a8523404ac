package sqlite

import (
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestInboxNumbersLargeEventsInBoundedSteps(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	ep := &surehook.Endpoint{ID: "whk_pull", Version: 1, EventTypes: []string{"*"}, Enabled: true, Inbox: storage.OwnInbox}
	if err := s.CreateEndpoint(t.Context(), ep, 10, nil); err != nil {
		t.Fatal(err)
	}
	var items []storage.Append
	for i := range 5 {
		items = append(items, storage.Append{
			Event:   &surehook.Event{ID: strconv.Itoa(i), Type: "a.b", OccurredAt: s.now(), Data: make([]byte, numberBytes/2)},
			Targets: []storage.Target{{EndpointKey: ep.Key, Inbox: ep.Inbox}},
		})
	}
	if _, err := s.Append(t.Context(), storage.AppendRequest{Version: s.config.Load(), Items: items}); err != nil {
		t.Fatal(err)
	}
	var pages []string
	for after, more := int64(0), true; more; {
		page, err := s.Pull(t.Context(), ep.Inbox, after, 100, math.MaxInt)
		if err != nil {
			t.Fatal(err)
		}
		ids := ""
		for _, item := range page.Items {
			ids += item.Event.ID
			after = item.Number
		}
		pages = append(pages, ids)
		more = page.More
	}
	if want := []string{"01", "23", "4"}; !slices.Equal(pages, want) {
		t.Errorf("got the pages %q, want %q", pages, want)
	}
}
