// Package watch follows one restoration: it adds up what gateways report about the open stage, measures the
// watched time, evaluates the gates, and returns the ledger entries that are due.
//
// A stage passes only if every condition is known to be true. Reports are cumulative for each process of a
// gateway and named by the count that they belong to, so one that is repeated, late or about an earlier count
// changes nothing. The ledger names every process. If one ends without its final counts, the restoration pauses
// until an operator resumes it. That begins a new soak time, and the gates then have to hold twice: for the complete
// counts since the loss, and for all known counts.
// A breach acts in every state. The package does no I/O; the time is a parameter.
package watch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/recovery"
	"andon/internal/lib/words"
	"andon/order"
	"andon/recovery/stage"
)

const (
	// Late is the age from which a gateway's report no longer counts.
	Late = 5 * order.StageEvery

	// MaxGap is the longest time between two looks that counts as watched. A longer one is a clock that has
	// jumped, or a process that stood still.
	MaxGap = 10 * time.Second
)

// Gateway is what the control plane knows of a gateway that can give access back.
type Gateway struct {
	Name    string
	Boot    string
	Seen    time.Time              // its last heartbeat; zero: none since the control plane started
	Trouble string                 // why it does not follow orders, as a clause; "": it does
	Stages  map[string]order.Stage // of its last heartbeat
}

// Input is what the control plane knows at one moment.
type Input struct {
	Now      time.Time
	Gateways []Gateway
	Facts    stage.Facts // the variables that are not about calls
	Versions string      // of the models that are served
	Newer    string      // a correction for the same callers that was applied after the count began
	Other    string      // a restoration with an unproven stage for one of the same models
	Sev1     bool        // its incident is of SEV-1

	Faulty string // which faulty version a response has named since the count began, as a clause
	Moved  string // what has changed behind Versions since the count began, as a clause

	CannotMatch bool // no judge, filter or detector checks the stage's requests, so a lack of matches shows nothing

	Unmet []recovery.Unmet // evals and criteria that keep every stage from opening or passing

	// Guardrails names the gateways that allow the stage's requests without learning how the provider answers them.
	// They count each such request as served.
	Guardrails []string
}

// Finding is what a look has found.
type Finding struct {
	Counts order.StageCounts // of the widest open stage
	Soaked time.Duration
	Gates  []stage.Reading // all must be true for the open stage to pass; nil if none is open
	Breach []stage.Reading // one that is true is a breach of the widest open stage
	Waits  []string        // what the next stage waits for, if none is open

	// Unopened names the gateways that have not opened the stage under test. The soak time stands still meanwhile.
	Unopened []string

	recent   order.StageCounts // the part of Counts since the last loss
	reported time.Time         // the current reports have all counts up to this time

	losses   []string // why counts may be missing, as far as the ledger does not say so yet
	counting []string // gateways that may still count for the stage: they have neither stopped nor closed it

	missing string        // why the counts are incomplete; "": they are not
	unread  string        // why most calls are not checked; "": they are
	blind   time.Duration // for how long one of the two has been so
	closed  string        // a gateway that has closed the stage by itself
	renew   string        // why the counts no longer say anything about the stage
}

// Watch follows one restoration. It is not safe for concurrent use.
type Watch struct {
	passes func([]stage.Reading) stage.Truth

	count     string // the name of the count that the following fields are about
	processes map[recovery.ProcessID]*recovery.Process
	repeated  uint64 // recovery.Count.Repeated, of the soak time that soaked belongs to
	soaked    time.Duration
	looked    time.Time // the last look, if it had all data
	blind     time.Time // since when data is missing; zero: it is not
	ready     time.Time // since when all gates hold; zero: they do not

	closeSince  time.Time // since when gateways are told to close the stage; zero: they are not
	closeReason string
}

// New returns a watch. It takes watched time from the record, so it can replace one that a restart has lost.
func New() *Watch { return &Watch{passes: stage.All} }

// Look takes in what is known now.
func (w *Watch) Look(r *recovery.Record, in *Input) *Finding {
	if w.count != r.Count.Name || w.processes == nil {
		w.begin(r, in)
	}
	if w.repeated != r.Count.Repeated {
		w.repeated, w.soaked, w.looked, w.ready = r.Count.Repeated, 0, time.Time{}, time.Time{}
	}
	f := &Finding{}
	if !r.Open {
		f.Waits = Waits(r, in)
	}
	x := r.Stage()
	if x == nil {
		return f
	}
	w.takeReports(r, in, f)
	w.addUp(r, f)
	w.measure(in.Now, f)
	if r.Open && in.Versions != r.Count.Versions && f.missing == "" {
		f.renew = "the served model versions changed to " + in.Versions
	} else if r.Open && in.Moved != "" {
		f.renew = in.Moved
	} else if r.Open && in.Newer != "" {
		f.renew = "correction " + in.Newer + " was applied to the same callers"
	}
	f.Breach = f.judge(r, in, x.Breach, stage.Breach)
	for i := range f.Breach {
		if f.Breach[i].Holds == stage.No {
			f.Breach[i].Why = "" // what is missing did not matter
		}
	}
	if r.Open {
		terms := f.judge(r, in, x.Pass, stage.Pass)
		if in.CannotMatch {
			terms = slices.DeleteFunc(terms, func(g stage.Reading) bool { return g.Holds == stage.Yes && g.IsAboutFinds() })
		}
		f.Gates = append(f.conditions(r, len(in.Gateways)), terms...)
		for _, u := range in.Unmet {
			f.Gates = append(f.Gates, u.Gate())
		}
	}
	return f
}

