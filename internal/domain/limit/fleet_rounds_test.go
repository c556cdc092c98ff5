package limit

import (
	"slices"
	"strconv"
	"testing"
	"time"
)

// age makes the current round, or the wait for the next one, as old as d.
func (f *Fleet) age(d time.Duration) {
	f.since = f.lived - int64(d)
	f.asked = f.since
}

// setUptime makes it d since the fleet has started.
func (f *Fleet) setUptime(d time.Duration) { f.started = f.lived - int64(d) }

func listAsked(words []Word) (names []string) {
	for _, w := range words {
		if w.Ask {
			names = append(names, w.To)
		}
	}
	slices.Sort(names)
	return names
}

func TestFleet_ClosesARoundWhenItIsDue(t *testing.T) {
	t.Parallel()
	nothing := func(*Fleet, *bucket) {}
	count := func(f *Fleet, b *bucket) { f.l.touchLocked(b) }
	for name, tc := range map[string]struct {
		change  func(f *Fleet, b *bucket)
		waiting bool
		after   time.Duration
	}{
		"nothing happens":        {nothing, false, pause},
		"a count has changed":    {count, false, Pace},
		"a request waits":        {nothing, true, hurry},
		"a gateway has joined":   {func(f *Fleet, _ *bucket) { f.retell = true }, false, hurry},
		"another one has closed": {func(f *Fleet, _ *bucket) { f.peers["gw-1"].round = 10 }, false, hurry},
		"it is alone":            {func(f *Fleet, _ *bucket) { clear(f.peers) }, true, pause},
		"idle, but another one has closed": {func(f *Fleet, _ *bucket) {
			f.l.hashed.Clear()
			f.peers["gw-1"].round = 10
		}, false, hurry},
	} {
		for age, want := range map[time.Duration]int{tc.after - 1: 0, tc.after: 1} {
			f, b := newFleet(0, "gw-1")
			tc.change(f, b)
			f.age(age)
			checkEqual(t, name+" after "+age.String(), len(f.Tick(testStart, tc.waiting)), want)
		}
	}
}

func TestFleet_WaitsForMissingMessages(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		age   time.Duration
		asked []string
		open  bool
	}{
		"at first":          {again - 1, nil, false},
		"then it asks":      {again, []string{"missing"}, false},
		"it keeps asking":   {patience - 1, []string{"missing"}, false},
		"then it continues": {patience, nil, true},
	} {
		f, _ := newFleet(0, "missing", "heard", "late", "gone")
		f.peers["heard"].round = 10
		f.peers["late"].late = true
		f.peers["gone"].live = false
		f.close(testStart)
		f.age(tc.age)
		checkEqual(t, name, listAsked(f.Tick(testStart, false)), tc.asked)
		checkEqual(t, name+": asked again at once", listAsked(f.Tick(testStart, false)), nil)
		checkEqual(t, name+": open", f.l.turn.Load().open, tc.open)
		for peer, late := range map[string]bool{"missing": tc.open, "heard": false, "late": true, "gone": false} {
			checkEqual(t, name+": late: "+peer, f.peers[peer].late, late)
		}
	}
}

func TestFleet_IsBusy(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(f *Fleet, p *peer)
		want   bool
	}{
		"in an open round":          {func(*Fleet, *peer) {}, false},
		"in a closed round":         {func(f *Fleet, _ *peer) { f.closed = true }, true},
		"a gateway has joined":      {func(f *Fleet, _ *peer) { f.retell = true }, true},
		"at its start":              {func(f *Fleet, _ *peer) { f.begun = false }, true},
		"another one has closed":    {func(_ *Fleet, p *peer) { p.round = 10 }, true},
		"that one is gone":          {func(_ *Fleet, p *peer) { p.round, p.live = 10, false }, false},
		"before anybody has closed": {func(f *Fleet, p *peer) { f.round, p.round = 0, 0 }, false},
	} {
		f, _ := newFleet(0, "gw-1")
		tc.change(f, f.peers["gw-1"])
		checkEqual(t, name, f.Busy(), tc.want)
	}
}

