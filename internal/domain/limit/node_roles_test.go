package limit

import (
	"strconv"
	"testing"
	"time"
)

// newMember returns the node testSelf, which has just heard a beacon of testLeader and has nothing to report.
func newMember() (*Node, *bucket) {
	l, b := newBucket(0)
	n := NewNode(l, testSelf, testStart)
	n.follow(Message{From: testLeader, Rank: 2, Size: 20, Deputy: testOther, Ready: true}, testStart)
	*n.member = member{Node: n, checkAt: testStart + second, sentAt: testStart - second}
	b.quota = quota{}
	n.out = Output{}
	return n, b
}

// newLeader returns the node testSelf as an aggregator that grants quota, with testOther as its deputy.
func newLeader() *aggregator {
	n, _ := newMember()
	n.follow(Message{From: testSelf, Rank: 2, Size: 20}, testStart)
	a := n.aggregator
	a.deputy = testOther
	a.contact = testStart
	a.confirmed = testStart
	a.beaconAt = testStart
	return a
}

// takeSent returns the messages of a kind that the node has produced, and forgets all.
func (n *Node) takeSent(kind string) (sent []Message) {
	for _, m := range n.out.Messages {
		if m.Kind == kind {
			sent = append(sent, m)
		}
	}
	n.out = Output{}
	return sent
}

func TestNode_OffersToAggregateALargeFleet(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(n *Node)
		offers int
	}{
		"one more than a small fleet": {func(*Node) {}, 1},
		"a small fleet":               {func(n *Node) { delete(n.fleet.peers, "0") }, 0},
		"another one sorts first":     {func(n *Node) { n.fleet.peers["0"].name = "gw-1" }, 0},
		"it has offered recently":     {func(n *Node) { n.heard++ }, 0},
	} {
		n := NewNode(New(), testSelf, testStart)
		for i := range SmallFleet {
			n.fleet.peers[strconv.Itoa(i)] = &peer{name: "pod", live: true, heard: n.fleet.lived}
		}
		tc.change(n)
		checkEqual(t, name, len(n.Tick(testStart, false).Messages), tc.offers)
	}
}

func TestNode_FollowsTheBetterAggregator(t *testing.T) {
	t.Parallel()
	const overdue = vacantAfter - beaconEvery
	for name, tc := range map[string]struct {
		beacon  Message
		silence int64
		follows bool
	}{
		"the same one":              {Message{From: testLeader, Rank: 2}, 0, true},
		"a lower rank":              {Message{From: testOther, Rank: 1}, 0, true},
		"a higher rank":             {Message{From: testOther, Rank: 3, Ready: true}, overdue, false},
		"a later name":              {Message{From: testOther, Rank: 2}, 0, false},
		"its own one is overdue":    {Message{From: testOther, Rank: 3}, overdue + 1, true},
		"meant for another gateway": {Message{From: testOther, Rank: 1, To: testLeader}, 0, false},
	} {
		n, _ := newMember()
		n.heard -= tc.silence
		tc.beacon.Kind = kindBeacon
		tc.beacon.Size = 31
		n.Take(tc.beacon, testStart)
		checkEqual(t, name, n.Peers() == 30, tc.follows)
	}
}

func TestAggregator_WaitsForTheGatewaysOfARival(t *testing.T) {
	t.Parallel()
	for _, rivalIsReady := range []bool{false, true} {
		a := newLeader()
		a.heard = 0
		a.Take(Message{Kind: kindBeacon, From: testLeader, Rank: 3, Ready: rivalIsReady}, testStart)
		checkEqual(t, "aggregator", a.beacon.From, testSelf)
		checkEqual(t, "grants quota meanwhile", a.ready(testStart+collectFor-1), !rivalIsReady)
		checkEqual(t, "grants quota afterwards", a.ready(testStart+collectFor), true)
	}
}

func TestNode_FillsAVacancy(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		deputy       Process
		silence, gap int64
		rank         uint64
	}{
		"the deputy waits":         {testSelf, vacantAfter, 0, 2},
		"the deputy takes over":    {testSelf, vacantAfter + 1, 0, 3},
		"unless it was paused":     {testSelf, vacantAfter + 1, int64(stood) + 1, 2},
		"others wait for it":       {testOther, vacantAfter + beaconEvery, 0, 2},
		"and take over much later": {testOther, vacantAfter + beaconEvery + second, 0, 4},
	} {
		n, _ := newMember()
		n.beacon.Deputy = tc.deputy
		n.heard -= tc.silence
		n.ticked -= tc.gap
		n.Tick(testStart, false)
		checkEqual(t, name, n.beacon.Rank, tc.rank)
	}
}

