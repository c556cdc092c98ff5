package limit

import (
	"maps"
	"slices"
)

// Expect names gateways whose counts are needed, such as those that took part before a restart.
// Nothing is admitted until each of them has sent all its counts, or until [Silent] has passed
// since the start. After that time, Expect does nothing.
func (f *Fleet) Expect(names ...string) {
	if f.lived-f.started >= int64(Silent) {
		return
	}
	for _, name := range names[:min(len(names), maxPeers)] {
		f.expected[name] = true
		f.l.lacking.Store(true)
	}
}

// arrived notes that a gateway has sent all its counts.
func (f *Fleet) arrived(name string) {
	if delete(f.expected, name); len(f.expected) == 0 {
		f.expectNone()
	}
}

func (f *Fleet) expectNone() {
	if clear(f.expected); f.l.lacking.Load() { // avoids writes to memory that all calls share
		f.l.lacking.Store(false)
	}
}

// Peers returns how many other gateways take part.
func (f *Fleet) Peers() (n int) {
	for _, p := range f.peers {
		if p.live {
			n++
		}
	}
	return n
}

// mayReturn reports whether a gateway has been heard, and does not count as lost yet.
func (f *Fleet) mayReturn(name string) bool {
	p := f.peers[name]
	return p != nil && p.heard != 0
}

// hasHeardAllOf reports whether a gateway has sent all its counts since it last started or was silent. That always holds
// for this gateway itself.
func (f *Fleet) hasHeardAllOf(name string) bool {
	p := f.peers[name]
	return name == f.name || p != nil && p.hasToldAll
}

// Known returns the sorted names of the gateways that take part or are expected: what to pass to
// [Fleet.Expect] after a restart.
func (f *Fleet) Known() []string {
	names := slices.Collect(maps.Keys(f.expected))
	for name, p := range f.peers {
		if p.live && !f.expected[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// sortsFirst reports whether no gateway that takes part has a name before this one's.
func (f *Fleet) sortsFirst() bool {
	for _, p := range f.peers {
		if p.live && p.name < f.name {
			return false
		}
	}
	return true
}

// idle reports whether the gateway begins no rounds, because for ten seconds nothing was counted and no
// gateway has come or gone. The open round stays valid meanwhile.
func (f *Fleet) idle() bool {
	active := f.retell || f.l.Len() > 0
	for _, p := range f.peers {
		active = active || p.heard != 0 && (!p.live || p.late)
	}
	if active {
		f.woken = f.lived
	}
	return f.lived-f.woken > int64(recovers)
}

// dropSilent leaves out the gateways that have sent nothing for [Silent], and reports whether none
// is left.
func (f *Fleet) dropSilent(idle bool) (lonely bool) {
	lonely = true
	for _, p := range f.peers {
		if idle && p.live {
			p.heard = f.lived
		}
		silence := f.lived - p.heard
		if p.live = p.live && silence <= int64(Silent); p.live {
			lonely = false
		} else if p.heard != 0 && silence > int64(lost) {
			f.forget(p)
		}
	}
	return lonely
}
