package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

const stopOrder = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"benchmark"}`

// stopper is a group of proxies with the command that ends their streams, and its rounds so far.
type stopper struct {
	name    string
	proxies []*target
	command func() (moment, error)

	// For each round, since the command was sent:
	read    []time.Duration // p99 of when clients have read the end
	drained []time.Duration // the provider has no open stream
	untyped int             // streams that ended without the typed event
}

// stopOnce holds n streams, sends the command, and waits until all of them have ended, also on the
// provider's side.
func stopOnce(b *bench, s *stopper, sim *target, req []byte, n int) error {
	addrs := slicesx.Map(s.proxies, func(t *target) string { return t.addr })
	c, err := hold(addrs, req, n)
	if err != nil {
		return err
	}
	defer c.close()
	time.Sleep(pick(b, 500*time.Millisecond, 150*time.Millisecond, 150*time.Millisecond)) // let the streams run for a while first
	if got, err := active(sim.addr); err != nil || got != n {
		return errors.Join(fmt.Errorf("the provider has %d streams open, not %d", got, n), err)
	}
	if err := c.expectEnd(); err != nil {
		return err
	}
	var at moment
	err = b.profiled(fmt.Sprintf("stop-%d", n), func() error {
		if at, err = s.command(); err != nil {
			return err
		}
		return c.wait(patience)
	}, children(s.proxies)...)
	if err != nil {
		return err
	}
	gone, err := drained(sim.addr)
	if err != nil {
		return fmt.Errorf("wait for the provider's side: %w", err)
	}
	e := c.endings(at.sent)
	s.drained = append(s.drained, gone.Sub(at.sent))
	s.read = append(s.read, quantile(e.read, 0.99))
	s.untyped += n - e.typed
	return nil
}

func stopRow(b *bench) (*result, error) {
	return b.stops(1000, 1, 100*time.Millisecond, pick(b, 9, 3, 1), 0.6)
}

func stop10kRow(b *bench) (*result, error) {
	return b.stops(min(pick(b, 10_000, 3000, 10_000), int(b.files)-1000), 3, time.Second, pick(b, 3, 1, 1), 0.6)
}

// stops ends n streams that are spread over several gateways, and over as many HAProxy processes, in
// turns.
func (b *bench) stops(n, gateways int, interval time.Duration, rounds int, bound float64) (*result, error) {
	provider, err := b.provider("sim")
	if err != nil {
		return nil, err
	}
	p, err := b.control(idleCorrections)
	if err != nil {
		return nil, err
	}
	own := &stopper{name: andon, command: func() (moment, error) {
		id, at, err := p.correct(stopOrder)
		if err != nil {
			return at, err
		}
		return at, errors.Join(p.enforced(id, gateways), p.lift(id))
	}}
	if own.proxies, err = b.fleet(p, gateways, provider.addr); err != nil {
		return nil, err
	}
	stoppers := []*stopper{own}
	if b.against == "" {
		if theirs, err := haproxies(b, gateways, provider.addr); err == nil {
			stoppers = append(stoppers, theirs)
		} else if !absent(err) {
			return nil, err
		}
	}
	req := request(chatPath, p.key(), streamBody(fmt.Sprintf("tokens=100000 interval=%s", interval)))
	for range b.upTo(rounds) {
		for _, s := range stoppers {
			if err := stopOnce(b, s, provider, req, n); err != nil {
				return nil, fmt.Errorf("%s: %w %s", s.name, err, s.proxies[0].child.errs)
			}
		}
		slices.Reverse(stoppers)
		b.tick()
	}
	read, closed := map[string]float64{}, map[string]float64{}
	for _, s := range stoppers {
		read[s.name], closed[s.name] = float64(median(s.read)), float64(median(s.drained))
	}
	r := &result{detail: fmt.Sprintf("From the command until clients have read the end of streams that have an event every %s. Andon gets a hard stop over its API, and sends "+
		"each client a typed error. HAProxy gets `shutdown sessions server`, and only closes the connections.", interval)}
	if gateways > 1 {
		r.detail = fmt.Sprintf("The same on %d gateways or HAProxy processes, with an event every %s.", gateways, interval)
	}
	r.add(figure{what: words.Number(int64(n)) + streamsEnded, unit: nanoseconds, of: read, peer: haproxy, bound: bound}).
		require(own.untyped == 0, "%d streams had no typed end", own.untyped)
	r.add(figure{what: providerClosed, unit: nanoseconds, of: closed})
	return r, nil
}

// haproxies starts n HAProxy processes, whose command goes to all of them at once.
func haproxies(b *bench, n int, provider string) (*stopper, error) {
	s := &stopper{name: haproxy}
	for range n {
		t, err := b.haproxy(provider)
		if err != nil {
			return nil, err
		}
		s.proxies = append(s.proxies, t)
	}
	s.command = func() (moment, error) {
		var wg sync.WaitGroup
		errs, sent := make([]error, n), time.Now()
		for i, t := range s.proxies {
			wg.Go(func() { errs[i] = shutdownSessions(t.admin) })
		}
		wg.Wait()
		return moment{sent, time.Now()}, errors.Join(errs...)
	}
	return s, nil
}

// shutdownSessions ends all sessions of HAProxy's server.
func shutdownSessions(socket string) error {
	c, err := net.Dial("unix", socket)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := io.WriteString(c, "shutdown sessions server provider/s1\n"); err != nil {
		return err
	}
	said, err := io.ReadAll(c)
	if err == nil && len(said) > 1 {
		err = fmt.Errorf("HAProxy says %q", said)
	}
	return err
}
