package broker

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/source"
)

func TestAPartitionHasOneWriter(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		partitions := 1 + random.Int32N(12)
		batch := make([]Message, random.IntN(60))
		want := map[int32]string{}
		for i := range batch {
			batch[i] = Message{Partition: random.Int32N(partitions) * 4, Position: strconv.Itoa(i) + " "}
			want[batch[i].Partition] += batch[i].Position
		}
		writers := (&lanes{byPartition: map[int32]int{}}).assign(batch)
		if len(writers) != min(len(want), maxWriters) {
			t.Fatalf("seed %d: %d writers for %d partitions", seed, len(writers), len(want))
		}
		for _, w := range writers {
			got := map[int32]string{}
			for _, m := range w.undecoded {
				got[m.Partition] += m.Position
			}
			for partition, positions := range got {
				if positions != want[partition] {
					t.Fatalf("seed %d: a writer has %q of %q", seed, positions, want[partition])
				}
				delete(want, partition)
			}
		}
		if len(want) > 0 {
			t.Fatalf("seed %d: no writer has %v", seed, want)
		}
	}
}

func TestAWriterFollowsThePreviousWritersOfItsPartitions(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		order := &lanes{byPartition: map[int32]int{}}
		follows := map[<-chan struct{}]<-chan struct{}{}
		latest := map[int32]<-chan struct{}{}
		for range 10 {
			batch := make([]Message, random.IntN(6))
			for i := range batch {
				batch[i].Partition = random.Int32N(9)
			}
			for _, w := range order.assign(batch) {
				follows[w.done] = w.after
				for _, m := range w.undecoded {
					var earlier <-chan struct{} = w.done
					for earlier != nil && earlier != latest[m.Partition] {
						earlier = follows[earlier]
					}
					if earlier != latest[m.Partition] {
						t.Fatalf("seed %d: a writer can overtake partition %d", seed, m.Partition)
					}
					latest[m.Partition] = w.done
				}
			}
		}
	}
}

// A change of these IDs would turn redeliveries after an upgrade into second events.
func TestTimeOrderedIDsAreStable(t *testing.T) {
	for millis, want := range map[int64]string{0x123456789AB: "evt_0123456789ABFDN9ERGN51N8979RGHEN", -1: "evt_FFFFFFFFFFFFFDN9ERGN51N8979RGHEN"} {
		m := &Message{Identity: "orders/0/7", Time: time.UnixMilli(millis), Body: []byte(`{"type":"a","data":1}`)}
		ev, err := decode(&source.Config{Name: "in"}, m, 100)
		if err != nil {
			t.Fatal(err)
		}
		if ev[0].Event.ID != want {
			t.Errorf("the ID at %d is %s, want %s", millis, ev[0].Event.ID, want)
		}
	}
}
