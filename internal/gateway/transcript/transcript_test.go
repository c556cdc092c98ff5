package transcript

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/sensitive"
	"andon/internal/wire/step"
	"andon/order"
)

// rig is a store with clocks that the test moves.
type rig struct {
	*Store
	t        testing.TB
	cfg      Config
	jump     time.Duration // of the wall clock
	uptime   time.Duration
	requests int
}

func newRig(t testing.TB) *rig {
	r := &rig{t: t}
	r.cfg = Config{Dir: filepath.Join(t.TempDir(), Folder), Key: bytes.Repeat([]byte{1}, keySize), Keep: time.Hour, Disk: 1 << 30,
		Log: slog.New(slog.DiscardHandler)}
	r.cfg.Now = func() time.Time { return time.Now().Add(r.jump) }
	r.cfg.Uptime = func() time.Duration { return r.uptime }
	r.restart()
	return r
}

func (r *rig) restart() {
	if r.Store != nil && r.Store.cfg.Key != nil {
		r.saveLosses()
	}
	r.uptime = time.Second
	r.cfg.Boot = fmt.Sprintf("r-%08x-", rand.Uint32())
	store, err := Open(r.cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	r.Store = store
	r.load()
}

// turnOff restarts the store as a gateway does that no longer records.
func (r *rig) turnOff() {
	r.uptime = time.Second
	store, err := OpenForDeletion(Config{Dir: r.cfg.Dir, Log: r.cfg.Log, Now: r.cfg.Now, Uptime: r.cfg.Uptime})
	if err != nil {
		r.t.Fatal(err)
	}
	r.Store = store
	r.load()
}

func (r *rig) newFacts() Facts {
	r.requests++
	return Facts{ID: fmt.Sprint(r.cfg.Boot, r.requests), At: time.Now(), Path: "/v1/messages"}
}

// record stores a request with a response, and returns its ID.
func (r *rig) record(origin Origin, body string, events ...string) string {
	response := new(Capture)
	for _, event := range events {
		response.Add([]byte(event))
	}
	facts := r.newFacts()
	r.Add(origin, facts, []byte(body), response)
	r.Flush()
	return facts.ID
}

func (r *rig) read(session string) *Transcript {
	r.t.Helper()
	found := r.Find("", session, false)
	if len(found) != 1 {
		r.t.Fatalf("found %d sessions named %s", len(found), session)
	}
	whole := r.Read(found[0])
	skimmed := map[string]bool{}
	gaps := r.Skim(found[0], func(s RawStep) { skimmed[string(s.Kind)+string(s.Text)] = true })
	if !slices.Equal(gaps, whole.Gaps) {
		r.t.Fatalf("Skim has the gaps %q, but Read has %q", gaps, whole.Gaps)
	}
	for _, s := range whole.Steps() {
		if !skimmed[string(s.Kind)+s.Text] {
			r.t.Fatalf("Skim missed the step %.100v", s.Step)
		}
	}
	return whole
}

func (r *rig) wantSessions(want ...string) {
	r.t.Helper()
	var got []string
	r.Scan(r.t.Context(), time.Time{}, func(s Session) bool {
		got = append(got, s.ID)
		return true
	})
	if !slices.Equal(got, want) {
		r.t.Fatalf("sessions: got %q, want %q", got, want)
	}
}

func (r *rig) readFiles() (all []byte) {
	filepath.WalkDir(r.cfg.Dir, func(name string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(name)
		all = append(append(all, strings.TrimPrefix(name, r.cfg.Dir)...), data...)
		return nil
	})
	return all
}

func quote(text string) string {
	quoted, _ := json.Marshal(text)
	return string(quoted)
}

func ask(texts ...string) string {
	var messages []string
	for i, text := range texts {
		messages = append(messages, `{"role":"`+[]string{"user", "assistant"}[i%2]+`","content":`+quote(text)+`}`)
	}
	return `{"model":"m","messages":[` + strings.Join(messages, ",") + `]}`
}

func answer(text string) string { return `{"content":[{"type":"text","text":` + quote(text) + `}]}` }

func wantTexts(t *testing.T, transcript *Transcript, want ...string) {
	t.Helper()
	var got []string
	for _, s := range transcript.Steps() {
		got = append(got, s.Text)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func wantGap(t *testing.T, gaps []string, part string) {
	t.Helper()
	if len(gaps) != 1 || !strings.Contains(gaps[0], part) {
		t.Fatalf("got the gaps %q, want one with %q", gaps, part)
	}
}

// makeProse returns random words, which compress worse than an agent's text.
func makeProse(random *rand.Rand, size int) string {
	var text []byte
	for len(text) < size {
		for range 2 + random.IntN(7) {
			text = append(text, byte('a'+random.IntN(26)))
		}
		text = append(text, ' ')
	}
	return string(text[:size-1]) + "."
}

func TestStore_LongSessionIsSmall(t *testing.T) {
	r := newRig(t)
	random := rand.New(rand.NewPCG(1, 2))
	start := `{"model":"m","system":` + quote(makeProse(random, 20_000)) + `,"tools":[{"name":"Bash","description":` + quote(makeProse(random, 40_000)) + `}],`
	history := `"messages":[{"role":"user","content":[{"type":"text","text":"Fix the build."`
	sent := 0
	for i := range 60 {
		body := start + history + `,"cache_control":{"type":"ephemeral"}}]}]}`
		call := fmt.Sprintf(`{"type":"tool_use","id":"toolu_%d","name":"Bash","input":{"command":"make %d"}}`, i, i)
		r.record(Origin{Session: "run-17"}, body, `{"content":[`+call+`]}`)
		history += fmt.Sprintf(`}]},{"role":"assistant","content":[%s]},{"role":"user","content":[{"type":"tool_result","tool_use_id":"toolu_%d","content":%s`,
			call, i, quote(makeProse(random, 4000)))
		sent += len(body)
	}
	stored := len(r.readFiles())
	t.Logf("stored %d bytes", stored)
	if sent < 10_000_000 || stored > 500_000 {
		t.Errorf("%d bytes were sent, and %d stored", sent, stored)
	}
	transcript := r.read("run-17")
	steps := transcript.Steps()
	if len(steps) != 2+60+59 || len(transcript.Gaps) > 0 {
		t.Fatalf("got %d steps and the gaps %q", len(steps), transcript.Gaps)
	}
	for i, s := range steps[2:] {
		isCall := i%2 == 0
		if s.Tool != "Bash" || (s.Kind == step.ToolCall) != isCall || isCall && s.Text != fmt.Sprintf(`{"command":"make %d"}`, i/2) {
			t.Fatalf("step %d is %+v", i, s.Step)
		}
	}
}

func TestStore_ChangeAfterEqualBeginningIsRecorded(t *testing.T) {
	r := newRig(t)
	long := strings.Repeat("same ", 100)
	r.record(Origin{Session: "s"}, ask(long+"a"))
	r.record(Origin{Session: "s"}, ask(long+"b"))
	wantTexts(t, r.read("s"), long+"a", long+"b")
}

func TestStore_RebuildsLongTextsExactly(t *testing.T) {
	r := newRig(t)
	long := strings.Repeat("a \"long\" line\n", 10)
	block := func(text string) string { return `{"type":"text","text":` + quote(text) + `}` }
	blocks := []string{block(" " + long), block("short"), block(long + "<escaped>"), block(long + "é")}
	body := `{"messages":[{"role":"user","content":[` + strings.Join(blocks, ",") + `]}]}`
	_, request := r.FindRequest(t.Context(), r.record(Origin{}, body))
	rebuilt, err := request.Rebuild()
	var got, want any
	json.Unmarshal(rebuilt, &got)
	json.Unmarshal([]byte(body), &want)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("rebuilt %s, %v", rebuilt, err)
	}
}

func TestStore_SessionOutlivesRestart(t *testing.T) {
	r := newRig(t)
	origin := Origin{Org: "org-acme", Session: "run-17", Key: "key-build", Users: []uint64{7}}
	id := r.record(origin, ask("planted phrase"), answer("yes"))
	r.restart()
	r.record(origin, ask("planted phrase", "yes", "planted phrase"), answer("again"))
	r.record(Origin{Org: "org-acme", Session: "child", Within: []string{"run-17"}}, ask("a"))
	r.record(Origin{Org: "org-acme", Session: "grandchild", Within: []string{"child"}}, ask("a"))
	r.record(Origin{Org: "globex", Session: "stranger", Within: []string{"run-17"}}, ask("a"))
	wantTexts(t, r.read("run-17"), "planted phrase", "yes", "planted phrase", "again")
	r.wantSessions("stranger", "grandchild", "child", "run-17")
	if found := r.Find("org-acme", "run-17", true); len(found) != 3 || found[2].ID != "grandchild" {
		t.Errorf("the session with its subagents: %+v", found)
	}
	_, request := r.FindRequest(t.Context(), id)
	if body, err := request.Rebuild(); err != nil || string(body) != ask("planted phrase") {
		t.Errorf("rebuilt %s, %v", body, err)
	}
	for _, text := range []string{"planted", "run-17", "org-acme", "key-build", id} {
		if bytes.Contains(r.readFiles(), []byte(text)) {
			t.Errorf("%q is readable on disk", text)
		}
	}
}

func TestStore_ReplacesSecrets(t *testing.T) {
	r := newRig(t)
	key := sensitive.MakeExample(sensitive.Secrets)
	material := "MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7VJTUt9Us8cKj"
	secondLine := "MzEfYyjiWA4R4M2bS1GB4t7NXp98C3SC6dVMvDuictGeurT8jNbvJZHtCSuYEvuN"
	pem := "-----BEGIN PRIVATE " + "KEY-----\n" + material + "\n" + secondLine + "\nAb3=\n-----END PRIVATE KEY-----\nafter"
	arguments := quote(`{"text":"line\n` + key + `"}`)
	call := `{"role":"assistant","tool_calls":[{"id":"1","type":"function","function":{"name":"f","arguments":` + arguments + `}}]}`
	id := r.record(Origin{}, `{"messages":[{"role":"user","content":`+quote(pem)+`},`+call+`]}`, answer("use\n"+key))
	transcript, request := r.FindRequest(t.Context(), id)
	body, err := request.Rebuild()
	all := fmt.Sprint(string(body), transcript.Steps())
	if err != nil || !json.Valid(body) || strings.Count(all, "[redacted: ") != 5 || strings.Count(all, "after") != 2 {
		t.Errorf("got %s, %v", all, err)
	}
	for _, secret := range []string{key, material[10:], secondLine, "Ab3="} {
		if strings.Contains(all, secret) {
			t.Errorf("%q was stored", secret)
		}
	}
}

func TestStore_ReportsDamage(t *testing.T) {
	for name, damage := range map[string]func(data []byte, frame int) []byte{
		"torn end":    func(data []byte, _ int) []byte { return data[:len(data)-3] },
		"changed bit": func(data []byte, frame int) []byte { data[frame+9] ^= 1; return data },
		"bad length":  func(data []byte, frame int) []byte { data[frame+3] = 0x7f; return data },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.record(Origin{Session: "s"}, ask("one"))
			g := *r.index.segments[0]
			r.record(Origin{Session: "s"}, ask("two"))
			data, _ := os.ReadFile(r.locateFile(g.number))
			os.WriteFile(r.locateFile(g.number), damage(data, int(g.size)), 0o600)
			r.restart()
			r.record(Origin{Session: "s"}, ask("three"))
			wantTexts(t, r.read("s"), "one", "three")
			wantGap(t, r.read("s").Gaps, "damaged")
		})
	}
}

