package follow

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/internal/lib/witness"
	"andon/order"
)

// On a busy machine, the answer to a heartbeat can arrive after an order that was issued later.
func TestAnOvertakenLeaseIsNoRollback(t *testing.T) {
	r, p := openSeat(t)
	l, h := &p.a.witness, &history{}
	h.grow(696, "a")
	older := &order.Lease{Checkpoint: r.checkpointLocked(h), LedgerKey: r.key}
	h.grow(4, "a")

	l.shown(older) // it waits while the order's checkpoint is cosigned
	p.a.saw(t.Context(), p, signedCheckpoint{note: r.checkpointLocked(h), key: r.key})
	p.a.saw(t.Context(), p, <-l.now)
	l.shown(older) // it was on its way then
	p.a.saw(t.Context(), p, <-l.now)
	if alarm := l.keeper.Alarm(); alarm != nil || l.size.Load() != 700 {
		t.Fatalf("%d entries are cosigned: %v", l.size.Load(), alarm)
	}

	l.shown(older) // it was asked for afterwards
	p.a.saw(t.Context(), p, <-l.now)
	if l.keeper.Alarm() == nil {
		t.Error("a rollback raises no alarm")
	}
}

func TestWitness_ChecksTheFormOfProofs(t *testing.T) {
	t.Parallel()
	encode := func(from, to uint64, hashes, size int) string {
		proof := slices.Repeat([][]byte{make([]byte, size)}, hashes)
		return string(must(json.Marshal(order.Consistency{Old: from, New: to, Proof: proof})))
	}
	withRig(t, func(t *testing.T, r *rig) {
		_, err := r.a.proof(t.Context(), r.bus, 1, 2)
		r.expectError(err, witness.ErrUnanswered.Error())
		for answer, want := range map[string]string{
			encode(1, 2, 64, 32):  "",
			encode(1, 2, 65, 32):  "with 65 hashes",
			encode(0, 2, 1, 32):   "covers 0 to 2",
			encode(1, 3, 1, 32):   "covers 1 to 3",
			encode(1, 2, 1, 31):   "has 31 bytes",
			`{"error":"not now"}`: "not now",
			"junk":                "cannot read",
		} {
			r.bus.answerInTurn(order.SubjectConsistency, answer)
			_, err := r.a.proof(t.Context(), r.bus, 1, 2)
			r.expectError(err, want)
		}
	})
}

func TestWitness_IgnoresIncompleteCheckpoints(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]int{0: 0, witness.MaxNote: 1, witness.MaxNote + 1: 0} {
		l := ledgerWitness{passing: make(chan signedCheckpoint, 1)}
		l.passes(make([]byte, size))
		expectEqual(t, fmt.Sprint(size, " bytes"), len(l.passing), want)
	}
	l := ledgerWitness{now: make(chan signedCheckpoint, 1)}
	l.shown(&order.Lease{Checkpoint: "note"})
	l.shown(&order.Lease{LedgerKey: "key"})
	expectEqual(t, "from leases", len(l.now), 0)
}

// newCheckpoints returns a function that signs the checkpoint of a new history, and the key of these checkpoints.
func newCheckpoints(t *testing.T) (sign func(size int, kind string) string, key string) {
	ledger := newRing(t, 0, nil)
	return func(size int, kind string) string {
		h := new(history)
		h.grow(size, kind)
		return ledger.checkpointLocked(h)
	}, ledger.key
}

func TestWitness_LogsEachProblemOnce(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		sign, key := newCheckpoints(t)
		for _, step := range []struct{ note, warning string }{
			{sign(3, "a"), ""},
			{"junk", "cannot cosign a checkpoint"},
			{"junk", ""},
			{sign(3, "a"), ""},
			{"junk", "cannot cosign a checkpoint"},
			{sign(3, "b"), "ALARM: the audit log's history has changed"},
		} {
			r.a.saw(t.Context(), r.bus, signedCheckpoint{note: step.note, key: key})
			r.expectWarnings(step.warning)
		}
		r.restart()
		r.expectWarnings("detected earlier")
		expectEqual(t, "the metric", r.readAlarmMetric(), 1)
	})
}

