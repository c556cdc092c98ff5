package gateway

import (
	"slices"
	"time"

	"andon/internal/gateway/autonomy"
	"andon/internal/lib/timex"
)

// longestSessionWait is how long a request waits to learn from other gateways which session it continues.
const longestSessionWait = 250 * time.Millisecond

// shared reports whether other gateways count the call's sessions, too.
func (se *sessionStage) shared() bool { return se.x.probe == nil && se.x.g.counters.Peers() > 0 }

// share tells the other gateways what was added to one of the call's sessions, and which new IDs
// lead to it. It never blocks: if the update is dropped, the session's next one makes up for it.
func (se *sessionStage) share(w work, change autonomy.Use, issued ...uint64) {
	if w.parallel || !se.shared() {
		return
	}
	g := se.x.g
	var begins uint64
	names := slices.Clone(issued)
	for _, name := range se.names.list() {
		switch {
		case g.autonomy.Get(name) != w.of:
		case se.names.begins && !se.names.announced && name == se.names.last():
			begins, se.names.announced = name, true
		default:
			names = append(names, name)
		}
	}
	g.counters.SpreadUpdate(w.of.EncodeUpdate(names, begins, change, g.clock.Mono()))
}

// awaitSession waits briefly if the call continues a response that this gateway does not know. A fast
// client can be here before the update of the gateway that served that response, and would otherwise
// begin a new session with every step.
func (se *sessionStage) awaitSession(c *call) {
	x := se.x
	known := func(name uint64) bool { return x.g.autonomy.Get(name) != nil }
	if len(x.env.Session) == 0 || !se.shared() || slices.ContainsFunc(se.names.list(), known) {
		return
	}
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	for range longestSessionWait / firstLook {
		if timex.Sleep(ctx, firstLook) != nil || slices.ContainsFunc(se.names.list(), known) {
			return
		}
	}
}
