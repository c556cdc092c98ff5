package main

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

func streamBody(directive string) string {
	return fmt.Sprintf(`{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"sim: %s"}],"user":"user-bench"}`, directive)
}

const (
	streamConns  = 16
	streamTokens = 50
)

// streamsOf returns the workload of streams at full speed. It fails unless complete accepts the number
// of each stream's events.
func streamsOf(complete func(events int) bool) workload {
	return func(t *target) func(*client) error {
		req := t.request(streamBody(fmt.Sprintf("tokens=%d", streamTokens)))
		return func(c *client) error {
			n, err := c.stream(req)
			if err == nil && !complete(n) {
				err = fmt.Errorf("a stream of %d tokens had %d events", streamTokens, n)
			}
			return err
		}
	}
}

func streamsRow(b *bench) (*result, error) {
	f, err := b.contenders("sim")
	if err != nil {
		return nil, err
	}
	whole, err := sameEvents(f)
	if err != nil {
		return nil, err
	}
	rate, cost, err := b.rates("streams", b.loaded(f), pick(b, 9, 3, 3), streamConns, pick[time.Duration](b, 300, 100, 200)*time.Millisecond, streamsOf(func(n int) bool { return n == whole }))
	if err != nil {
		return nil, err
	}
	b.clean()
	paces, err := paced(b)
	if err != nil {
		return nil, err
	}
	p50, p99 := map[string]float64{}, map[string]float64{}
	for name, p := range paces {
		p50[name], p99[name] = float64(median(p.delays)), float64(quantile(p.delays, 0.99))
	}
	r := &result{detail: fmt.Sprintf("%d connections; the provider writes each event by itself, as fast as it can, and every event must arrive. The delay is from writing an event to reading it, "+
		"in streams with one every 10 ms. The target includes that Andon neither merges such events nor holds them back.", streamConns)}
	judged := r.add(figure{what: "50-token streams a second", unit: digits, more: true, of: rate, peer: nginx, bound: 1})
	if own, theirs := paces[andon], paces[nginx]; theirs != nil { // a busy machine delays and merges nginx's events, too
		judged.require(p99[andon] <= 2*max(float64(time.Millisecond), p99[nginx]), "events were delayed")
		judged.require(own.merged <= theirs.merged+len(own.delays)/100, "%d of %d events were merged", own.merged, len(own.delays))
	}
	r.add(figure{what: "processor time for a stream", unit: nanoseconds, of: cost})
	r.add(figure{what: "delay of an event, p50", unit: nanoseconds, of: p50})
	r.add(figure{what: "delay of an event, p99", unit: nanoseconds, of: p99})
	return r, nil
}

var (
	callNumber = regexp.MustCompile(`chatcmpl-sim[0-9a-f]{16}`)
	created    = regexp.MustCompile(`"created":[0-9]+`)
)

// sameEvents fetches one stream through every target and compares the events with the
// provider's own. It returns the number of events.
func sameEvents(f *field) (int, error) {
	var want []string
	for _, t := range f.targets {
		got, err := readEvents(t.addr, t.request(streamBody(fmt.Sprintf("tokens=%d", streamTokens))))
		if err != nil {
			return 0, fmt.Errorf("%s: %w", t.name, err)
		}
		if want == nil {
			want = got
		}
		if len(got) != len(want) {
			return 0, fmt.Errorf("%s: %d events instead of %d", t.name, len(got), len(want))
		}
		for i := range got {
			if got[i] != want[i] {
				return 0, fmt.Errorf("%s: event %d is %q instead of %q", t.name, i, got[i], want[i])
			}
		}
	}
	return len(want), nil
}

// readEvents returns the events of one stream, without the parts that differ between calls.
func readEvents(addr string, req []byte) ([]string, error) {
	c, err := dial(addr)
	if err != nil {
		return nil, err
	}
	defer c.close()
	if _, err := c.nc.Write(req); err != nil {
		return nil, err
	}
	h, err := c.receive()
	if err != nil {
		return nil, err
	}
	if h.status != 200 {
		return nil, c.refused(h)
	}
	var text []byte
	if err := c.body(h, func(p []byte) { text = append(text, p...) }); err != nil {
		return nil, err
	}
	text = callNumber.ReplaceAll(text, []byte("chatcmpl-sim"))
	text = created.ReplaceAll(text, []byte(`"created":0`))
	all := strings.SplitAfter(string(text), "\n\n")
	if last := all[len(all)-1]; last != "" {
		return nil, fmt.Errorf("the stream ends inside an event: %q", last)
	}
	return all[:len(all)-1], nil
}

// pace describes how the events of paced streams arrived.
type pace struct {
	delays []time.Duration
	merged int // events that arrived together with others
}

// paced runs paced streams through every target, alternately.
func paced(b *bench) (map[string]*pace, error) {
	f, err := b.contenders("provider")
	if err != nil {
		return nil, err
	}
	tokens := pick(b, streamTokens, 15, 30)
	all := map[string]*pace{}
	var mu sync.Mutex
	return all, b.rounds("paced", pick(b, 2, 1, 1), b.loaded(f), func(t *target) error {
		req := t.request(streamBody(fmt.Sprintf("tokens=%d ms=10", tokens)))
		var wg sync.WaitGroup
		errs := make([]error, streamConns)
		for i := range streamConns {
			wg.Go(func() {
				p, err := readPaced(t.addr, req, tokens)
				errs[i] = err
				mu.Lock()
				defer mu.Unlock()
				if all[t.name] == nil {
					all[t.name] = &pace{}
				}
				all[t.name].delays = append(all[t.name].delays, p.delays...)
				all[t.name].merged += p.merged
			})
			time.Sleep(600 * time.Microsecond) // so that the streams do not send at the same time
		}
		wg.Wait()
		return errors.Join(errs...)
	})
}

var eventEnd = []byte("\n\n")

// readPaced reads one stream of events with times. An event has arrived when its empty line
// has, however chunks are split.
func readPaced(addr string, req []byte, tokens int) (p pace, err error) {
	c, err := dial(addr)
	if err != nil {
		return p, err
	}
	defer c.close()
	if _, err := c.nc.Write(req); err != nil {
		return p, err
	}
	h, err := c.receive()
	if err != nil {
		return p, err
	}
	if h.status != 200 {
		return p, c.refused(h)
	}
	for {
		got := 0
		for {
			i := bytes.Index(c.buf[c.r:c.w], eventEnd)
			if i < 0 {
				break
			}
			event := c.buf[c.r : c.r+i]
			c.r += i + len(eventEnd)
			if bytes.HasSuffix(event, []byte("[DONE]")) {
				if len(p.delays) != tokens {
					return p, fmt.Errorf("%d events of %d arrived", len(p.delays), tokens)
				}
				return p, nil
			}
			_, stamp, ok := bytes.Cut(event, []byte(stamped))
			stamp, _, _ = bytes.Cut(stamp, []byte(`"`))
			at, err := strconv.ParseInt(string(stamp), 10, 64)
			if !ok || err != nil {
				return p, fmt.Errorf("an event without a time: %q", event)
			}
			p.delays = append(p.delays, time.Duration(time.Now().UnixNano()-at))
			got++
		}
		if got > 1 {
			p.merged += got
		}
		if err := c.fill(); err != nil {
			return p, fmt.Errorf("read stream: %w", err)
		}
	}
}
