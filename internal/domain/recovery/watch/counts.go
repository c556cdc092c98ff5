package watch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	// maxProcessesPerEntry keeps an entry small. Further processes follow in the next one.
	maxProcessesPerEntry = 200

	// An adverse count is saved whenever it has grown by one part in saveGrowth, so a stage writes few entries
	// however many errors it has. Gateways save each error themselves before they report it.
	saveGrowth = 16
)

// whyLost explains, after a gateway's name, why counts of one of its processes may be missing.
var whyLost = map[recovery.ProcessEnd]string{
	recovery.Crashed:   " stopped before saving all its request counts",
	recovery.Restarted: " restarted without its saved request counts",
	recovery.Removed:   " was removed before reporting its final request counts",
	recovery.Untracked: " may have restarted while the control plane was down",
}

// begin starts to follow the count of a record, from what the ledger has of it.
func (w *Watch) begin(r *recovery.Record, in *Input) {
	*w = Watch{passes: w.passes, count: r.Count.Name, processes: map[recovery.ProcessID]*recovery.Process{},
		soaked: r.Count.Soaked, repeated: r.Count.Repeated}
	for id, saved := range r.Count.Processes {
		p := w.process(id)
		p.Counts.Update(&saved.Counts)
		p.End = saved.End
	}
	if r.Count.Soaked > 0 {
		w.findUntracked(r, in)
	}
}

func (w *Watch) process(id recovery.ProcessID) *recovery.Process {
	if w.processes[id] == nil {
		w.processes[id] = &recovery.Process{ProcessID: id}
	}
	return w.processes[id]
}

// takeReports takes in the last heartbeat of each gateway, and finds the processes that have ended.
func (w *Watch) takeReports(r *recovery.Record, in *Input, f *Finding) {
	var missing []string
	current := map[string]string{} // by gateway: the process that has reported, or ""
	closed := map[string]bool{}    // by gateway: whether it has closed the stage by itself
	f.reported = in.Now
	for _, g := range in.Gateways {
		report, ok := g.Stages[w.count]
		if current[g.Name] = ""; ok && w.takeReport(r, &g, &report) {
			current[g.Name], closed[g.Name] = g.Boot, report.Closed
		}
		if !ok {
			f.counting = append(f.counting, g.Name)
		}
		if !ok && !g.Seen.IsZero() && g.running() { // it may get the stage, and crash before it reports on it
			w.process(recovery.ProcessID{Gateway: g.Name, Boot: g.Boot})
		}
		// A late report counts here, because a gateway that gets no lease waits long for the answer to each heartbeat.
		if r.Open && report.IsWaiting() && current[g.Name] != "" && g.Trouble == "" {
			f.Unopened = append(f.Unopened, g.Name)
		}
		switch age := in.Now.Sub(g.Seen); {
		case g.Seen.IsZero():
			missing = append(missing, g.Name+" has not reported yet")
		case age.Abs() > Late:
			missing = append(missing, g.Name+" last reported "+words.Until(g.Seen, in.Now))
		case g.Trouble != "":
			missing = append(missing, g.Name+" "+g.Trouble)
		case !ok:
			missing = append(missing, g.Name+" has not reported on this stage yet")
		case current[g.Name] == "":
			missing = append(missing, g.Name+" has not reported since it stopped")
		case report.Closed:
			f.closed = g.Name
		default:
			f.reported = timex.Earlier(f.reported, madeAfter(&g, &report, in.Now))
		}
	}
	for _, p := range w.processes {
		switch boot, listed := current[p.Gateway]; {
		case p.End != "":
		case !listed:
			p.End = recovery.Removed
		case boot != "" && boot != p.Boot:
			p.End = recovery.Restarted
		case !closed[p.Gateway]:
			f.counting = append(f.counting, p.Gateway)
		}
	}
	if len(in.Gateways) == 0 {
		missing = []string{noGateway}
	}
	f.missing = strings.Join(words.FewItems(missing, 3), ", ")
}

// madeAfter returns a time up to which a report has its gateway's counts.
func madeAfter(g *Gateway, report *order.Stage, now time.Time) time.Time {
	switch {
	case report.After == nil:
		return g.Seen
	case report.After.After(now): // the clock has gone back
		return time.Time{}
	}
	return *report.After
}

