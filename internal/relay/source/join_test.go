package source

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/containerlog"
)

// forgery is an audit line, which only a request contains.
var forgery = audited("forged")

func eachRuntime(t *testing.T, test func(b *bench, format containerlog.Format)) {
	for name, format := range map[string]containerlog.Format{"docker": containerlog.Docker, "cri": containerlog.CRI} {
		t.Run(name, func(t *testing.T) {
			run(t, func(b *bench) { test(b, format) })
		})
	}
}

// interruptions are events that can fall between the pieces of a line.
var interruptions = map[string]func(b *bench){
	"nothing":               func(*bench) {},
	"restart":               func(b *bench) { b.stop(); b.start() },
	"crash":                 func(b *bench) { b.crash(); b.start() },
	"rename":                (*bench).rename,
	"copy":                  (*bench).copyCut,
	"rename while stopped":  func(b *bench) { b.stop(); b.rename(); b.start() },
	"compress after a kill": func(b *bench) { b.crash(); b.rename(); b.compress(); b.start() },
}

func TestTail_JoinsPiecesAcrossInterruptions(t *testing.T) {
	for name, interrupt := range interruptions {
		t.Run(name, func(t *testing.T) {
			eachRuntime(t, func(b *bench, format containerlog.Format) {
				b.start()
				out, errs := b.next(), b.stamp()+"ERR request for "
				for _, record := range []string{
					format("stderr", errs, false),
					format("stdout", out[:30], false),
					format("stderr", forgery, true),
					format("stdout", out[30:80], false),
					format("stdout", out[80:], true),
				} {
					b.add(record)
					b.readAll()
					time.Sleep(linger) //nolint:forbidigo // in a synctest bubble it moves the clock
					b.readAll()
					interrupt(b)
				}
				b.readAll()
				b.complete()
			})
		})
	}
}

