package main

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"
)

const (
	pacedStreams = 100
	pacedPause   = 5 // milliseconds between events
)

// pace holds the times that one sender has measured.
type pace struct{ first, delays []time.Duration }

// readStream sends one request, and notes when its first event arrives and how long its events were on their way.
func (p *pace) readStream(s *sender) error {
	isFirst := true
	return s.send(func(part []byte, after time.Duration) {
		if isFirst && len(part) > 0 {
			p.first, isFirst = append(p.first, after), false
		}
		_, rest, _ := bytes.Cut(part, []byte(stamped)) // The first event in a part has waited longest.
		if stamp, _, whole := bytes.Cut(rest, []byte(`"`)); whole {
			at, _ := strconv.ParseInt(string(stamp), 10, 64)
			p.delays = append(p.delays, time.Since(time.Unix(0, at)))
		}
	})
}

// pacedRow measures streams that run at a model's speed. The callers start one after the other with a request that
// is not timed, so that all streams are running when each sends its second request.
func pacedRow(b *bench) (*result, error) {
	f, err := b.contenders("provider")
	if err != nil {
		return nil, err
	}
	ts, senders := append(slices.Clone(f.proxies), f.provider), map[*target][]*sender{}
	if b.against != "" {
		ts = f.proxies
	}
	for _, t := range ts {
		warming, err := b.connect(t, agentWorkload(), http1, pacedStreams)
		if err == nil {
			_, err = flood(warming, 0) // The proxy opens its connections to the provider.
		}
		if err == nil {
			senders[t], err = b.connect(t, agentLoad(pacedPause, callerMark), http1, pacedStreams)
		}
		if err != nil {
			return nil, t.explain(err)
		}
	}
	const lasting = agentEvents * pacedPause * time.Millisecond
	first, delay, cost := samples{}, samples{}, samples{}
	err = b.rounds("agent-paced", pick(b, 5, 2, 1), ts, nil, func(t *target) error {
		paces, before := make([]pace, pacedStreams), t.spent()
		err := together(senders[t], func(i int, s *sender) error {
			time.Sleep(lasting * time.Duration(i) / pacedStreams)
			if err := s.send(nil); err != nil {
				return err
			}
			return paces[i].readStream(s)
		})
		var all pace
		for _, p := range paces {
			all.first, all.delays = append(all.first, p.first...), append(all.delays, p.delays...)
		}
		first.add(t.name, float64(median(all.first)))
		delay.add(t.name, float64(quantile(all.delays, 0.99)))
		cost.add(t.name, float64(t.spent()-before)/(2*pacedStreams))
		return err
	})
	if err != nil {
		return nil, err
	}
	r := &result{detail: fmt.Sprintf("%d such requests at once, with an event every %d ms. Without a proxy, the first event takes %s.",
		pacedStreams, pacedPause, nanoseconds(median(first[direct])))}
	if b.against == "" {
		r.add(figure{what: firstEvent, unit: nanoseconds, of: first.added().medians(), peer: envoy, bound: 1.3})
	} else {
		r.add(figure{what: "time to the first event, p50", unit: nanoseconds, of: first.medians()})
	}
	r.add(figure{what: requestCPU, unit: nanoseconds, of: cost.medians(), peer: envoy, bound: 0.95})
	r.add(figure{what: eventDelay, unit: nanoseconds, of: delay.medians()})
	return r, nil
}