// Waits returns what keeps the next stage from opening, apart from operators.
func Waits(r *recovery.Record, in *Input) (out []string) {
	if in.Other != "" {
		out = append(out, "restoration "+in.Other+" is still testing a stage on the same model")
	}
	for _, g := range in.Gateways {
		switch closed := r.Last(recovery.TypeClosed); {
		case g.Trouble != "":
			out = append(out, "gateway "+g.Name+" "+g.Trouble)
		case g.Seen.IsZero(), closed != nil && closed.Entry == r.Count.Entry && !g.Seen.After(closed.At):
			out = append(out, "gateway "+g.Name+" has not reported yet")
		}
	}
	for _, u := range in.Unmet {
		out = append(out, u.String())
	}
	if r.Cause == recovery.NoData && len(in.Gateways) == 0 {
		out = append(out, noGateway)
	}
	if g, err := stage.Compile(r.Stages.Steps[r.Proven].Pass, stage.Pass); err == nil {
		for _, name := range stage.Keys(stage.Eval, g.Reads()) {
			if is := in.Facts[stage.Key(stage.Eval, name)]; is.Value != true {
				out = append(out, strings.TrimSuffix("eval "+name+" has not passed: "+is.Why, ": "))
			}
		}
	}
	return out
}

const noGateway = "no connected gateway supports restoring access in stages"

func uncheckedWords(n int64) string { return "a detector did not check " + words.Plural(n, "request") }

// measure adds the time since the last look to the watched time, if both looks had all data and found the stage
// open on every gateway.
func (w *Watch) measure(now time.Time, f *Finding) {
	if f.missing != "" || f.unread != "" {
		if w.blind.IsZero() || now.Before(w.blind) {
			w.blind = now
		}
		w.looked, f.blind = time.Time{}, now.Sub(w.blind)
	} else if len(f.Unopened) > 0 {
		w.looked, w.blind = time.Time{}, time.Time{}
	} else {
		if gap := now.Sub(w.looked); !w.looked.IsZero() && gap > 0 && gap <= MaxGap && f.closed == "" {
			w.soaked += gap
		}
		w.looked, w.blind = now, time.Time{}
	}
	f.Soaked = w.soaked
}

// judge evaluates a gate for all known counts. If some may be missing, it also does so for the counts
// since that loss, and takes the worse reading of each term: the earlier counts may lack errors, so they must not dilute a rate.
func (f *Finding) judge(r *recovery.Record, in *Input, gate string, role stage.Role) []stage.Reading {
	read := func(n *order.StageCounts) []stage.Reading {
		facts := f.facts(r, n, in.Facts)
		if role == stage.Pass && len(in.Guardrails) > 0 { // The errors that are known can still breach a stage.
			doubtProviderFacts(facts, n, in.Guardrails)
		}
		return evaluate(gate, role, facts, n.Served+n.Errors)
	}
	all := read(&f.Counts)
	if f.Counts.Served == f.recent.Served && f.Counts.Adverse() == f.recent.Adverse() {
		return all
	}
	for i, recent := range read(&f.recent) {
		if role == stage.Pass && all[i].Holds == stage.Yes && recent.Holds != stage.Yes ||
			role == stage.Breach && all[i].Holds != stage.Yes && recent.Holds == stage.Yes {
			recent.Is += " since a gateway lost some of its request counts"
			all[i] = recent
		}
	}
	return all
}

// ProviderFacts lists the variables that a guardrail cannot measure.
var ProviderFacts = []string{stage.Errors, stage.ErrorRate, stage.P95}

// doubtProviderFacts makes the variables unknown that a guardrail cannot measure.
func doubtProviderFacts(facts stage.Facts, n *order.StageCounts, guardrails []string) {
	why := "the LiteLLM guardrail of " + guardrails[0] + " does not see the provider's errors or latency"
	for _, name := range ProviderFacts {
		facts[name] = stage.Fact{Why: why}
	}
	facts[stage.Errors] = stage.Fact{Least: n.Errors, Why: why}
}

