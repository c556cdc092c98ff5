package status

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/syncx"
)

// watch follows the events until Ctrl-C, or an answer that is a refusal.
func (c *command) watch(ctx context.Context, cl *term.Client, last string) error {
	v := &watchView{c: c, cl: cl, states: map[string]string{}}
	if c.Terminal && c.Output != "json" {
		var refresher sync.WaitGroup
		defer refresher.Wait() // Nothing may repaint the screen after the command's last message.
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		refresher.Go(func() { v.refresh(ctx) })
	}
	return cl.Events(ctx, last, func(e apiclient.Event) error { return v.show(ctx, e) }, func(err error) {
		c.Eprintf("%s Lost the connection to the control plane (%v). Reconnecting.\n", term.Warning, err)
	})
}

// watchView shows events: a line each, or below a table that is kept fresh.
type watchView struct {
	c  *command
	cl *term.Client

	states map[string]string // of each point, as last told; only show uses it

	mu          syncx.LongMutex // events and the passing of time both draw
	lines       []string
	problems    []api.WaitingItem // as the control plane last listed them
	problemsErr error             // why the last attempt to read them failed
	hasAsked    bool              // the first attempt has ended
}

const keptLines = 12

func (v *watchView) show(ctx context.Context, e apiclient.Event) error {
	if v.c.Output == "json" {
		_, err := fmt.Fprintf(v.c.Stdout, "%s\n", term.EscapeJSON(bytes.ReplaceAll(e.Data, []byte("\n"), []byte(" "))))
		return err
	}
	v.mu.Lock() // Both line and draw load the names of operators.
	line := v.line(e)
	v.mu.Unlock()
	if line == "" {
		return nil
	}
	if !v.c.Terminal {
		v.c.Printf("%s\n", line)
		return nil
	}
	v.mu.Lock()
	if v.lines = append(v.lines, line); len(v.lines) > keptLines {
		v.lines = v.lines[1:]
	}
	v.mu.Unlock()
	v.draw(ctx)
	return nil
}

// refresh draws now and then, since leases run and gateways fall silent without
// an event.
func (v *watchView) refresh(ctx context.Context) {
	t := time.NewTicker(2 * time.Second)
	defer t.Stop()
	v.draw(ctx) // The tables do not wait for the problems.
	for {
		v.updateProblems(ctx)
		v.draw(ctx)
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

// updateProblems asks the control plane for its problems. That can take as long as the slowest gateway, so it happens
// without the lock, and not for every event.
func (v *watchView) updateProblems(ctx context.Context) {
	problems, err := v.c.fetchProblems(ctx, v.cl)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.hasAsked = true
	v.problemsErr = err
	v.problems = slicesx.Filter(problems, func(item api.WaitingItem) bool { return problem.Find(item.Kind).InWatch })
}

// printProblemsLocked prints the problems, or says that they are unknown, so that silence always means none.
func (v *watchView) printProblemsLocked(w io.Writer) {
	switch {
	case !v.hasAsked:
		v.c.Fprintf(w, "Checking for problems.\n")
	case v.problemsErr != nil:
		v.c.Fprintf(w, "%s Could not read the list of problems, so warnings may be missing (%v). Trying again.\n", term.Warning, v.problemsErr)
	default:
		v.c.warnOfProblems(w, v.problems)
	}
}

// draw repaints the terminal with the state of things and the last events.
func (v *watchView) draw(ctx context.Context) {
	if !v.c.Terminal || v.c.Output == "json" {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	var b bytes.Buffer
	if o, err := v.c.overview(ctx, v.cl); err == nil {
		v.c.printOverview(&b, o)
		v.printProblemsLocked(&b)
	} else {
		v.c.Fprintf(&b, "%v\n", err)
	}
	if ctx.Err() != nil { // Ctrl-C has interrupted the requests, so the previous screen is the better one to leave.
		return
	}
	b.WriteString("\n")
	for _, l := range v.lines {
		fmt.Fprintln(&b, term.Tidy(l))
	}
	fmt.Fprintf(v.c.Stdout, "\x1b[H\x1b[2J%s", b.Bytes())
}