func (r *rig) readAlarmMetric() float64 {
	registry := prometheus.NewRegistry()
	r.a.Register(registry)
	for _, family := range must(registry.Gather()) {
		if family.GetName() == "andon_ledger_alarm" {
			return family.GetMetric()[0].GetGauge().GetValue()
		}
	}
	return -1
}

func TestWitness_AnUnusableFolderRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		expectEqual(t, "the metric before", r.readAlarmMetric(), 0)
		r.removeFile("witness")
		r.writeFile("witness", nil)
		r.restart()
		r.a.runWitness(t.Context(), r.bus) // It returns at once.
		r.expectWarnings("cannot cosign")
		expectEqual(t, "the metric", r.readAlarmMetric(), 1)
	})
}

func TestWitness_ChecksTheCheckpointsOfOrdersOnceItKnowsTheKey(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		sign, key := newCheckpoints(t)
		go r.a.runWitness(t.Context(), r.bus)
		r.a.witness.passes([]byte(sign(3, "b")))
		r.sleep(ringLease)
		r.expectWarnings()

		r.a.witness.shown(&order.Lease{Checkpoint: sign(3, "a"), LedgerKey: key})
		synctest.Wait()
		r.a.witness.passes([]byte(sign(3, "b")))
		r.sleep(ringLease)
		r.expectWarnings("history has changed")
	})
}

func TestPeers_AreToldAgainAfterAFailure(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		tell := func() int {
			r.a.tellPeers(r.bus, time.Now())
			return len(r.bus.takeMessages(order.SubjectVouched))
		}
		expectEqual(t, "before the first checkpoint", tell(), 0)
		sign, key := newCheckpoints(t)
		r.a.saw(t.Context(), r.bus, signedCheckpoint{note: sign(3, "a"), key: key})
		r.bus.broken[order.SubjectVouched] = true
		expectEqual(t, "the first attempt", tell(), 1)
		r.bus.repair(order.SubjectVouched)
		expectEqual(t, "the second attempt", tell(), 1)
		r.sleep(ringLease / 2)
		expectEqual(t, "the same checkpoint soon after", tell(), 0)
		r.sleep(ringLease / 2)
		expectEqual(t, "the same checkpoint later", tell(), 1)
	})
}

func TestPeers_BoundTheirMemory(t *testing.T) {
	t.Parallel()
	var p peers
	for n := range peersKept + 1 {
		name := strconv.Itoa(n)
		p.put(name, order.Vouched{Gateway: name})
		p.met(name, noon)
		p.key(name, "key")
		p.learn(map[string]string{name: "key", "unrequested": "key"})
	}
	p.again(peerStatement{Gateway: "another"}, noon)
	expectEqual(t, "waiting", len(p.waiting), peersWaiting)
	expectEqual(t, "with their own name", len(p.own), peersKept)
	expectEqual(t, "heard since the reset", p.count(), 1)
	expectEqual(t, "keys since the reset", len(p.keys), 1)

	p.put("0", order.Vouched{Gateway: "0", Note: "newer"})
	expectEqual(t, "a replaced statement", p.waiting["0\x000"].Note, "newer")
	expectEqual(t, "one round", len(p.take(noon)), peersAtOnce)

	for n := range order.MaxPeers + 1 {
		p.key(strconv.Itoa(n), "key")
	}
	expectEqual(t, "requested keys", len(p.ask()), order.MaxPeers)
}

func TestPeers_WaitForTheirNextCheck(t *testing.T) {
	t.Parallel()
	for _, speaker := range []string{"", "gw-2"} {
		var p peers
		p.put(speaker, order.Vouched{Gateway: "gw-2", Note: "older"})
		older := p.take(noon)[0]
		p.put(speaker, order.Vouched{Gateway: "gw-2", Note: "newer"})
		later := noon.Add(time.Second)
		p.again(older, later)
		expectEqual(t, "too early", p.take(noon), nil)
		expectEqual(t, "in time", p.take(later), []peerStatement{{order.Vouched{Gateway: "gw-2", Note: "newer"}, later}})
	}
}
