package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// patience is how long a round of a load, a sample or the set-up may take.
const patience = 2 * time.Minute

// mostLeftOut is the share of its rounds that a steady load may leave out.
const mostLeftOut = 0.05

// plainRoundsAtOnce lets the steady load keep its rate while both cores are busy for a moment, such as with a garbage
// collection. Its calls then take longer, but real callers would not send fewer.
const plainRoundsAtOnce = 8

// load is one kind of work that is begun at a fixed rate.
type load struct {
	name     string
	every    time.Duration
	together int // the most rounds that run at once; one that is due beyond that is left out
	round    func(ctx context.Context, n int) error

	// isSteady says that the rules for growth rely on this load's rate. At a lower rate, bounded tables fill only after
	// the warm-up. At a changing rate, the signal log follows the changes. Both would look like leaks.
	isSteady bool

	mu           sync.Mutex
	done, failed int   // rounds
	first        error // of the failed rounds
	breach       error // the first errGotThrough
}

func (f *fleet) loads() []*load {
	loads := []*load{
		{name: fmt.Sprint(callsEach, " plain calls"), every: 100 * time.Millisecond, together: plainRoundsAtOnce, round: f.plainCalls, isSteady: true},
		{name: fmt.Sprint(refusedEach, " refused calls"), every: 100 * time.Millisecond, together: 4, round: f.refusedCalls},
		{name: "call under a limit", every: 250 * time.Millisecond, together: 4, round: f.limitedCall},
		{name: "stream read to its end", every: 500 * time.Millisecond, together: 8, round: f.wholeStream},
		{name: "stream that hangs up", every: 250 * time.Millisecond, together: 4, round: f.hangUp},
		{name: "stop that cuts streams", every: 5 * time.Second, together: 1, round: f.stopStreams},
		{name: "correction lifted", every: 2 * time.Second, together: 4, round: f.makeAndLift},
		{name: "correction expired", every: 4 * time.Second, together: 4, round: f.letExpire},
		{name: "preview", every: 3 * time.Second, together: 1, round: f.preview},
		{name: "list replaced", every: 10 * time.Second, together: 1, round: f.replaceList},
		{name: "console session", every: 3 * time.Second, together: 4, round: f.console},
		{name: "signal triaged", every: 4 * time.Second, together: 1, round: f.triage},
		{name: "trigger fired, incident closed", every: 15 * time.Second, together: 1, round: f.incident},
		{name: "agent's turn redacted", every: 250 * time.Millisecond, together: 4, round: f.agentTurn},
		{name: "tool call held", every: 5 * time.Second, together: 1, round: f.holdToolCall},
		{name: "step reviewed, recorded and hooked", every: 250 * time.Millisecond, together: 4, round: f.takeCodingStep},
		{name: "session paused, stopped and read", every: 20 * time.Second, together: 1, round: f.stopRogueSession},
		{name: "prompt blocked", every: 20 * time.Second, together: 1, round: f.blockPrompt},
		{name: "call to a cloud", every: 250 * time.Millisecond, together: 4, round: f.callCloud},
		{name: "call that fails over", every: 500 * time.Millisecond, together: 4, round: f.failOver},
		{name: "5 guardrail checks", every: 250 * time.Millisecond, together: 4, round: f.askGuardrail},
		{name: "spans exported", every: 10 * time.Second, together: 1, round: f.awaitSpans},
		{name: "actuator switched", every: 20 * time.Second, together: 1, round: f.switchActuator},
		{name: "incident filed, peer warned", every: 30 * time.Second, together: 1, round: f.reportIncident},
		{name: "report downloaded", every: 5 * time.Second, together: 1, round: f.download},
	}
	if f.envoy != nil {
		loads = append(loads, &load{name: "3 calls through Envoy", every: 250 * time.Millisecond, together: 4, round: f.callEnvoy})
	}
	for _, l := range loads {
		l.every *= time.Duration(f.o.Stretch)
	}
	return loads
}

// run begins rounds until end is closed, at least one, and waits for them. If ctx ends they are
// given up, and not counted. The first failure is printed.
func (l *load) run(ctx context.Context, end <-chan struct{}, print io.Writer) {
	var rounds sync.WaitGroup
	defer rounds.Wait()
	tick := time.NewTicker(l.every)
	defer tick.Stop()
	slots := make(chan struct{}, l.together)
	for n := 0; ; n++ {
		select {
		case slots <- struct{}{}:
			rounds.Go(func() {
				defer func() { <-slots }()
				bounded, cancel := context.WithTimeout(ctx, patience)
				defer cancel()
				if err := l.round(bounded, n); ctx.Err() == nil && l.count(err) {
					fmt.Fprintf(print, "a round of %q has failed: %v\n", l.name, err)
				}
			})
		default:
		}
		select {
		case <-tick.C:
		case <-end:
			return
		}
	}
}

// count counts a round, and reports whether it is the first that has failed.
func (l *load) count(err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.done++
		return false
	}
	l.failed++
	if l.first == nil {
		l.first = err
	}
	if l.breach == nil && errors.Is(err, errGotThrough) {
		l.breach = err
	}
	return l.failed == 1
}

func (l *load) counts() (done, failed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.done, l.failed
}

// checkRate returns an error if a steady load has left out too many of the rounds that were due in a run.
func (l *load) checkRate(took time.Duration) error {
	done, failed := l.counts()
	begun := done + failed
	due := int(took / l.every)
	if !l.isSteady || float64(due-begun) <= mostLeftOut*float64(due) {
		return nil
	}
	return fmt.Errorf("growth cannot be judged, because only %d of %d rounds of %q were sent. "+
		"Repeat the test on two idle cores. If this machine has kept the rate before, look for a slowdown in Andon. "+
		"Otherwise, lower the rate with make soak STRETCH=2 or a larger number", begun, due, l.name)
}

// verdict says why a load that has ended did not really happen; nil if it did. judged has the number of
// its successes at each sample after the warm-up, if growth is judged.
func (l *load) verdict(judged []float64) error {
	switch {
	case l.breach != nil:
		return l.breach
	case l.done == 0 && l.failed == 0:
		return errors.New("no round has ended")
	case 10*l.failed > l.done+l.failed:
		return fmt.Errorf("%d of %d rounds failed, the first with: %w", l.failed, l.done+l.failed, l.first)
	}
	if len(judged) > 0 {
		for i, part := range thirds(judged) {
			if part[0] == part[len(part)-1] {
				return fmt.Errorf("no round succeeded in part %d of 3 after the warm-up", i+1)
			}
		}
	}
	return nil
}
