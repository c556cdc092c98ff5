package limit

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"testing"
	"time"

	"andon/internal/domain/counts"
)

// bookedNetwork is a network with a control plane. Every request and reply is encoded.
type bookedNetwork struct {
	*network
	book *counts.Book
}

func newBookedNetwork(t *testing.T, size int) *bookedNetwork {
	w := &bookedNetwork{newNetwork(t, 0), counts.NewBook()}
	w.now = int64(1000 * time.Hour)
	w.grow(size)
	return w
}

func (w *bookedNetwork) ask(h *host, r counts.Request) *counts.Reply {
	r.Gateway, r.Boot = h.self.Name, h.self.Boot
	data, _ := json.Marshal(r)
	request, err := counts.DecodeRequest(data)
	if err != nil {
		w.t.Fatal(err)
	}
	data, _ = json.Marshal(w.book.Apply(request, time.Unix(0, w.now), nil))
	reply := new(counts.Reply)
	if err := json.Unmarshal(data, reply); err != nil {
		w.t.Fatal(err)
	}
	return reply
}

func (w *bookedNetwork) running() []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.down })
}

func (w *bookedNetwork) saveAll() {
	for _, h := range w.running() {
		w.ask(h, counts.Request{Own: h.l.TakeUnsaved(h.l.Now(w.now), false)})
	}
}

// settle lets the gateways notice who has come and gone, and load again.
func (w *bookedNetwork) settle() {
	w.pass(Silent+2*time.Second, nil)
	for _, h := range w.running() {
		if h.Roster() != (Roster{}) {
			live, silent := h.ListPeers(w.now)
			h.Adopt(w.ask(h, counts.Request{Heard: silent, Load: true, Except: append(live, h.self.Name)}), w.now)
		}
	}
}

// join starts a gateway without a disk.
func (w *bookedNetwork) join(name string) *host {
	h := w.start(name, New())
	reply := w.ask(h, counts.Request{Load: true})
	for _, holder := range reply.Holders {
		if holder.Name == name {
			h.l.Inherit(holder.Records, w.now)
		}
	}
	h.Adopt(reply, w.now)
	w.pass(networkStep, nil)
	return h
}

// replaceAll kills all gateways, and starts as many whose names begin with prefix.
func (w *bookedNetwork) replaceAll(prefix string) (first *host) {
	old := w.running()
	for _, h := range old {
		h.down = true
	}
	for i := range old {
		w.join(fmt.Sprint(prefix, i))
	}
	w.settle()
	return w.running()[0]
}

func forBothFleets(t *testing.T, test func(w *bookedNetwork)) {
	t.Parallel()
	for _, size := range []int{3, SmallFleet + 2} {
		t.Run(fmt.Sprint(size, " gateways"), func(t *testing.T) {
			t.Parallel()
			test(newBookedNetwork(t, size))
		})
	}
}

func TestAdopt_ReplacingAllGatewaysCountsEverythingOnce(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		h := w.hosts[0]
		for _, prefix := range []string{"gw-", "pod-", "pod-", "gw-"} { // Some names return.
			w.want("admitted before the replacement", w.burst(h.l, 20, hourly), 20)
			w.saveAll()
			h = w.replaceAll(prefix)
		}
		w.want("admitted at the end", w.burst(w.running()[1].l, 100, hourly), 20)
	})
}

func TestAdopt_PeersSaveWhatAGatewayCouldNot(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		killed := w.hosts[2]
		w.burst(killed.l, 30, hourly)
		w.saveAll()
		w.burst(killed.l, 30, hourly) // A gateway of an earlier release saves nothing at all.
		w.pass(2*time.Second, nil)
		killed.down = true
		w.settle()
		w.want("admitted", w.burst(w.replaceAll("pod-").l, 100, hourly), 40)
	})
}

