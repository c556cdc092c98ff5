package follow

import (
	"andon/internal/lib/bus"
	"andon/internal/lib/guard"
)

// GuardBus returns a bus that recovers from panics in its callbacks, so that no message, gap or reconnection can end
// the process.
func GuardBus(b Bus, g *guard.Guard) Bus { return guardedBus{b, g} }

type guardedBus struct {
	Bus
	guard *guard.Guard
}

func (b guardedBus) Subscribe(subject string, f func(bus.Msg)) (stop func(), err error) {
	return b.Bus.Subscribe(subject, func(m bus.Msg) {
		b.guard.Do("message on "+subject, func() { f(m) })
	})
}

func (b guardedBus) OnGap(f func(cause error)) {
	b.Bus.OnGap(func(cause error) {
		b.guard.Do("gap on the bus", func() { f(cause) })
	})
}

func (b guardedBus) OnReconnect(f func()) {
	b.Bus.OnReconnect(func() { b.guard.Do("reconnection to the bus", f) })
}