func TestFleet_CountsWhoTakesPart(t *testing.T) {
	t.Parallel()
	f, _ := newFleet(0, "gw-1", "gw-2", "gw-3", "gw-9")
	f.peers["gw-1"].live = false
	for range 20 { // The peers come in random order.
		f.open()
		if turn := f.l.turn.Load(); turn.n != 4 || turn.rank != 2 {
			t.Fatalf("got %+v", turn)
		}
	}
	f.expected = map[string]bool{"gw-0": true, "gw-2": true}
	checkEqual(t, "peers", f.Peers(), 3)
	checkEqual(t, "known", f.Known(), []string{"gw-0", "gw-2", "gw-3", "gw-9"})
	checkEqual(t, "sorts first", f.sortsFirst(), false)
	delete(f.peers, "gw-2")
	delete(f.peers, "gw-3")
	checkEqual(t, "sorts first among those that are left", f.sortsFirst(), true)
}

func TestFleet_LeavesHalfToOthersAtItsStart(t *testing.T) {
	t.Parallel()
	f := NewFleet(New(), "gw-5", "boot", testStart)
	f.Tick(testStart+int64(alone)-1, false)
	checkEqual(t, "gateways at first", f.l.turn.Load().n, 2)
	checkEqual(t, "busy at first", f.Busy(), true)
	f.Tick(testStart+int64(alone), false)
	checkEqual(t, "gateways later", f.l.turn.Load().n, 1)

	f, _ = newFleet(0, "gw-1")
	serial := f.serial
	f.Tick(testStart, false)
	checkEqual(t, "rounds opened by a tick", f.serial-serial, 0)
	f.peers["gw-1"].live = false
	f.Tick(testStart, false)
	f.Tick(testStart, false)
	checkEqual(t, "gateways after the other has gone", f.l.turn.Load().n, 1)
	checkEqual(t, "rounds opened for that", f.serial-serial, 1)
}

func TestFleet_ExpectsOthersOnlyAtItsStart(t *testing.T) {
	t.Parallel()
	for uptime, want := range map[time.Duration]bool{Silent - 1: true, Silent: false} {
		f, _ := newFleet(0)
		f.setUptime(uptime)
		f.Expect("gw-1")
		checkEqual(t, "expects after "+uptime.String(), f.l.lacking.Load(), want)

		f.setUptime(0)
		f.Expect("gw-1")
		f.setUptime(uptime)
		f.Tick(testStart, false)
		checkEqual(t, "still waits after "+uptime.String(), f.l.lacking.Load(), want)
	}

	f, _ := newFleet(0, "gw-1", "gw-2")
	f.setUptime(0)
	f.Expect("gw-1", "gw-2")
	f.takePart(f.peers["gw-1"], &Word{Round: 10, Parts: 1, All: true}, testStart)
	f.takePart(f.peers["gw-2"], &Word{Round: 10, Parts: 1}, testStart)
	checkEqual(t, "waits after one has sent only changes", f.l.lacking.Load(), true)
	f.takePart(f.peers["gw-2"], &Word{Round: 11, Parts: 1, All: true}, testStart)
	checkEqual(t, "waits after both have sent everything", f.l.lacking.Load(), false)
}

func TestFleet_DropsSilentGateways(t *testing.T) {
	t.Parallel()
	for silence, want := range map[time.Duration]struct{ live, forgotten bool }{
		Silent:     {true, false},
		Silent + 1: {false, false},
		lost:       {false, false},
		lost + 1:   {false, true},
	} {
		f, _ := newFleet(0, "gw-1")
		p := f.peers["gw-1"]
		p.heard = f.lived - int64(silence)
		f.dropSilent(false)
		checkEqual(t, "live after "+silence.String(), p.live, want.live)
		f.dropSilent(true)
		checkEqual(t, "forgotten after "+silence.String(), p.heard == 0, want.forgotten)
	}
}