func TestStore_ReportsDrops(t *testing.T) {
	r := newRig(t)
	r.record(Origin{Session: "s"}, ask("one"))
	r.queuedBytes.Store(maxQueueBytes)
	lost := r.record(Origin{Session: "s"}, ask("two"))
	wantGap(t, r.ListGapsOf("", lost), "dropped 1 record")
	r.queuedBytes.Store(0)
	r.isDiskFull.Store(true)
	r.record(Origin{Session: "lost"}, ask("three"))
	r.restart()
	wantGap(t, r.read("s").Gaps, "queue was full")
	wantGap(t, r.ListGapsOf("", "lost"), "disk was full")
	if len(r.Gaps(time.Time{})) != 2 || len(r.Gaps(time.Now().Add(time.Minute))) != 0 || len(r.ListGapsOf("", "other")) != 0 {
		t.Errorf("gaps of the store: %q", r.Gaps(time.Time{}))
	}
}

func TestStore_GoesOnAfterFailedWrite(t *testing.T) {
	r := newRig(t)
	r.record(Origin{Session: "s"}, ask("one"))
	os.RemoveAll(r.cfg.Dir)
	r.record(Origin{Session: "s"}, ask("one", "two"))
	r.record(Origin{Session: "s"}, ask("one", "two", "three"))
	wantTexts(t, r.read("s"), "one", "two", "three")
	if gaps := r.read("s").Gaps; len(gaps) != 2 {
		t.Errorf("got the gaps %q", gaps)
	}
}

