package main

import (
	"fmt"
	"time"
)

// holdSlowStreams opens n streams of the model that stopOrder stops. With providerRole, they last for 25 minutes.
func holdSlowStreams(t *target, n int) (*crowd, error) {
	const body = `{"model":"sim-large","stop_sequences":["ms=5000"],"stream":true,"max_tokens":1000,"messages":[{"role":"user","content":"Hello"}]}`
	return hold([]string{t.addr}, t.request(agentPath, body), n)
}

// timeStop stops the model of some streams, and returns the time until all their clients had read the stop's error.
// The model is served again when it returns.
func (p *realPlane) timeStop(streams *crowd) (time.Duration, error) {
	if err := streams.expectEnd(); err != nil {
		return 0, err
	}
	id, at, err := p.correct(stopOrder)
	if err != nil {
		return 0, err
	}
	if err := streams.wait(patience); err != nil {
		return 0, err
	}
	ends := streams.endings(at.sent)
	if ends.typed < len(streams.all) {
		return 0, fmt.Errorf("only %d of %d streams ended with the stop's error", ends.typed, len(streams.all))
	}
	lift := request("/api/v1/corrections/"+id+"/lift?wait=30s", p.hello.Token, `{"reason":"benchmark"}`)
	return worst(ends.read), p.api.call(lift, nil)
}
