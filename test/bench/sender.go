package main

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// protocol is how callers connect to a proxy.
type protocol int

const (
	http1 protocol = iota // Each caller has a connection.
	http2                 // streamsPerConnection callers share a connection, with Go's own client.
)

const streamsPerConnection = 8

// A sender is one caller, which sends the requests of a workload one after the other.
type sender struct {
	workload
	request, body []byte // The request is in HTTP/1.1, and ends with the body.
	marks         []int  // the offsets of requestMark in body

	exchange func(take func([]byte)) error // sends the request, and passes on the response's body as it arrives
}

var lastMark atomic.Uint32

func writeMarks(body []byte, offsets []int) {
	number := fmt.Sprintf("%0*d", len(requestMark), lastMark.Add(1))
	for _, at := range offsets {
		copy(body[at:], number)
	}
}

func findMarks(body []byte, mark string) (offsets []int) {
	for at := 0; ; at++ {
		i := bytes.Index(body[at:], []byte(mark))
		if i < 0 {
			return offsets
		}
		at += i
		offsets = append(offsets, at)
	}
}

// connect returns n callers of a target, whose connections are open until the row ends.
func (b *bench) connect(t *target, w workload, p protocol, n int) ([]*sender, error) {
	all := make([]*sender, n)
	var shared *http.Transport
	for i := range all {
		s := &sender{workload: w, request: t.request(w.path, w.body)}
		s.body = s.request[len(s.request)-len(w.body):]
		s.marks = findMarks(s.body, requestMark)
		writeMarks(s.body, findMarks(s.body, callerMark))
		if p == http1 {
			c, err := t.dial()
			if err != nil {
				return nil, err
			}
			b.onEnd(c.close)
			s.exchange = func(take func([]byte)) error { return c.call(s.request, take) }
		} else {
			if i%streamsPerConnection == 0 {
				shared = &http.Transport{TLSClientConfig: clientTLS.Clone(), Protocols: new(http.Protocols), MaxConnsPerHost: 1, DisableCompression: true}
				shared.Protocols.SetHTTP2(true)
				b.onEnd(shared.CloseIdleConnections)
			}
			s.useHTTP2(shared, t)
		}
		all[i] = s
	}
	return all, nil
}

func (s *sender) useHTTP2(transport *http.Transport, t *target) {
	header := http.Header{"Authorization": {"Bearer " + t.key}, "Content-Type": {"application/json"}, "Anthropic-Version": {anthropicVersion}}
	buf := make([]byte, 32<<10)
	s.exchange = func(take func([]byte)) error {
		r, err := http.NewRequest(http.MethodPost, "https://"+t.addr+s.path, bytes.NewReader(s.body))
		if err != nil {
			return err
		}
		r.Header = header
		resp, err := transport.RoundTrip(r)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK || resp.TLS.Version != tls.VersionTLS13 {
			text, _ := io.ReadAll(io.LimitReader(resp.Body, 400))
			return fmt.Errorf("status %d over %s: %s", resp.StatusCode, tls.VersionName(resp.TLS.Version), text)
		}
		for err == nil {
			var n int
			n, err = resp.Body.Read(buf)
			take(buf[:n])
		}
		if err == io.EOF {
			return nil
		}
		return err
	}
}

// send sends one request and checks its response. If watch is not nil, it gets each part of the body, with the time
// since the request began.
func (s *sender) send(watch func(part []byte, after time.Duration)) error {
	if len(s.marks) > 0 {
		writeMarks(s.body, s.marks)
	}
	var e events
	began := time.Now()
	err := s.exchange(func(part []byte) {
		if e.take(part); watch != nil {
			watch(part, time.Since(began))
		}
	})
	if err == nil && e.n < s.events {
		err = fmt.Errorf("a stream had %d events instead of %d", e.n, s.events)
	}
	return err
}

// expectStatus sends a short chat request with an API key, and checks the response's status.
func expectStatus(t *target, key string, want int) error {
	c, err := t.dial()
	if err != nil {
		return err
	}
	defer c.close()
	status, body, err := c.exchange(request(chatPath, key, smallBody()))
	if err == nil && status != want {
		return fmt.Errorf("a request got status %d instead of %d: %s", status, want, body)
	}
	return err
}

// callInParallel sends n different requests over several connections. Each must get status 200.
func callInParallel(t *target, connections, n int, makeRequest func(i int) []byte) error {
	errs := make([]error, connections)
	var wg sync.WaitGroup
	for worker := range connections {
		wg.Go(func() {
			c, err := t.dial()
			if err != nil {
				errs[worker] = err
				return
			}
			defer c.close()
			for i := worker; i < n && errs[worker] == nil; i += connections {
				errs[worker] = c.call(makeRequest(i), nil)
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}