func TestStore_ReportsResponseLostInCrash(t *testing.T) {
	r := newRig(t)
	facts := r.newFacts()
	facts.IsRunning = true
	r.Add(Origin{Session: "s"}, facts, []byte(ask("one")), nil)
	r.Flush()
	if gaps := r.read("s").Gaps; len(gaps) > 0 {
		t.Errorf("a running request has the gaps %q", gaps)
	}
	r.restart()
	wantGap(t, r.read("s").Gaps, "stopped")
}

func TestStore_ReportsCrashOnlyWhereItMatters(t *testing.T) {
	r := newRig(t)
	r.jump = -2 * crashReach
	r.record(Origin{Session: "earlier"}, ask("one"))
	earlier := r.Find("", "earlier", false)[0].Last
	os.Chtimes(r.locateFile(r.index.segments[0].number), earlier, earlier)
	r.jump = 0
	r.record(Origin{Session: "active"}, ask("one"))
	ended, end := context.WithCancel(t.Context())
	end()
	r.Write(ended)
	r.restart()
	if gaps := r.Gaps(time.Time{}); len(gaps) > 0 {
		t.Fatalf("a clean stop left the gaps %q", gaps)
	}

	r.markRunning()
	lost := r.newFacts()
	r.Add(Origin{Session: "active"}, lost, []byte(ask("two")), nil)
	r.restart()
	r.Write(ended)
	r.restart() // The crash outlives a clean stop.
	later := r.newFacts()
	later.At = later.At.Add(time.Minute)
	r.Add(Origin{Session: "later"}, later, []byte(ask("one")), nil)
	r.Flush()
	wantGap(t, r.read("active").Gaps, "crashed")
	wantGap(t, r.ListGapsOf("", lost.ID), "crashed")
	wantGap(t, r.Gaps(lost.At), "crashed")
	if gaps := slices.Concat(r.read("earlier").Gaps, r.read("later").Gaps, r.ListGapsOf("", "later"), r.Gaps(later.At)); len(gaps) > 0 {
		t.Errorf("other times have the gaps %q", gaps)
	}
	r.uptime = 2 * r.cfg.Keep
	r.saveLosses()
	if gaps := r.Gaps(time.Time{}); len(gaps) > 0 {
		t.Errorf("the crash has not expired: %q", gaps)
	}
}

