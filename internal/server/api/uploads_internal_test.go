package api

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/testkit"
)

// pacedConn delivers a request body in pieces, until its read deadline is set.
type pacedConn struct {
	http.ResponseWriter
	left    int
	pause   time.Duration
	aborted chan struct{}
}

const uploadSize = 16 * bigBody

func (c *pacedConn) Read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, io.EOF
	}
	if sent := uploadSize - c.left; sent >= bigBody && sent%1024 == 0 {
		select {
		case <-time.After(c.pause):
		case <-c.aborted:
			return 0, os.ErrDeadlineExceeded
		}
	}
	n := min(len(p), (c.left-1)%1024+1)
	c.left -= n
	return n, nil
}

func (c *pacedConn) SetReadDeadline(time.Time) error {
	select {
	case c.aborted <- struct{}{}:
	default:
	}
	return nil
}

// startUpload sends 1 KiB after each pause, and reports the response status.
func startUpload(b bodyReader, tenant, key string, length int64, pause time.Duration) <-chan int {
	status := make(chan int, 1)
	go func() {
		conn := &pacedConn{httptest.NewRecorder(), uploadSize, pause, make(chan struct{}, 1)}
		r := httptest.NewRequest(http.MethodPost, "/", conn)
		r.ContentLength = length
		_, done, err := b.read(conn, r, &access.Principal{Key: &storage.APIKey{ID: key, Tenant: tenant}}, false)
		if err != nil {
			status <- new(server).problem("", err).Status
			return
		}
		done()
		status <- http.StatusOK
	}()
	synctest.Wait()
	return status
}

func TestSlowUploadsDoNotBlockOtherKeys(t *testing.T) {
	for name, c := range map[string]struct {
		keys  []string // the first letter is the tenant
		pause time.Duration
		other string
		delay time.Duration // of the other key's upload
		want  []int
	}{
		"stalled key":     {[]string{"a1", "a1", "a1", "a1"}, time.Hour, "a2", 0, []int{200, 200, 429, 429}},
		"trickling key":   {[]string{"a1", "a1", "a1", "a1"}, time.Second, "b1", 0, []int{200, 200, 429, 429}},
		"busy key":        {[]string{"a1", "a1", "a1", "a1"}, 10 * time.Millisecond, "b1", 0, []int{200, 200, 200, 200}},
		"stalled tenant":  {[]string{"a1", "a2", "a3", "a4"}, time.Hour, "b1", 0, []int{200, 200, 200, 429}},
		"stalled tenants": {[]string{"a1", "a1", "b1", "b1"}, time.Hour, "c1", 2 * stallAfter, []int{408, 408, 408, 408}},
	} {
		for _, length := range []int64{uploadSize, -1} {
			testkit.Bubble(t, func(t *testing.T) {
				b := newBodyReader(uploadSize, 4*uploadSize)
				var uploads []<-chan int
				for _, key := range c.keys {
					uploads = append(uploads, startUpload(b, key[:1], key, length, c.pause))
				}
				start := time.Now()
				if status := <-startUpload(b, c.other[:1], c.other, length, 0); status != 200 || time.Since(start) > c.delay {
					t.Errorf("%s, length %d: the other key got %d after %v", name, length, status, time.Since(start))
				}
				var got []int
				for _, status := range uploads {
					got = append(got, <-status)
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("%s, length %d: got %v, want %v", name, length, got, c.want)
				}
				if len(b.budget.shares) > 0 || !b.budget.memory.TryAcquire(b.budget.size) {
					t.Errorf("%s, length %d: the budget is still in use", name, length)
				}
			})
		}
	}
}

func TestTenantProcessesOneLargestBodyAtATime(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		b := newBodyReader(uploadSize, 4*uploadSize)
		r := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(make([]byte, uploadSize)))
		_, done, err := b.read(httptest.NewRecorder(), r, &access.Principal{Key: &storage.APIKey{ID: "a1", Tenant: "a"}}, false)
		if err != nil {
			t.Fatal(err)
		}
		same := startUpload(b, "a", "a2", uploadSize, 0)
		other := startUpload(b, "b", "b1", uploadSize, 0)
		time.Sleep(time.Minute) //nolint:forbidigo // synctest advances its clock
		if len(same) != 0 || len(other) != 1 {
			t.Errorf("%d uploads of the same tenant and %d of another went ahead, want 0 and 1", len(same), len(other))
		}
		done()
		if status := <-same; status != http.StatusOK {
			t.Errorf("the waiting upload got %d", status)
		}
	})
}

func TestLargeBodiesPassTheGateBeforeReadingAndDecoding(t *testing.T) {
	for name, c := range map[string]struct {
		tenant string
		size   int
		unread []int // bytes of the body at each pass
	}{
		"small":            {"acme", bigBody - 1, nil},
		"large":            {"acme", bigBody, []int{bigBody, 0}},
		"large, admin key": {"", bigBody, []int{bigBody, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBodyReader(uploadSize, 4*uploadSize)
			gate := make(chan struct{}) // unbuffered: the test takes part in each pass
			b.budget.gate = gate
			body := bytes.NewReader(make([]byte, c.size))
			r := httptest.NewRequest(http.MethodPost, "/", body)
			go func() {
				defer close(gate)
				_, done, err := b.read(httptest.NewRecorder(), r, &access.Principal{Key: &storage.APIKey{ID: "key", Tenant: c.tenant}}, false)
				if err != nil {
					t.Error(err)
					return
				}
				done()
			}()
			var unread []int
			for range gate {
				unread = append(unread, body.Len())
				gate <- struct{}{}
			}
			if !slices.Equal(unread, c.unread) {
				t.Errorf("unread bytes at each pass: got %v, want %v", unread, c.unread)
			}
		})
	}
}

func TestAnotherAPIsLargestBodyFitsItsBudget(t *testing.T) {
	h := &Handler{server: &server{eventBodies: newBodyReader(uploadSize, 4*uploadSize), batchBodies: newBodyReader(4*uploadSize, 0)}}
	caller := &access.Principal{Key: &storage.APIKey{ID: "a1", Tenant: "a"}}
	for _, length := range []int64{4 * uploadSize, -1} {
		r := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(make([]byte, 4*uploadSize)))
		r.ContentLength = length
		_, done, err := h.ReadBody(httptest.NewRecorder(), r, caller, 4*uploadSize)
		if err != nil {
			t.Fatalf("a body with the declared length %d was refused: %v", length, err)
		}
		done()
	}
}