func TestNode_TakesOnlyItsAggregatorsCopies(t *testing.T) {
	t.Parallel()
	n, _ := newMember()
	sendCopy := func(from Process, seq uint64) {
		n.Take(Message{Kind: kindCopy, From: from, Seq: seq, Entries: []entry{{Hash: Hash{byte(seq)}, N: 1, Window: second}}}, testStart)
	}
	sendCopy(testOther, 1)
	checkEqual(t, "claims from a stranger", n.pool.size, 0)
	for _, seq := range []uint64{1, 2, 4} {
		sendCopy(testLeader, seq)
	}
	n.follow(Message{From: testLeader, Deputy: testSelf, Ready: true}, testStart)
	checkEqual(t, "confirmed copies", n.takeSent(kindConfirm)[0].Seq, 2)
	checkEqual(t, "claims", n.pool.size, 3)
	sendCopy(testLeader, 1)
	checkEqual(t, "claims after a new beginning", n.pool.size, 1)

	n.follow(Message{From: testLeader, Deputy: testOther}, testStart)
	checkEqual(t, "claims while the aggregator collects", n.pool.size, 1)
	n.follow(Message{From: testLeader, Deputy: testOther, Ready: true}, testStart)
	checkEqual(t, "claims once another deputy has them", n.pool.size, 0)
}

func TestNode_ReportsWhenABeaconCallsForIt(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		beacon   Message
		failedAt int64
		want     bool
	}{
		"an ordinary beacon":          {Message{Deputy: testOther, Ready: true}, 0, false},
		"a roll call":                 {Message{}, 0, true},
		"quota is granted again":      {Message{Deputy: testOther, Ready: true}, 1, true},
		"the aggregator is not ready": {Message{Deputy: testOther}, 1, false},
	} {
		n, _ := newMember()
		n.member.failedAt = tc.failedAt
		tc.beacon.From = testLeader
		n.follow(tc.beacon, testStart)
		checkEqual(t, name, n.member.called, tc.want)
	}
}

func TestNode_LimitsWaitingNotes(t *testing.T) {
	t.Parallel()
	a := newLeader()
	a.notes = make([]note, maxNotes-1)
	a.relayed = make([]note, maxNotes-1)
	for range 2 {
		a.Spread(nil)
		a.answer(Message{Notes: make([]note, 1)}, testStart)
	}
	checkEqual(t, "its own notes", len(a.notes), maxNotes)
	checkEqual(t, "notes of others", len(a.relayed), maxNotes)
}

func TestAggregator_SendsOnSchedule(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		kind  string
		after int64
		since func(a *aggregator) *int64
	}{
		"a beacon":                  {kindBeacon, beaconEvery, func(a *aggregator) *int64 { return &a.beaconAt }},
		"notes":                     {kindNotes, int64(Pace), func(a *aggregator) *int64 { return &a.relayAt }},
		"a roll call, for a deputy": {kindBeacon, vacantAfter - int64(patience) + 1, func(a *aggregator) *int64 { return &a.confirmed }},
	} {
		for age, want := range map[int64]int{tc.after - 1: 0, tc.after: 1} {
			a := newLeader()
			a.relayed = make([]note, 1)
			*tc.since(a) = testStart - age
			a.tick(testStart)
			checkEqual(t, name+" after "+time.Duration(age).String(), len(a.takeSent(tc.kind)), want)
		}
	}
	a := newLeader()
	a.deputy = Process{}
	a.confirmed = 0
	a.tick(testStart)
	checkEqual(t, "messages without a deputy", a.out.Messages, nil)
	checkEqual(t, "the time of the last notes", a.relayAt, 0)
}

func TestAggregator_CollectsAgainAfterASilence(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		from    Process
		silence int64
		granted int64
	}{
		"a short silence":          {testOther, vacantAfter, 5},
		"a long silence":           {testOther, vacantAfter + 1, 0},
		"only itself, for a while": {testSelf, vacantAfter, 5},
		"only itself, for longer":  {testSelf, vacantAfter + 1, 0},
	} {
		a := newLeader()
		a.contact -= tc.silence
		a.Take(Message{Kind: kindReport, From: tc.from, Entries: []entry{{Limit: 100, Need: 5}}}, testStart)
		checkEqual(t, name, a.takeSent(kindGrant)[0].Entries[0].Need, tc.granted)
		checkEqual(t, name+": has contact", a.contact == testStart, tc.from != testSelf)
	}
}