func TestStore_Erases(t *testing.T) {
	r := newRig(t)
	for user, session := range []string{"none", "first", "second", "third", "kept"} {
		r.record(Origin{Session: session, Users: []uint64{99, uint64(user)}}, ask("hello"))
	}
	r.Add(Origin{Session: "queued", Users: []uint64{1}}, r.newFacts(), []byte(ask("hello")), nil)
	r.Erase(order.ErasedUsers{{User: 1}: {}})
	r.wantSessions("kept", "third", "second", "none")

	r.cfg.Key = bytes.Repeat([]byte{2}, keySize)
	r.restart()
	r.wantSessions()
	wantGap(t, r.ListGapsOf("", "kept")[:1], "No configured key decrypts 4 transcript files")
	r.Erase(order.ErasedUsers{{User: 2}: {}})
	r.cfg.Key = bytes.Repeat([]byte{1}, keySize)
	r.turnOff()
	r.Erase(order.ErasedUsers{{User: 3}: {}})
	if left := len(r.index.segments); left != 2 {
		t.Errorf("without the key, the erasures have left %d files, want 2", left)
	}
	r.restart()
	r.record(Origin{Session: "later", Users: []uint64{2}}, ask("hello"))
	r.restart()
	r.wantSessions("later", "kept", "none")
}