// takeReport takes in the report of a gateway, and returns whether the process that made it still runs.
func (w *Watch) takeReport(r *recovery.Record, g *Gateway, report *order.Stage) bool {
	take := func(boot string, counts *order.StageCounts, final bool) *recovery.Process {
		p := w.process(recovery.ProcessID{Gateway: g.Name, Boot: boot})
		if p.Counts.Update(counts); final && !r.Count.Processes[p.ProcessID].Lost() {
			p.End = recovery.Stopped
		}
		return p
	}
	for _, earlier := range report.Earlier[:min(len(report.Earlier), order.MaxEarlierProcesses)] {
		p := take(earlier.Boot, &earlier.Counts, earlier.Final)
		p.End = cmp.Or(p.End, recovery.Crashed)
	}
	return take(g.Boot, &report.StageCounts, report.Final).End == ""
}

// findUntracked looks for gateways of which the ledger names no process. The saved watched time does not count then,
// because nothing shows whether such a gateway has lost counts while the control plane was down.
func (w *Watch) findUntracked(r *recovery.Record, in *Input) {
	tracked := map[string]bool{}
	for id := range r.Count.Processes {
		tracked[id.Gateway] = true
	}
	for _, g := range in.Gateways {
		if !tracked[g.Name] {
			w.process(recovery.ProcessID{Gateway: g.Name}).End = recovery.Untracked
		}
	}
}

// addUp sets the counts of a finding, and says which losses the ledger does not have yet.
func (w *Watch) addUp(r *recovery.Record, f *Finding) {
	f.Counts.Add(&r.Count.Ended)
	for id, p := range w.processes {
		if f.Counts.Add(&p.Counts); r.Count.Processes[id].Lost() {
			continue
		}
		if f.recent.Add(&p.Counts); p.Lost() {
			f.losses = append(f.losses, p.Gateway+whyLost[p.End])
		}
	}
	subtract(&f.recent, &r.Count.Mark)
	f.Counts.Unchecked = f.recent.Unchecked // like missing counts, unchecked calls are made up for by a new soak
	if f.recent.Unchecked > f.recent.Checked {
		f.unread = uncheckedWords(f.recent.Unchecked)
	}
}

// describeLosses joins the reasons why counts may be missing. It returns "" if there are none.
func describeLosses(losses []string) string {
	if len(losses) == 0 {
		return ""
	}
	return "some requests and errors may not have been counted: " + strings.Join(words.FewItems(slicesx.SortUnique(slices.Clone(losses)), 3), ", ")
}

// askToResume returns the reason of a pause for missing counts. The restoration's next step has the command.
func askToResume(losses []string) string {
	return describeLosses(losses) + ". Resume the restoration to watch the stage again for its full soak time"
}

// subtract takes the counts of an earlier time off n. No count falls below zero.
func subtract(n, earlier *order.StageCounts) {
	less := func(a, b int64) int64 { return max(0, a-b) }
	n.Served, n.Errors = less(n.Served, earlier.Served), less(n.Errors, earlier.Errors)
	n.Cut, n.Refused = less(n.Cut, earlier.Cut), less(n.Refused, earlier.Refused)
	n.Finds, n.Checked, n.Unchecked = less(n.Finds, earlier.Finds), less(n.Checked, earlier.Checked), less(n.Unchecked, earlier.Unchecked)
	for i := range min(len(n.Latency), len(earlier.Latency)) {
		n.Latency[i] = less(n.Latency[i], earlier.Latency[i])
	}
}

// changed returns copies of the processes that differ from the ledger in what a gate must not forget. A loss is
// left out unless withLosses is set: only the entry that pauses the restoration for it may record it.
func (w *Watch) changed(r *recovery.Record, withLosses bool) (out []recovery.Process) {
	for id, p := range w.processes {
		saved, known := r.Count.Processes[id]
		next := recovery.Process{ProcessID: id, End: p.End}
		if p.Lost() && !saved.Lost() && !withLosses {
			next.End = "" // a new watch finds the process gone
		}
		if !known || next.End != saved.End || p.Counts.Adverse() > saved.Counts.Adverse() {
			next.Counts.Add(&p.Counts)
			out = append(out, next)
		}
	}
	slices.SortFunc(out, func(a, b recovery.Process) int {
		return cmp.Or(cmp.Compare(a.Gateway, b.Gateway), cmp.Compare(a.Boot, b.Boot))
	})
	return out[:min(len(out), maxProcessesPerEntry)]
}

