package main

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// pollPause is how long a poller waits after an answer. Without it, eight pollers would measure
// how long each waits for a core.
const pollPause = 500 * time.Microsecond

// blockRow blocks users one after the other, while a poller at each gateway waits for the first
// refusal.
func blockRow(b *bench) (*result, error) {
	const gateways = 8
	provider, err := b.provider("provider")
	if err != nil {
		return nil, err
	}
	p, err := b.control(idleCorrections)
	if err != nil {
		return nil, err
	}
	gs, err := b.fleet(p, gateways, provider.addr)
	if err != nil {
		return nil, err
	}
	clients := make([]*client, gateways)
	for i, g := range gs {
		if clients[i], err = dial(g.addr); err != nil {
			return nil, err
		}
		defer clients[i].close()
	}
	var last []time.Duration
	err = b.profiled("block", func() error {
		for r := range b.upTo(pick(b, 300, 30, 30)) {
			at, refused, id, err := blockOnce(p, clients, fmt.Sprintf("user-blocked-%d", r))
			if err != nil {
				return err
			}
			last = append(last, slices.MaxFunc(refused, time.Time.Compare).Sub(at.sent))
			if err := p.enforced(id, gateways); err != nil {
				return err
			}
		}
		return nil
	}, append(children(gs), p.child)...)
	if err != nil {
		return nil, err
	}
	b.blockTime = median(last)
	r := &result{detail: "From the command that blocks a user until a client at each gateway has read its first refusal."}
	r.add(figure{what: blockDelay, unit: nanoseconds, of: map[string]float64{andon: float64(b.blockTime)}})
	return r, nil
}

// blockOnce blocks user while every client calls as that user. It returns when each client has
// had its first refusal.
func blockOnce(p *realPlane, clients []*client, user string) (at moment, refused []time.Time, id string, err error) {
	req := request(chatPath, p.key(), fmt.Sprintf(`{"model":"sim-large","messages":[{"role":"user","content":"Hello"}],"user":%q}`, user))
	refused = make([]time.Time, len(clients))
	errs := make([]error, len(clients))
	var wg, ready sync.WaitGroup
	ready.Add(len(clients))
	for i, c := range clients {
		wg.Go(func() {
			until := time.Now().Add(patience)
			for n := 0; ; n++ {
				status, err := c.status(req)
				now := time.Now()
				if n == 0 {
					ready.Done()
				}
				switch {
				case err != nil:
					errs[i] = err
					return
				case status == 403 && n > 0:
					refused[i] = now
					return
				case status != 200:
					errs[i] = fmt.Errorf("a call that was allowed was answered %d", status)
					return
				case now.After(until):
					errs[i] = errors.New("the block has no effect")
					return
				}
				time.Sleep(pollPause)
			}
		})
	}
	ready.Wait()
	id, at, err = p.correct(fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"users":[%q]},"reason":"benchmark"}`, user))
	if err != nil {
		for _, c := range clients {
			c.nc.SetDeadline(time.Now()) // ends the pollers
		}
	}
	wg.Wait()
	return at, refused, id, errors.Join(append(errs, err)...)
}