func TestFleet_IsIdle(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(f *Fleet, p *peer)
		want   bool
	}{
		"nothing has happened":   {func(*Fleet, *peer) {}, true},
		"not for long enough":    {func(f *Fleet, _ *peer) { f.woken = f.lived - int64(recovers) }, false},
		"something is counted":   {func(f *Fleet, _ *peer) { f.l.at(testHash) }, false},
		"a gateway has joined":   {func(f *Fleet, _ *peer) { f.retell = true }, false},
		"a gateway is silent":    {func(_ *Fleet, p *peer) { p.live = false }, false},
		"a gateway is late":      {func(_ *Fleet, p *peer) { p.late = true }, false},
		"a gateway is forgotten": {func(_ *Fleet, p *peer) { p.live, p.heard = false, 0 }, true},
	} {
		f, _ := newFleet(0, "gw-1")
		f.l.hashed.Clear()
		tc.change(f, f.peers["gw-1"])
		checkEqual(t, name, f.idle(), tc.want)
	}
}

func TestFleet_RepeatsItsLastTwoRounds(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		after  uint64
		all    bool
		rounds []uint64
		retell bool
	}{
		"nothing is missing":       {10, false, nil, false},
		"the last round":           {9, false, []uint64{10}, false},
		"both rounds":              {8, false, []uint64{9, 10}, false},
		"more than is stored":      {7, false, nil, true},
		"but one of them is whole": {7, true, []uint64{9, 10}, false},
	} {
		f, _ := newFleet(0, "gw-1")
		f.before = []Word{{Round: 9, Prev: 8, All: tc.all}}
		f.said = []Word{{Round: 10, Prev: 9}}
		var rounds []uint64
		for _, w := range f.Take(Word{Gateway: "gw-1", To: f.name, Ask: true, Round: tc.after, Parts: 1}, testStart) {
			rounds = append(rounds, w.Round)
		}
		checkEqual(t, name, rounds, tc.rounds)
		checkEqual(t, name+": tells everything", f.retell, tc.retell)
	}
	checkEqual(t, "before the first round", new(Fleet).answer(0), nil)
}

func TestFleet_TakesCountsInSequence(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		word  Word
		taken bool
		asked []string
	}{
		"the next round":            {Word{Round: 10, Prev: 9}, true, nil},
		"a repeated round":          {Word{Round: 9, Prev: 8}, false, nil},
		"after a lost message":      {Word{Round: 11, Prev: 10}, false, []string{"gw-1"}},
		"everything, after a loss":  {Word{Round: 11, Prev: 10, All: true}, true, nil},
		"far ahead":                 {Word{Round: 10 + maxJump, All: true}, true, nil},
		"too far ahead":             {Word{Round: 11 + maxJump, All: true}, false, nil},
		"malformed":                 {Word{Round: 10, Prev: 9, Part: -1}, false, nil},
		"meant for another gateway": {Word{Round: 10, Prev: 9, To: "gw-2"}, false, nil},
	} {
		f, b := newFleet(0, "gw-1")
		w := tc.word
		w.Gateway = "gw-1"
		w.Boot = f.boot
		w.Parts = 1
		w.Counts = []Count{{Hash: testHash, N: 7, Window: time.Hour}}
		f.peers["gw-1"].asked = f.lived - int64(hurry)
		checkEqual(t, name+": asks", listAsked(f.Take(w, testStart)), tc.asked)
		checkEqual(t, name+": asks again at once", listAsked(f.Take(w, testStart)), nil)
		checkEqual(t, name, b.othersLocked(testStart) == 7, tc.taken)
		checkEqual(t, name+": has caught up", f.round >= w.Round, tc.taken || w.Round <= 10)
	}
}