// unsaved reports whether a process has begun or stopped, or an adverse count has grown enough to be saved.
func (w *Watch) unsaved(r *recovery.Record) bool {
	var now, saved order.StageCounts
	for id, p := range w.processes {
		was, known := r.Count.Processes[id]
		if !known || p.End == recovery.Stopped && was.End == "" {
			return true
		}
		now.Add(&p.Counts)
		saved.Add(&was.Counts)
	}
	grown := func(now, saved int64) bool { return now > saved+saved/saveGrowth }
	return grown(now.Errors, saved.Errors) || grown(now.Finds, saved.Finds) || grown(now.Adverse(), saved.Adverse())
}

// saved returns the entry from which a new watch can go on.
func (w *Watch) saved(r *recovery.Record) *recovery.Event {
	e := r.Event(recovery.TypeSoaked, "", "")
	e.Soaked, e.Processes = correction.Duration(w.soaked.Truncate(time.Second)), w.changed(r, false)
	return e
}

// pausing returns the entry that records lost counts, and holds the restoration until an operator resumes it.
func (w *Watch) pausing(r *recovery.Record, f *Finding) *recovery.Event {
	e := r.Event(recovery.TypePaused, recovery.CountsMissing, askToResume(f.losses))
	e.Processes, e.Mark = w.changed(r, true), &order.StageCounts{}
	for _, p := range w.processes {
		if !p.Lost() {
			e.Mark.Add(&p.Counts)
		}
	}
	return e
}

// closing returns the entry that closes the open stage for lack of data. It keeps the counts for the next opening.
// Gateways do not report on a closed stage, so it opens again by itself only if all their counts are final.
func closing(r *recovery.Record, f *Finding, reason string) *recovery.Event {
	cause, losses := recovery.NoData, slices.Clone(f.losses)
	for _, name := range f.counting {
		losses = append(losses, name+" had not reported its final request counts")
	}
	if len(losses) > 0 {
		cause, reason = recovery.CountsMissing, reason+"; "+askToResume(losses)
	}
	e := r.Event(recovery.TypeClosed, cause, reason)
	e.Ended, e.Since = &f.Counts, r.Count.Began()
	return e
}

// opening returns the entry that opens the next stage. If the stage was closed for lack of data, its counts go on,
// unless they are about other versions of the models.
func opening(r *recovery.Record, in *Input) *recovery.Event {
	e := r.Opening(r.Proven+1, in.Versions, "")
	last := r.Last(recovery.TypeClosed, recovery.TypeAgreed, recovery.TypeOpened)
	if last != nil && last.Type == recovery.TypeClosed && r.Last(recovery.TypeOpened).Versions == in.Versions {
		e.Ended, e.Since = last.Ended, last.Since
	}
	return e
}

// renewing returns the entry that starts the count of the open stage again. If the stage opened before any gateway had
// reported, the versions have only become known, so the counts go on.
func renewing(r *recovery.Record, in *Input, f *Finding) *recovery.Event {
	if r.Count.Versions != "" || in.Newer != "" || in.Moved != "" || len(r.Last(recovery.TypeOpened).Processes) > 0 {
		return r.Opening(r.Step(), in.Versions, "the stage's timer and request counts start over, because "+f.renew)
	}
	e := r.Opening(r.Step(), in.Versions, "the stage's timer starts over, because "+f.renew)
	e.Ended, e.Since = &f.Counts, r.Count.Began()
	return e
}

// running reports whether the gateway has a known process that has not announced its stop.
func (g *Gateway) running() bool {
	for _, report := range g.Stages {
		if report.Final {
			return false
		}
	}
	return g.Boot != ""
}

// Running returns the processes that will count a stage that opens now.
func Running(in *Input) (out []recovery.Process) {
	for _, g := range in.Gateways {
		if g.running() && len(out) < maxProcessesPerEntry {
			out = append(out, recovery.Process{Gateway: g.Name, Boot: g.Boot})
		}
	}
	return out
}