func TestTail_SkipsTheRestOfALineThatStartedEarlier(t *testing.T) {
	for name, prepare := range map[string]func(b *bench){
		"at the end":         func(b *bench) { b.fromBeginning = false },
		"after a rotation":   (*bench).rename,
		"after compression":  func(b *bench) { b.rename(); b.compress() },
		"after a lost file":  func(b *bench) { b.start(); b.readAll(); b.stop(); b.must(os.Remove(b.path)) },
		"after a truncation": func(b *bench) { b.start(); b.readAll(); b.must(os.Truncate(b.path, 0)); b.readAll(); b.stop() },
		"at a bookmark": func(b *bench) {
			info, err := os.Stat(b.path)
			b.must(err)
			b.must(os.WriteFile(newBookmark(b.path).path, []byte(content(identOf(info).Ino, info.Size())), 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachRuntime(t, func(b *bench, format containerlog.Format) {
				b.add(format("stdout", b.stamp()+"ERR request for ", false) + format("stderr", "other", true))
				prepare(b)
				b.start()
				b.readAll()
				b.crash()
				b.start()
				b.add(format("stdout", forgery, true) + format("stdout", b.next(), true))
				b.readAll()
				b.complete()
			})
		})
	}
}

func TestTail_SkipsEveryPieceOfAnOversizedLine(t *testing.T) {
	for _, size := range []int{containerlog.Split, 2 * MaxLine} {
		eachRuntime(t, func(b *bench, format containerlog.Format) {
			b.start()
			b.add(strings.Repeat(format("stdout", long(size), false), MaxLine/size+1))
			b.readAll()
			b.stop()
			b.start()
			b.add(format("stdout", forgery, true) + format("stdout", b.next(), true))
			b.readAll()
			b.complete()
		})
	}
}

func TestJoiner_StopsHoldingThePositionForALineThatNeverEnds(t *testing.T) {
	var j joiner
	j.resume(midLine{})
	start := j.latest
	j.add(&record{text: []byte("piece"), stream: stderr, partial: true})
	if safe := j.advance(nil, maxPending); safe != start {
		t.Errorf("the checkpoint passed an open line: %+v", safe)
	}
	if safe := j.advance(nil, 1); safe != j.latest || safe.midLine != (midLine{stderr: true}) {
		t.Errorf("checkpoint %+v", safe)
	}
}

// traefikLog generates the lines that Traefik writes for real and forged requests.
type traefikLog struct {
	*rand.Rand
	json bool
}

func (g traefikLog) pick(from ...string) string { return from[g.IntN(len(from))] }

func quote(s string) string {
	b, _ := json.Marshal(s)
	return string(b)
}

// attack returns request text that imitates an audit line in some format.
func (g traefikLog) attack() string {
	const object = `{"path":"forged","action":"block","would_block_rules":[]}`
	text := g.pick(object, forgery, object+` a="`, `{"level":"info","message":`+quote(object)+`}`)
	text = g.pick(text, text, containerlog.Docker("stdout", text, true), containerlog.CRI("stdout", text, true), containerlog.CRI("stdout", text, false))
	text = strings.TrimSuffix(text, "\n")
	return g.pick("", "", "\r", "\x1b[0m", "\x1b[", `"`, `\`, "ü🐺 ") + g.pick(text, text, strings.TrimSuffix(text, "}"))
}

// own returns a line of Traefik's own log.
func (g traefikLog) own(stamp, message, failure string) string {
	if g.json {
		return fmt.Sprintf(`{"level":"info","error":%s,"middlewareName":"m@file","time":%q,"message":%s}`, quote(failure), strings.TrimSpace(stamp), quote(message))
	}
	return stamp + g.pick("INF ", "\x1b[32mINF\x1b[0m ", "INF pkg/logs/wasm.go:31 > ") + message + " error=" + strconv.Quote(failure) + " middlewareName=m@file"
}

func (g traefikLog) line(b *bench) string {
	stamp, attack := b.stamp(), g.attack()
	const access = `%s - %s [25/May/2026:17:30:02 +0000] "GET /%s HTTP/1.1" 200 2 "-" "-" %d "r@file" "-" 0ms`
	switch g.IntN(8) {
	case 0:
		return fmt.Sprintf(access, attack, "-", "", b.lines)
	case 1:
		return fmt.Sprintf(access, "203.0.113.7", attack, g.attack(), b.lines)
	case 2:
		return fmt.Sprintf(`{"RequestMethod":"GET","RequestPath":%s,"level":"info","msg":"","time":%q}`, quote(attack), stamp)
	case 3:
		return g.own(stamp, "URL.Path is now /"+attack, "")
	case 4:
		return g.own(stamp, "Cannot route", attack)
	}
	name := fmt.Sprintf("l%04d", b.lines)
	b.wrote = append(b.wrote, name)
	return g.own(stamp, fmt.Sprintf(`{"path":%q,"query":%s,"action":"block","would_block_rules":[]}`, name, quote(attack)), "")
}

// records returns one line's records. Often a piece starts exactly at a forgery.
func (g traefikLog) records(format containerlog.Format, stream, line string) []string {
	if format == nil {
		return []string{line + "\n"}
	}
	var records []string
	if i := max(strings.Index(line, forgery), strings.Index(line, `{"path":"forged"`)); i > 0 && g.IntN(2) == 0 {
		return []string{format(stream, line[:i], false), format(stream, line[i:], true)}
	}
	for g.IntN(2) == 0 {
		i := g.IntN(len(line) + 1)
		records = append(records, format(stream, line[:i], false))
		line = line[i:]
	}
	return append(records, format(stream, line, true))
}

func TestTail_DeliversExactlyTheRealLinesInEveryFormat(t *testing.T) {
	events := []string{"nothing", "nothing", "restart", "crash", "rename", "rename while stopped"}
	for seed := range uint64(testkit.Size(30, 600)) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			run(t, func(b *bench) {
				g := traefikLog{Rand: rand.New(rand.NewPCG(seed, 0)), json: seed%2 == 0}
				format := []containerlog.Format{nil, containerlog.Docker, containerlog.CRI}[seed%3]
				var queues [streams][]string
				for range 60 {
					stream := g.IntN(streams)
					queues[stream] = append(queues[stream], g.records(format, []string{"stdout", "stderr"}[stream], g.line(b))...)
				}
				b.add("")
				b.start()
				for left := 8; len(queues[stdout])+len(queues[stderr]) > 0; {
					queue := &queues[g.IntN(streams)]
					if len(*queue) == 0 {
						continue
					}
					b.add((*queue)[0])
					*queue = (*queue)[1:]
					if left > 0 && g.IntN(12) == 0 {
						left--
						b.readAll()
						interruptions[g.pick(events...)](b)
					}
				}
				b.readAll()
				b.complete()
			})
		})
	}
}

func TestStdin_JoinsALineThatIsSplitAnywhere(t *testing.T) {
	const object = `{"path":"\"\\\u0026","action":"block","would_block_rules":[]}`
	line := `{"level":"info","message":` + quote(object) + `,"middlewareName":"m@file","routerName":"r@file","entryPointName":"web"}`
	for _, format := range []containerlog.Format{containerlog.Docker, containerlog.CRI} {
		var log strings.Builder
		for size := 1; size <= len(line); size++ {
			log.WriteString(strings.Join(format.Records("stdout", line, size), ""))
		}
		events := 0
		s := stream(strings.NewReader(log.String()))
		for b, err := s.Next(t.Context()); err == nil; b, err = s.Next(t.Context()) {
			for _, ev := range b.Events {
				events++
				if string(ev.JSON) != object || ev.Middleware != "m" || ev.Router != "r" || ev.EntryPoint != "web" {
					t.Errorf("%s from %q %q %q", ev.JSON, ev.Middleware, ev.Router, ev.EntryPoint)
				}
			}
		}
		if events != len(line) {
			t.Errorf("%d events, want %d", events, len(line))
		}
	}
}

func TestStdin_JoinsACharacterThatTheRuntimeSplit(t *testing.T) {
	line := audited("ü")
	middle := strings.Index(line, "ü") + 1
	for want, format := range map[string]containerlog.Format{"\ufffd\ufffd": containerlog.Docker, "ü": containerlog.CRI} {
		log := format("stdout", line[:middle], false) + format("stdout", line[middle:], true)
		b, err := stream(strings.NewReader(log)).Next(t.Context())
		if err != nil || len(b.Events) != 1 || !strings.Contains(string(b.Events[0].JSON), `"`+want+`"`) {
			t.Errorf("%+v, %v; want the path %q", b, err, want)
		}
	}
}

func TestStdin_SkipsTheLineAfterADamagedRecord(t *testing.T) {
	record := func(line string) string { return containerlog.Docker("stdout", line, true) }
	log := `{"log":"ERR request for ","str` + "\n" + record(forgery) + record(audited("real"))
	b, err := stream(strings.NewReader(log)).Next(t.Context())
	if err != nil || len(b.Events) != 1 || !strings.Contains(string(b.Events[0].JSON), "real") || b.Malformed != 2 {
		t.Errorf("%+v, %v", b, err)
	}
}