func TestFleet_TrustsOthersOnlyAtItsStart(t *testing.T) {
	t.Parallel()
	counts := []Count{{Hash: testHash, N: 7, Window: time.Hour}}
	for uptime, want := range map[time.Duration]int64{recovers - 1: 7, recovers: 0} {
		f, b := newFleet(0, "gw-1")
		f.setUptime(uptime)
		f.Take(Word{Gateway: "gw-1", To: "gw-2", Parts: 1, Counts: []Count{{Hash: testHash, N: 50, Window: time.Hour}}}, testStart)
		f.Take(Word{Gateway: "gw-1", To: f.name, Parts: 1, Counts: counts}, testStart)
		checkEqual(t, "recovered after "+uptime.String(), b.sum, want)
	}
	for uptime, want := range map[time.Duration]int64{recovers: 7, recovers + 1: 0} {
		f, b := newFleet(0)
		f.setUptime(uptime)
		f.Take(Word{Gateway: "gw-1", Round: 2 * maxJump, All: true, Parts: 1, Counts: counts}, testStart)
		checkEqual(t, "a distant round after "+uptime.String(), b.othersLocked(testStart), want)
	}
}

func TestFleet_TakesARoundInParts(t *testing.T) {
	t.Parallel()
	f, b := newFleet(0, "gw-1")
	p := f.peers["gw-1"]
	p.late = true
	part := func(round uint64, part int, n int64) {
		f.takePart(p, &Word{Round: round, Part: part, Parts: 2, Counts: []Count{{Hash: testHash, N: n}}}, testStart)
	}
	f.round = 11
	part(10, 0, 5)
	part(10, 0, 6)
	checkEqual(t, "round after a repeated part", p.round, 9)
	checkEqual(t, "claim after a repeated part", b.othersLocked(testStart), 5)
	part(10, 1, 7)
	checkEqual(t, "late, a round behind", p.late, true)
	part(11, 0, 7)
	part(11, 1, 7)
	checkEqual(t, "late, in the current round", p.late, false)
	f.round = 13
	part(12, 0, 7)
	part(12, 1, 7)
	checkEqual(t, "late without having been waited for", p.late, false)
}

func TestFleet_NoticesWhoHasJoined(t *testing.T) {
	t.Parallel()
	f, _ := newFleet(0, "gw-1")
	f.Take(f.Hello(), testStart)
	checkEqual(t, "after its own message", f.Known(), []string{"gw-1"})
	f.peers["gw-1"].live = false
	f.Take(Word{Gateway: "gw-1", Boot: f.boot, Parts: 1}, testStart)
	checkEqual(t, "tells everything to one that returns", f.retell, true)
	f.Take(Word{Gateway: f.name, Boot: "twin", Parts: 1}, testStart)
	checkEqual(t, "with a namesake", f.Known(), []string{"gw-1", "gw-5/twin"})
}

func TestFleet_MakesRoomOnlyByForgettingALostGateway(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		first peer
		joins bool
	}{
		"all are live":  {peer{live: true}, false},
		"one is silent": {peer{heard: 1}, false},
		"one is lost":   {peer{}, true},
	} {
		f, _ := newFleet(0)
		for i := range maxPeers {
			f.peers[strconv.Itoa(i)] = &peer{live: true, heard: f.lived}
		}
		f.peers["0"] = &tc.first
		f.Take(Word{Gateway: "new", Boot: "boot", Parts: 1}, testStart)
		checkEqual(t, name, f.peers["new"] != nil, tc.joins)
		checkEqual(t, name+": peers", len(f.peers), maxPeers)
	}
}