func TestStore_KeepsSessionsThroughClockJumps(t *testing.T) {
	r := newRig(t)
	r.record(Origin{Session: "old"}, ask("hello"))
	r.jump = 1000 * time.Hour
	r.restart()
	r.deleteOld()
	r.jump = 0
	r.uptime = 20 * time.Minute
	r.deleteOld()
	r.record(Origin{Session: "new"}, ask("hello"))
	r.wantSessions("new", "old")

	r.restart()
	r.jump = 1000 * time.Hour
	r.uptime = 20 * time.Minute
	r.record(Origin{Session: "newest"}, ask("hello"))
	r.deleteOld()
	r.wantSessions("newest", "new", "old")
	r.jump = -1000 * time.Hour
	r.uptime = 61 * time.Minute
	r.deleteOld()
	r.wantSessions("newest")
}

func TestStore_DeletesOldestWhenFull(t *testing.T) {
	r := newRig(t)
	r.cfg.Disk = 3*4096 + 1000
	r.restart()
	for _, session := range []string{"a", "b", "c", "a", "d"} {
		r.uptime += time.Second
		r.record(Origin{Session: session}, ask("hello"))
	}
	r.wantSessions("d", "c", "a")
	if !r.Oldest().After(r.read("a").First) {
		t.Error("the store claims to cover the time of a deleted session")
	}
}

func TestCapture_JoinsDeltas(t *testing.T) {
	events := []string{`{"type":"content_block_start","index":0,"content_block":{"type":"text","text":""}}`}
	for i := range 2000 {
		events = append(events, `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"a\"\\"}`+strings.Repeat(" ", i%3)+`}`)
	}
	for index := range 2 {
		events = append(events, fmt.Sprintf(`{"type":"content_block_start","index":%d,"content_block":{"type":"tool_use","id":"t%[1]d","name":"f","input":{}}}`, index+1))
		for _, part := range []string{`{"a"`, `:1}`} {
			events = append(events, fmt.Sprintf(`{"type":"content_block_delta","index":%d,"delta":{"type":"input_json_delta","partial_json":%s}}`, index+1, quote(part)))
		}
	}
	var capture Capture
	var plain step.Response
	for _, event := range events {
		capture.Add([]byte(event))
		plain.Add([]byte(event))
	}
	if got, want := capture.listSteps(), plain.Steps(); len(want) != 3 || !slices.Equal(got, want) {
		t.Errorf("got %.200v, want %.200v", got, want)
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(ask("one", "two"), `{"choices":[{"delta":{"content":"a"}}]}`)
	f.Add(` { "input" : [ 1 , "`+strings.Repeat("a", 200)+`" ] , "cache_control":{}, "a\u0062":"{\"x\":\"\\n\"}" } `, `"text_delta","text":"\`)
	f.Fuzz(func(t *testing.T, body, event string) {
		var capture Capture
		capture.Add([]byte(event))
		capture.Add([]byte(event))
		redactSteps(capture.listSteps())
		frame := unpacked{records: []byte(body), values: []byte(event)}
		(&Store{}).newReading(Session{}).readFrame(&segment{}, frame, map[int]*Message{})
		skim := (&Store{}).newReading(Session{})
		skim.visit = func(RawStep) {}
		skim.skimFrame(&segment{}, frame, new(skimmedSegment))

		w := newWriter(nil, 0)
		o := &openSegment{seen: map[position]sighting{}, bySent: map[pieceKey]int{}, byStored: map[pieceKey]int{}}
		first, isUnreadable := w.addMessages(o, []byte(body))
		second, _ := w.addMessages(o, []byte(body))
		if !reflect.DeepEqual(first, second) {
			t.Fatalf("the same body has the messages %v, and then %v", first, second)
		}
		o.batch.records.putRequest(&storedRequest{Path: "/", sent: second})
		err := frame.unpack(appendCompressed(nil, newCompressor(), &o.batch), true)
		r := (&Store{}).newReading(Session{})
		if err != nil || !r.readFrame(&segment{}, frame, map[int]*Message{}) {
			t.Fatal("the frame cannot be read")
		}
		if rebuilt, err := r.Requests[0].Rebuild(); err == nil && !isUnreadable && !json.Valid(rebuilt) {
			t.Fatalf("rebuilt %s", rebuilt)
		}
	})
}
