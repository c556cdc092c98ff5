package restrict

import (
	"context"
	"fmt"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

const (
	followUsage    = "print progress until the restoration ends or needs an operator"
	followInterval = 500 * time.Millisecond
)

// followRestoration prints the progress of a restoration until it ends or needs an operator. It returns an error
// unless the restoration is done.
func (c *command) followRestoration(ctx context.Context, v *api.Restoration) error {
	id := v.ID
	var printed, awaited string
	if c.Output != "json" && continuesAlone(v) {
		c.Printf("Restoration %s is lifting %s in %s. It continues if you press Ctrl-C.\n", id, words.And(v.Corrections), words.Plural(int64(len(v.Steps)), "stage"))
		for _, w := range v.Warnings {
			c.PrintWarning("%s", term.Prose(w))
		}
		c.PrintUndo(words.AbortRestoration.On(id))
	}
	for continuesAlone(v) {
		if now := describeProgress(v); now != printed && now != "" && c.Output != "json" {
			printed = now
			c.Printf("%s\n", term.Prose(now))
		}
		if isStarved(v) && v.AwaitsTraffic != awaited && c.Output != "json" {
			awaited = v.AwaitsTraffic
			c.printAwaitedTraffic(v)
		}
		latest, err := c.refetchRestoration(ctx, id)
		if err != nil {
			err = fmt.Errorf("stopped following restoration %s, which continues without this command: %w", id, err)
			return term.WithHint(err, words.ShowRestoration.On(id, "--follow"))
		}
		v = &latest
	}
	if c.Output != "json" {
		c.printRestoration(ctx, v, false)
	} else if err := c.JSON(v); err != nil {
		return err
	}
	if v.State != recovery.Done {
		return term.Exits(term.ExitFailed, "the restoration has not finished")
	}
	return nil
}

// trafficPatience is how long --follow watches a stage before it says that requests are missing.
const trafficPatience = 10 * time.Second

// isStarved reports whether the open stage has been waiting for requests for a while.
func isStarved(v *api.Restoration) bool {
	if v.AwaitsTraffic == "" || v.Counts == nil {
		return false
	}
	watched := time.Duration(v.Counts.WatchedMS) * time.Millisecond
	return watched >= min(trafficPatience, 2*time.Duration(v.Steps[v.Step-1].Soak))
}

// printAwaitedTraffic says from whom the open stage needs requests, if it lacks some.
func (c *command) printAwaitedTraffic(v *api.Restoration) {
	if v.AwaitsTraffic == "" {
		return
	}
	c.Printf("%s.\n", words.Capital(v.AwaitsTraffic))
	if isStarved(v) && v.Next.Command == "" {
		c.Printf("To continue without these requests: %s\n", advanceRestoration.On(v.ID))
	}
}

var (
	advanceRestoration = words.NewVerb("restoration.advance", "restorations", "advance")
	resumeRestoration  = words.NewVerb("restoration.resume", "restorations", "resume")
)

// refetchRestoration returns a restoration after a pause.
func (c *command) refetchRestoration(ctx context.Context, id string) (api.Restoration, error) {
	if err := timex.Sleep(ctx, followInterval); err != nil {
		return api.Restoration{}, err
	}
	return term.Fetch(ctx, c.Command, ops.Call(ops.GetRestoration, id))
}

// continuesAlone reports whether a restoration can make progress without an operator.
func continuesAlone(v *api.Restoration) bool {
	if v.State == recovery.Paused {
		return v.Cause == recovery.NoData || v.Cause == recovery.Inconclusive
	}
	return v.Live() && v.State != recovery.Tightened && v.Next.Command == ""
}

// describeProgress returns a line that changes only when the restoration's stage or state does.
func describeProgress(v *api.Restoration) string {
	switch {
	case v.State == recovery.Paused:
		return fmt.Sprintf("Restoration %s is paused until more data arrives: %s.", v.ID, v.Why)
	case len(v.AwaitsGateways) > 0:
		return fmt.Sprintf("Stage %d of %d is waiting for %s to open it. Its soak time does not run until then.", v.Step, len(v.Steps), words.Few(v.AwaitsGateways, 3))
	case v.Step > v.Proven:
		x := &v.Steps[v.Step-1]
		return fmt.Sprintf("Stage %d of %d is open for %s. It can pass after %s and %s.", v.Step, len(v.Steps), x.Whom, x.Soak, words.Plural(x.Needs(), "request"))
	case len(v.Needs) > 0:
		return fmt.Sprintf("Stage %d cannot open yet, because %s.", v.Step+1, words.And(v.Needs))
	}
	return ""
}