func TestAggregator_AnswersARepeatedReportOnce(t *testing.T) {
	t.Parallel()
	a := newLeader()
	for _, tc := range []struct {
		seq        uint64
		need, want int64
	}{{1, 5, 5}, {1, 9, 5}, {2, 9, 9}} {
		a.takeReport(Message{From: testOther, Seq: tc.seq, Entries: []entry{{Limit: 100, Need: tc.need}}}, testStart)
		checkEqual(t, "granted", a.takeSent(kindGrant)[0].Entries[0].Need, tc.want)
	}
}

func TestAggregator_CountsItsGateways(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		sinceRollCall int64
		ready         bool
		want          int
	}{
		"during a roll call": {collectFor - 1, true, 20},
		"after it":           {collectFor, true, 1},
		"without contact":    {collectFor, false, 20},
	} {
		a := newLeader()
		a.present[testOther] = true
		a.calledAt -= tc.sinceRollCall
		if !tc.ready {
			a.contact = 0
		}
		a.sendBeacon(Process{}, testStart)
		checkEqual(t, name, a.takeSent(kindBeacon)[0].Size, tc.want)
	}
	for name, tc := range map[string]struct {
		from          Process
		sinceRollCall int64
		stored        int
	}{
		"a new gateway":                   {testLeader, rollCallEvery, 3},
		"one long after a roll call":      {testLeader, rollCallEvery + 1, 2},
		"a known one, just as long after": {testOther, rollCallEvery + 1, 2},
	} {
		a := newLeader()
		a.grants = map[Process]Message{testOther: {}, {Name: "gone"}: {}}
		a.present[testOther] = true
		a.calledAt -= tc.sinceRollCall
		a.takeReport(Message{From: tc.from}, testStart)
		checkEqual(t, name, len(a.grants), tc.stored)
	}
}

func TestAggregator_RefusesNewGatewaysWhenFull(t *testing.T) {
	t.Parallel()
	a := newLeader()
	for i := range maxMembers - 1 {
		a.grants[Process{Name: strconv.Itoa(i)}] = Message{}
	}
	for _, tc := range []struct {
		from    Process
		answers int
	}{{testOther, 1}, {testLeader, 0}, {testOther, 1}} {
		a.takeReport(Message{From: tc.from}, testStart)
		checkEqual(t, "answers to "+tc.from.Name, len(a.takeSent(kindGrant)), tc.answers)
	}
}

func TestAggregator_TrustsADeputyThatHasAllCopies(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		message Message
		want    bool
	}{
		"all copies":         {Message{Kind: kindConfirm, From: testOther, Seq: 3}, true},
		"a copy is missing":  {Message{Kind: kindConfirm, From: testOther, Seq: 2}, false},
		"a former deputy":    {Message{Kind: kindConfirm, From: testLeader, Seq: 3}, false},
		"not a confirmation": {Message{Kind: kindCopy, From: testOther, Seq: 3}, false},
	} {
		a := newLeader()
		a.due = 3
		a.Take(tc.message, testStart+1)
		checkEqual(t, name, a.confirmed > testStart, tc.want)
	}
}

func TestAggregator_TakesOverOnlyHigherClaims(t *testing.T) {
	t.Parallel()
	a := newLeader()
	a.pool.takeCopy([]entry{{Hash: Hash{1}, Of: testOther, N: 5}, {Hash: Hash{2}, Of: testOther, N: 5}}, testStart)
	news := []entry{{Hash: Hash{2}, Of: testOther, N: 6}, {Hash: Hash{3}, Values: []uint64{7}}}
	a.Take(Message{Kind: kindCopy, From: testLeader, Entries: append([]entry{{Hash: Hash{1}, Of: testOther, N: 5}}, news...)}, testStart)
	checkEqual(t, "copies for the deputy", a.takeSent(kindCopy)[0].Entries, news)

	a.deputy = Process{}
	a.sendCopies(news)
	checkEqual(t, "copies without a deputy", a.takeSent(kindCopy), nil)
}

func TestMember_ReportsWhenThereIsAReason(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change  func(m *member, b *bucket)
		waiting bool
		reports int
	}{
		"a change can wait":       {func(*member, *bucket) {}, false, 0},
		"until the next check":    {func(m *member, _ *bucket) { m.checkAt = testStart }, false, 1},
		"a request waits":         {func(m *member, _ *bucket) { m.sentAt = testStart - int64(hurry) }, true, 1},
		"right after a report":    {func(m *member, _ *bucket) { m.sentAt = testStart - int64(hurry) + 1 }, true, 0},
		"a request waited before": {func(m *member, _ *bucket) { m.urgent = true }, false, 1},
		"while it rations":        {func(m *member, _ *bucket) { m.failedAt = testStart }, true, 0},
		"a roll call":             {func(m *member, _ *bucket) { m.called = true }, false, 1},
		"a note":                  {func(m *member, _ *bucket) { m.Spread(nil) }, false, 1},
		"the last one was full":   {func(m *member, b *bucket) { m.enqueue(b) }, false, 1},
	} {
		n, b := newMember()
		b.countLocked(1)
		n.l.touchLocked(b)
		tc.change(n.member, b)
		n.member.tick(testStart, tc.waiting)
		checkEqual(t, name, len(n.takeSent(kindReport)), tc.reports)
		checkEqual(t, name+": busy", n.Busy(), tc.reports == 1 || n.member.urgent)
	}
}