func TestAdopt_AGatewayThatWasCutOffCountsOnce(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		h := w.hosts[2]
		w.burst(h.l, 30, hourly)
		w.saveAll()
		h.cut = true
		w.settle()
		h.cut = false
		w.settle()
		w.want("admitted where it was cut off", w.burst(h.l, 30, hourly), 30)
		w.pass(2*time.Second, nil)
		w.want("admitted elsewhere", w.burst(w.hosts[1].l, 100, hourly), 40)
	})
}

// A gateway that was frozen has not noticed any silence, so it does not announce its counts again.
func TestAdopt_AGatewayThatWasFrozenKeepsItsCounts(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		frozen := w.hosts[2]
		w.burst(frozen.l, 30, hourly)
		w.pass(2*time.Second, nil)
		w.saveAll()
		frozen.down = true
		w.settle()
		frozen.down = false
		w.settle()
		w.settle()
		w.want("admitted elsewhere", w.burst(w.hosts[1].l, 100, hourly), 70)
	})
}

func TestAdopt_CountsExpireWithTheirWindow(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		spec := Spec{100, 30 * time.Second}
		w.burst(w.hosts[2].l, 60, spec)
		w.pass(15*time.Second, nil)
		w.burst(w.hosts[2].l, 40, spec)
		w.saveAll()
		h := w.replaceAll("pod-")
		w.want("admitted within the window", w.burst(h.l, 100, spec), 0)
		w.pass(10*time.Second, nil)
		w.want("admitted after the first burst has left it", w.burst(h.l, 100, spec), 60)
	})
}

func TestAdopt_MergedGatewaysCountOnce(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		left := w.hosts[2]
		w.burst(left.l, 30, hourly)
		w.saveAll()
		w.ask(left, counts.Request{Final: true, Released: true})
		left.down = true
		w.settle()
		w.book.Tidy(time.Unix(0, w.now).Add(11*time.Minute), nil)
		if reply := w.ask(w.hosts[0], counts.Request{Load: true}); len(reply.Merged) != 1 {
			w.t.Fatalf("merged: %v", reply.Merged)
		}
		w.settle()
		back := w.join(left.self.Name)
		w.settle()
		w.want("admitted under the same name", w.burst(back.l, 30, hourly), 30)
		w.pass(2*time.Second, nil)
		w.want("admitted elsewhere", w.burst(w.hosts[1].l, 100, hourly), 40)
	})
}

func TestAdopt_DistinctValuesCountOnce(t *testing.T) {
	forBothFleets(t, func(w *bookedNetwork) {
		admit := func(h *host, users ...string) int {
			before := len(w.admitted.hits)
			for _, user := range users {
				w.request(h.l, "", Spec{3, time.Hour}, Ask{N: 1, Each: true, Value: user})
				w.pass(time.Second, nil)
			}
			w.saveAll()
			return len(w.admitted.hits) - before
		}
		w.want("first users", admit(w.hosts[0], "u-1")+admit(w.hosts[1], "u-1", "u-2"), 3)
		w.want("a known user", admit(w.replaceAll("pod-"), "u-1"), 1)
		w.settle()
		w.want("new users", admit(w.replaceAll("pod-"), "u-3", "u-4"), 1)
		w.want("all known users", admit(w.replaceAll("gw-"), "u-5", "u-1", "u-2", "u-3"), 3)
	})
}

func TestFinish_GivesBackPlaces(t *testing.T) {
	t.Parallel()
	w := newNetwork(t, 2)
	leaving, spec := w.hosts[0], Spec{Limit: 1}
	var place Grant
	w.pass(time.Second, func() {
		if g, _, ok := leaving.l.Take(Key{Rule: "c-1"}, spec, w.now, Ask{N: 1}); ok {
			place = g
		}
	})
	w.want("admitted while the place is taken", w.burst(w.hosts[1].l, 1, spec), 0)
	place.Free(w.now)
	w.postWords(leaving.Finish(w.now).Words)
	leaving.down = true
	w.pass(Silent+time.Second, nil)
	w.want("admitted afterwards", w.burst(w.hosts[1].l, 1, spec), 1)
}