func TestFleet_AnnouncesChangedClaims(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		used, told int64
		retell     bool
		want       []int64
	}{
		"a new count":        {5, 0, false, []int64{5}},
		"an unchanged count": {5, 5, false, nil},
		"an expired count":   {0, 5, false, []int64{0}},
		"for a new gateway":  {5, 5, true, []int64{5}},
		"nothing to repeat":  {0, 0, true, nil},
	} {
		f, b := newFleet(tc.used, "gw-1")
		b.told = tc.told
		f.retell = tc.retell
		f.l.touchLocked(b)
		var got []int64
		for _, c := range f.close(testStart)[0].Counts {
			got = append(got, c.N)
		}
		checkEqual(t, name, got, tc.want)
		checkEqual(t, name+": watched for expiry", len(f.told) == 1, tc.used > 0)
		checkEqual(t, name+": has unused quota", f.resting, nil)
	}
}

func TestFleet_StopsWatchingEndedClaims(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		after int64
		gone  bool
		said  int
	}{
		"expired": {steps * second, false, 1},
		"deleted": {steps * second, true, 0},
	} {
		f, b := newFleet(5, "gw-1")
		f.l.touchLocked(b)
		f.close(testStart)
		b.gone = tc.gone
		checkEqual(t, name+": announced", len(f.close(testStart + tc.after)[0].Counts), tc.said)
		checkEqual(t, name+": watched", len(f.told), 0)
	}
}

func TestFleet_AnnouncesDistinctValues(t *testing.T) {
	t.Parallel()
	for _, all := range []bool{false, true} {
		f, b := newFleet(2)
		b.set = &set{own: map[uint64]mark{1: {}, 2: {}}, tell: []uint64{1, 3}}
		counts := f.tellLocked(b, nil, 2, all)
		slices.Sort(counts[0].Values)
		own := []uint64{1}
		if all {
			own = []uint64{1, 2}
		}
		checkEqual(t, "counts", counts, []Count{{testHash, 2, testWindow, own, false, 0}, {testHash, 2, testWindow, []uint64{3}, true, 0}})
	}
}

func TestFleet_GivesUpItsPartAfterAPause(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		gap        time.Duration
		catchingUp bool
		peers      []string
		closed     bool
		rest       int64
		words      int
	}{
		"a slow step":              {stood, false, []string{"gw-1"}, false, 5, 0},
		"a pause":                  {stood + 1, false, []string{"gw-1"}, false, 0, 1},
		"in a closed round":        {stood + 1, false, []string{"gw-1"}, true, 0, 0},
		"without other gateways":   {stood + 1, false, nil, false, 0, 0},
		"while it is catching up":  {pause - 1, true, []string{"gw-1"}, false, 5, 0},
		"a long pause during that": {pause, true, []string{"gw-1"}, false, 0, 1},
	} {
		f, b := newFleet(0, tc.peers...)
		b.rest = 5
		f.resting = []*bucket{b}
		f.closed = tc.closed
		if tc.catchingUp {
			f.caughtUp = f.lived + int64(catchUp)
		}
		checkEqual(t, name+": messages", len(f.live(testStart+int64(tc.gap))), tc.words)
		checkEqual(t, name, b.rest, tc.rest)
	}
}

func TestFleet_KeepsOnlyTheQuotaThatRequestsAskFor(t *testing.T) {
	t.Parallel()
	f, b := newFleet(0, "gw-1")
	f.l.Take(testKey, testSpec, testStart, Ask{N: 80})
	checkEqual(t, "claim while a large request waits", f.close(testStart)[0].Counts[0].N, 50)
	f.open()
	checkEqual(t, "claim after a round without requests", f.close(testStart)[0].Counts[0].N, 0)
	checkEqual(t, "quota", b.rest, 0)
}

func TestFleet_CatchesUpBeforeItOpensARound(t *testing.T) {
	t.Parallel()
	f, _ := newFleet(0, "gw-1")
	f.peers["gw-1"].round = 10
	woken := testStart + second
	for _, after := range []time.Duration{0, catchUp - 1, catchUp} {
		f.Tick(woken+int64(after), false)
		checkEqual(t, "open after "+after.String(), f.l.turn.Load().open, after == catchUp)
	}
}
