package status

import (
	"sync"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/order"
)

// checkBudget returns an error unless the API accepts the value of --budget.
func checkBudget(budget time.Duration) error {
	if budget < 0 || budget > order.MaxSearchBudget || budget%time.Second != 0 {
		return term.Usagef("To read all records, however long that takes, export them.",
			"--budget must be a whole number of seconds, from 0s to %s.", order.MaxSearchBudget)
	}
	return nil
}

// showSearchProgress prints how much of its budget a search has used, until stop is first called.
func (c *command) showSearchProgress(budget time.Duration) (stop func()) {
	progress := c.StartProgress()
	done := make(chan struct{})
	var printer sync.WaitGroup
	printer.Go(func() {
		for used := time.Second; used <= budget; used += time.Second {
			select {
			case <-done:
				return
			case <-time.After(time.Second):
				progress.Show("Searching the request records: %s of at most %s", used, budget)
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		printer.Wait()
		progress.Clear()
	})
}

// suggestOlderSearch says how to go on if a search has used up its budget.
func (c *command) suggestOlderSearch(l *api.RequestList, budget time.Duration) {
	if l.UnreadBefore.IsZero() {
		return
	}
	flags := "--until " + l.UnreadBefore.UTC().Format(time.RFC3339Nano)
	if budget < order.MaxSearchBudget {
		flags = "--budget " + order.MaxSearchBudget.String() + " or " + flags
	}
	c.PrintHint("The search got back to %s. To search older requests, use %s", c.Clock(l.UnreadBefore), flags)
}