func TestMember_RepeatsAReportAndThenRations(t *testing.T) {
	t.Parallel()
	n, _ := newMember()
	m := n.member
	m.called = true
	for _, step := range []struct {
		after   int64
		reports int
		source  source
	}{
		{0, 1, fromAggregator},
		{int64(again) - 1, 0, fromAggregator},
		{int64(again), 1, fromAggregator},
		{int64(patience) - 1, 1, fromAggregator},
		{int64(patience), 0, fromRation},
		{int64(patience) + rationFor, 1, fromRation},
		{int64(patience) + rationFor + 1, 0, fromOwnCount},
	} {
		m.tick(testStart+step.after, false)
		name := time.Duration(step.after).String()
		checkEqual(t, "reports after "+name, len(n.takeSent(kindReport)), step.reports)
		checkEqual(t, "source after "+name, n.l.turn.Load().source, step.source)
		checkEqual(t, "busy after "+name, n.Busy(), step.source == fromAggregator)
	}
}

func TestMember_TakesOnlyTheAnswerToItsReport(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		pending *Message
		ready   bool
		rest    int64
		source  source
	}{
		"the answer":                  {&Message{Seq: 2}, true, 5, fromAggregator},
		"an earlier answer":           {&Message{Seq: 3}, true, 0, fromAggregator},
		"a repeated answer":           {nil, true, 0, fromAggregator},
		"the aggregator is not ready": {&Message{Seq: 2}, false, 0, fromRation},
	} {
		n, b := newMember()
		n.member.pending = tc.pending
		n.member.takeGrant(Message{Seq: 2, Ready: tc.ready, Entries: []entry{{Hash: Hash{1}}, {Hash: testHash, Need: 5}}}, testStart)
		checkEqual(t, name, b.rest, tc.rest)
		checkEqual(t, name+": source", n.l.turn.Load().source, tc.source)
	}
}

func TestMember_SplitsLargeReports(t *testing.T) {
	t.Parallel()
	n, b := newMember()
	m := n.member
	for range wordCounts + 1 {
		m.enqueue(&bucket{sum: 1})
	}
	checkEqual(t, "entries of the first report", len(m.collectEntries(testStart)), wordCounts)
	checkEqual(t, "entries of the second", len(m.collectEntries(testStart)), 1)

	b.set = &set{tell: make([]uint64, wordValues+1)}
	m.enqueue(&bucket{sum: 1, gone: true}, b, b)
	checkEqual(t, "queued buckets", len(m.queue), 2)
	for _, want := range []int{wordValues, 1} {
		entries := m.collectEntries(testStart)
		checkEqual(t, "entries with values", len(entries), 1)
		checkEqual(t, "values", len(entries[0].Values), want)
	}
}

func TestMember_WatchesWhatCanChangeByItself(t *testing.T) {
	t.Parallel()
	n, b := newMember()
	m := n.member
	b.set = new(set)
	m.watchLocked(b)
	checkEqual(t, "an empty bucket", len(m.resting)+len(m.claimed)+len(m.queue), 0)
	b.told = 1
	m.watchLocked(b)
	b.rest = 1
	m.watchLocked(b)
	checkEqual(t, "claims", len(m.claimed), 1)
	checkEqual(t, "unused quota", len(m.resting), 1)
}

func TestMember_BringsKnownValuesToTheAggregator(t *testing.T) {
	t.Parallel()
	l, b := newBucket(0)
	takeUser(l, "u-1", testStart)
	b.set.tell = nil
	b.set.known[7] = testStart + second
	b.others = []claim{{n: 5, until: testStart + second}} // from an earlier aggregator
	n := NewNode(l, testSelf, testStart)
	n.follow(Message{From: testLeader}, testStart)
	checkEqual(t, "values of others", n.pool.copyAll(testStart), []entry{{Hash: testHash, Values: []uint64{7}, Window: second}})
	checkEqual(t, "its own values", n.member.collectEntries(testStart)[0].Values, []uint64{testUser})
}