// facts adds the variables about the calls in n and the baseline to the others.
func (f *Finding) facts(r *recovery.Record, n *order.StageCounts, others stage.Facts) stage.Facts {
	facts, x := stage.Facts{}, r.Stage()
	maps.Copy(facts, others)
	for name, count := range map[string]int64{stage.Served: n.Served, stage.Errors: n.Errors, stage.Cut: n.Cut, stage.Refused: n.Refused, stage.Finds: n.Finds} {
		if facts[name] = (stage.Fact{Value: count}); f.missing != "" {
			facts[name] = stage.Fact{Least: count, Why: f.missing}
		}
	}
	switch {
	case f.missing != "":
	case n.Unchecked > 0:
		facts[stage.Finds] = stage.Fact{Least: n.Finds, Why: uncheckedWords(n.Unchecked)}
	case len(r.Stages.Watch)+len(r.Judges) > 0 && n.Checked < min(n.Served, x.Needs()):
		facts[stage.Finds] = stage.Fact{Least: n.Finds, Why: fmt.Sprintf("detectors have checked %d of %d requests so far", n.Checked, n.Served)}
	}
	why := f.missing
	if calls, least := n.Served+n.Errors, max(1, *x.Samples); why == "" && calls < least {
		why = fmt.Sprintf("%d of %s so far", calls, words.Plural(least, "request"))
	}
	rate, ok := n.ErrorRate()
	facts[stage.ErrorRate] = known(rate, ok && why == "", why)
	if ms, ok := n.Latency.Quantile(0.95); why == "" {
		facts[stage.P95] = known(ms, ok, "no request has been served yet")
	} else {
		facts[stage.P95] = stage.Fact{Why: why}
	}
	var before recovery.Baseline
	if r.Before != nil {
		before = *r.Before
	}
	const unrecorded = "gateways recorded no requests in the hour before the incident, so there is no baseline"
	facts[stage.BeforeErrorRate], facts[stage.BeforeP95] = known(before.ErrorRate, before.Calls > 0, unrecorded), known(before.P95, before.P95 > 0, unrecorded)
	return facts
}

func known(value float64, ok bool, why string) stage.Fact {
	if !ok {
		return stage.Fact{Why: why}
	}
	return stage.Fact{Value: value}
}

// conditions returns those that every stage has.
func (f *Finding) conditions(r *recovery.Record, gateways int) []stage.Reading {
	x := r.Stage()
	reports := stage.Reading{Text: "every gateway is reporting", Is: words.Plural(int64(gateways), "gateway"), Holds: stage.Yes}
	if why := slices.DeleteFunc([]string{f.missing, cmp.Or(r.Count.Missing, describeLosses(f.losses)), f.unread, f.renew}, func(s string) bool { return s == "" }); len(why) > 0 {
		reports.Is, reports.Holds, reports.Why = string(stage.Unknown), stage.Unknown, strings.Join(why, "; ")
	}
	soak := stage.Reading{Text: "watched for " + x.Soak.String(), Is: words.Span(f.Soaked), Holds: stage.TruthOf(f.Soaked >= time.Duration(x.Soak))}
	if r.Count.Repeated != 0 && soak.Holds != stage.Yes {
		soak.Why = soak.Is + " since the timer restarted, because a gateway may have lost request counts"
	}
	all := []stage.Reading{reports}
	if len(f.Unopened) > 0 {
		all = append(all, stage.Reading{Text: "every gateway has opened the stage", Is: string(stage.Unknown), Holds: stage.Unknown,
			Why: "waiting for " + NameGateways(f.Unopened)})
	}
	all = append(all, soak)
	if *x.Samples == 0 {
		return all
	}
	calls := f.recent.Served + f.recent.Errors
	samples := stage.Reading{Text: "at least " + words.Plural(*x.Samples, "request"), Is: words.Plural(calls, "request"), Samples: calls, Holds: stage.Yes}
	if calls < *x.Samples {
		samples.Holds, samples.Why = stage.Unknown, fmt.Sprintf("%d of %s so far", calls, words.Plural(*x.Samples, "request"))
	}
	return append(all, samples)
}

// NameGateways returns the words for some gateways, such as "gateways gw-1 and gw-2".
func NameGateways(names []string) string {
	if len(names) == 1 {
		return "gateway " + names[0]
	}
	return "gateways " + words.Few(names, 3)
}

// evaluate evaluates a gate. One that this release cannot compile is unknown.
func evaluate(text string, role stage.Role, facts stage.Facts, calls int64) []stage.Reading {
	g, err := stage.Compile(text, role)
	if err != nil {
		return []stage.Reading{{Text: text, Holds: stage.Unknown, Why: err.Error()}}
	}
	return g.Evaluate(facts, calls)
}
