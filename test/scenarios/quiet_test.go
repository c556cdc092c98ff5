package scenarios

import (
	"cmp"
	"context"
	"flag"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/timex"
	"andon/internal/ops"
	"andon/internal/sim"
)

var quietFor = flag.Duration("quiet", 0, "play healthy traffic for this much virtual time, such as 24h")

// quietCaller is a caller whose requests differ from each other.
type quietCaller struct {
	caller
	change func(d dice, c *caller, elapsed time.Duration)
}

// listQuietCallers returns healthy traffic that resembles an outage in as many ways as possible.
func listQuietCallers(length time.Duration) (all []quietCaller) {
	add := func(c caller, change func(dice, *caller, time.Duration)) {
		c.route = chatRoute
		c.directive = greeting
		c.patience = 15 * time.Minute
		c.seed = uint64(len(all))
		all = append(all, quietCaller{caller: c, change: change})
	}
	for i, org := range organizations {
		add(caller{org: org, model: mainModel, isStreamed: i > 0, interval: 10 * time.Second}, chatWithEmptyTurns)
		add(caller{org: org, model: "thinker", isStreamed: true, interval: 10 * time.Second}, reasonWithPauses)
	}
	for i, org := range organizations[:2] {
		add(caller{org: org, quirk: usesFlex, model: mainModel, options: `,"service_tier":"flex"`, isStreamed: i > 0, interval: 4 * time.Second}, waitForCapacity)
	}
	add(caller{org: "acme", quirk: "breaks", model: mainModel, interval: 2 * time.Second}, func(_ dice, c *caller, elapsed time.Duration) {
		if elapsed > length/3 {
			c.directive = "error=400"
		}
	})
	return all
}

// chatWithEmptyTurns leaves one response in twenty empty, and lets one user in ten cancel a long one.
func chatWithEmptyTurns(d dice, c *caller, _ time.Duration) {
	switch {
	case d.rollPercent(5):
		c.directive = "tokens=0"
	case d.rollPercent(10):
		c.directive = "tokens=20 interval=2s"
		c.patience = d.rollDuration(time.Second, 30*time.Second)
	}
}

// reasonWithPauses lets most responses pause for up to five minutes, and one user in five lose patience.
func reasonWithPauses(d dice, c *caller, _ time.Duration) {
	c.directive += " first=" + d.rollDuration(time.Second, 90*time.Second).String()
	if d.rollPercent(60) {
		c.directive += " pause=" + d.rollDuration(time.Second, 5*time.Minute).String()
	}
	if d.rollPercent(20) {
		c.patience = d.rollDuration(5*time.Second, 2*time.Minute)
	}
}

// waitForCapacity lets the flex tier wait for minutes, fail often, and have no capacity for five minutes in twenty.
func waitForCapacity(d dice, c *caller, elapsed time.Duration) {
	if d.rollPercent(30) || elapsed%(20*time.Minute) > 15*time.Minute {
		c.directive = pickOne(d, "error=429", "error=503")
		return
	}
	c.directive += " first=" + d.rollDuration(time.Second, 3*time.Minute).String()
}

// TestQuietStaysQuiet plays 25 minutes by default. make test-scenarios ONLY=quiet plays a day.
func TestQuietStaysQuiet(t *testing.T) {
	t.Parallel()
	length := cmp.Or(*quietFor, 25*time.Minute)
	w := world{
		{name: mainModel, upstream: east, fallback: spareModel, onFailing: true},
		{name: spareModel, upstream: west},
		{name: "thinker", upstream: north},
	}
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Gateways: 2, Providers: upstreams, Config: w.formatConfig(), IdleTimeout: time.Minute, Log: io.Discard})
		ctx, cancel := context.WithTimeout(t.Context(), length)
		defer cancel()
		var tally quietTally
		var callers sync.WaitGroup
		for _, c := range listQuietCallers(length) {
			key := in.CreateKey(c.org)
			callers.Go(func() { c.run(ctx, in, key, &tally) })
		}
		time.Sleep(length / 2)
		for _, gateway := range in.ListGateways() {
			in.ReplaceGateway(gateway)
		}
		callers.Wait()
		expectQuiet(t, in)
		t.Logf("In %s, callers sent %d requests. %d were served after a pause of over two minutes.", length, tally.sent, tally.servedLate)
		if tally.servedLate == 0 {
			t.Error("no stream has outlasted the balancer's idle timeout")
		}
	})
}

// quietTally counts the requests of all callers.
type quietTally struct {
	mu         sync.Mutex
	sent       int
	servedLate int
}

func (c *quietCaller) run(ctx context.Context, in *apptest.Installation, apiKey string, tally *quietTally) {
	var open sync.WaitGroup
	defer open.Wait()
	began := time.Now()
	d := newDice(c.seed)
	for timex.Sleep(ctx, d.rollDuration(0, 2*c.interval)) == nil {
		next := c.caller
		c.change(d, &next, time.Since(began))
		open.Go(func() { tally.send(ctx, in, apiKey, &next) })
	}
}

func (t *quietTally) send(ctx context.Context, in *apptest.Installation, apiKey string, c *caller) {
	ctx, cancel := context.WithTimeout(ctx, c.patience)
	defer cancel()
	var body []byte
	path, sent := c.formatRequest(0)
	response, err := in.SendRequest(ctx, apiKey, path, sent)
	if err == nil {
		body, err = io.ReadAll(response.Body)
		response.Body.Close()
	}
	planned, _ := sim.ParseDirective("sim: " + c.directive)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sent++
	if err == nil && response.StatusCode == http.StatusOK && c.isComplete(body) && planned.Pause > 2*time.Minute {
		t.servedLate++
	}
}

// expectQuiet fails the test if Andon has paged anyone, or has opened a case about a model that does not serve.
func expectQuiet(t *testing.T, in *apptest.Installation) {
	for _, page := range in.Pager.Taken() {
		t.Errorf("the pager got %s", page.Payload)
	}
	list, err := ops.Do(t.Context(), in.Operator, ops.Call(ops.ListCases))
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range list.Cases {
		t.Errorf("a case was opened: %s", k.Title)
	}
}
