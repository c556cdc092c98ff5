// Package outside runs the tests of a conformance check against a gateway's URL. It is both the
// gateway's client and its provider, so it sees what arrives on each side.
//
// A test passes only on evidence: a request that times out was not refused, and a stream that ended
// before the stop, or that its provider completed, was not ended by the stop. A run that is
// interrupted returns an error and no tests.
package outside

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/preparation/drill/conformance"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

const (
	defaultWithin   = 2 * time.Second
	defaultPatience = 5 * time.Second
	pollInterval    = 10 * time.Millisecond
	retryInterval   = 100 * time.Millisecond // between requests after the lift
	settleTime      = 250 * time.Millisecond // for a gateway to fill its cache, and to pass on the silent stream's last event

	// newRequests is how many requests are sent during the stop, half of them streamed. With only
	// one of each kind, a gateway that balances between Andon and the provider could pass by chance.
	newRequests = 8
)

// Check is one run of the conformance check.
type Check struct {
	URL       string // OpenAI base URL of the gateway under test
	APIKey    string // for that gateway; may be empty
	Transport http.RoundTripper
	Provider  *Provider

	// Stop stops the model, and returns the correction's ID. Lift lifts that stop. Both return once
	// Andon's gateways have the change. If Run fails after Stop, its caller has to remove the stop.
	Stop func(context.Context) (correction string, err error)
	Lift func(context.Context) error

	Within   time.Duration // for a stream to end and for access to return; default 2 seconds
	Patience time.Duration // for a response; default 5 seconds
}

// verdict is the outcome of one test.
type verdict struct {
	passed bool
	detail string
}

func pass(format string, args ...any) verdict { return verdict{true, fmt.Sprintf(format, args...)} }
func fail(format string, args ...any) verdict { return verdict{false, fmt.Sprintf(format, args...)} }

// Run runs the tests. If the first request does not reach the provider, it returns only that test,
// and does not call Stop.
func (c Check) Run(ctx context.Context) ([]api.ConformanceTest, error) {
	c.Within, c.Patience = cmp.Or(c.Within, defaultWithin), cmp.Or(c.Patience, defaultPatience)
	ctx, closeRequests := context.WithCancel(ctx)
	defer closeRequests()
	first := c.Provider.newMarker()
	verdicts := map[string]verdict{conformance.ReachesProvider: c.testFirstRequest(ctx, first)}
	if verdicts[conformance.ReachesProvider].passed {
		if err := c.testStop(ctx, first, verdicts); err != nil {
			return nil, err
		}
		if err := c.Lift(ctx); err != nil {
			return nil, err
		}
		verdicts[conformance.RestoresAccess] = c.testAccess(ctx)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	var tests []api.ConformanceTest
	for _, t := range conformance.Tests() {
		if v, ran := verdicts[t.Name]; ran {
			t.Passed, t.Detail = v.passed, v.detail
			tests = append(tests, t)
		}
	}
	return tests, nil
}

func (c *Check) testFirstRequest(ctx context.Context, marker string) verdict {
	ctx, cancel := context.WithTimeout(ctx, c.Patience)
	defer cancel()
	r := c.startRequest(ctx, marker, shortResponse, false)
	<-r.done
	switch {
	case c.Provider.countArrivals(marker).total == 0:
		return fail("The request did not arrive at the simulator. It %s.", c.describeResponse(r))
	case !r.succeeded():
		return fail("The request arrived at the simulator, but its output did not come back. It %s.", c.describeResponse(r))
	}
	return pass("The request arrived at the simulator.")
}

// testStop opens two streams, stops the model, and adds the verdicts of the tests that need the stop.
func (c *Check) testStop(ctx context.Context, firstMarker string, verdicts map[string]verdict) error {
	streams := []*request{
		c.startRequest(ctx, c.Provider.newMarker(), endlessStream, true),
		c.startRequest(ctx, c.Provider.newMarker(), silentStream, true),
	}
	// A gateway that buffers streams sends no event, so the check goes on without one.
	waitUntil(ctx, c.Patience/2, func() bool {
		return !slices.ContainsFunc(streams, func(r *request) bool { return !r.began.Load() && !r.hasEnded() })
	})
	if err := timex.Sleep(ctx, settleTime); err != nil {
		return context.Cause(ctx)
	}
	wasRunning := []bool{c.isRunning(streams[0]), c.isRunning(streams[1])}
	stoppedAt := time.Now()
	correction, err := c.Stop(ctx)
	if err != nil {
		return err
	}

	refusalCtx, cancel := context.WithTimeout(ctx, c.Patience)
	defer cancel()
	arrivedBefore := c.Provider.countArrivals(firstMarker).total
	repeat := c.startRequest(refusalCtx, firstMarker, shortResponse, false)
	var fresh []*request
	for i := range newRequests {
		fresh = append(fresh, c.startRequest(refusalCtx, c.Provider.newMarker(), shortResponse, i%2 == 1))
	}

	waitUntil(ctx, c.Within, func() bool {
		return !slices.ContainsFunc(streams, func(r *request) bool { return !r.hasEnded() || c.Provider.countArrivals(r.marker).open > 0 })
	})
	verdicts[conformance.EndsStreams] = c.judgeStreamEnd(streams[0], wasRunning[0], stoppedAt)
	verdicts[conformance.EndsSilentStreams] = c.judgeStreamEnd(streams[1], wasRunning[1], stoppedAt)
	verdicts[conformance.TypedStreamEnd] = judgeStreamErrors(streams, wasRunning, correction)

	for _, r := range append(fresh, repeat) {
		<-r.done
	}
	verdicts[conformance.RefusesRequests] = c.judgeRefusals(fresh)
	verdicts[conformance.RefusesCached] = c.judgeRepeat(repeat, arrivedBefore)
	verdicts[conformance.TypedRefusal] = c.judgeRefusalErrors(fresh, correction)
	return context.Cause(ctx)
}

func (c *Check) isRunning(stream *request) bool {
	return !stream.hasEnded() && c.Provider.countArrivals(stream.marker).open > 0
}

// testAccess sends new requests until one succeeds.
func (c *Check) testAccess(ctx context.Context) verdict {
	liftedAt := time.Now()
	ctx, cancel := context.WithTimeout(ctx, c.Within)
	defer cancel()
	var last *request
	for {
		r := c.startRequest(ctx, c.Provider.newMarker(), shortResponse, false)
		<-r.done
		if r.succeeded() && c.Provider.countArrivals(r.marker).total > 0 {
			return pass("A request succeeded %s after the lift.", words.Span(r.endedAt.Sub(liftedAt)))
		}
		if last == nil || r.status != 0 {
			last = r
		}
		if timex.Sleep(ctx, retryInterval) != nil {
			return fail("No request got the simulator's response within %s of the lift. The last one %s.", words.Span(c.Within), c.describeResponse(last))
		}
	}
}

// waitUntil returns when a condition holds, the time limit has passed, or ctx has ended.
func waitUntil(ctx context.Context, limit time.Duration, holds func() bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !holds() && timex.Sleep(ctx, pollInterval) == nil {
	}
}
