package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Level is the severity of a finding.
type Level string

// The levels.
const (
	Blocking Level = "blocking" // the plan is not ready, unless the finding is waived
	Warning  Level = "warning"
	Note     Level = "note"
)

// weight is the weight of one check in the score, by level.
var weight = map[Level]int{Blocking: 10, Warning: 3, Note: 1}

// MaxWaiver is the longest time for which a finding can be waived.
const MaxWaiver = 90 * 24 * time.Hour

// Waiver is a decision to accept a finding until some time.
type Waiver struct {
	ID      string    `json:"id"`
	Rule    string    `json:"rule"`
	Subject string    `json:"subject"`
	Reason  string    `json:"reason"`
	By      string    `json:"by"`
	At      time.Time `json:"at"`
	Until   time.Time `json:"until"`
}

// Finding is something that the plan lacks to be ready.
type Finding struct {
	Rule    string   `json:"rule"` // id of the rule
	Level   Level    `json:"level"`
	Subject string   `json:"subject"` // what the finding is about: "surface/batch"; a waiver names it together with Rule
	Message string   `json:"message"`
	Do      string   `json:"do"`
	At      Position `json:"at,omitzero"`
	Waiver  *Waiver  `json:"waiver,omitempty"` // while it is waived, the finding does not block

	CausedBy string `json:"caused_by,omitempty"` // id of another rule, whose findings explain this one
}

// Blocks reports whether the finding prevents the plan from being ready.
func (f *Finding) Blocks() bool { return f.Level == Blocking && f.Waiver == nil }

// Tally says how often a rule was checked and how often it was not met.
type Tally struct {
	Rule   string `json:"rule"`
	Level  Level  `json:"level"`
	Title  string `json:"title"`
	Asked  int    `json:"asked"`
	Failed int    `json:"failed"`
}

// NotMade is a check for which the observed data does not suffice.
type NotMade struct {
	Rule  string `json:"rule"`
	Level Level  `json:"level"`
	Title string `json:"title"`
	Why   string `json:"why"`
}

// Score is the share of passed checks, by weight.
type Score struct {
	Value  int    `json:"value"`  // percent, rounded down; halved unless the plan is ready
	Passed int    `json:"passed"` // weight of the passed checks
	Total  int    `json:"total"`  // weight of all checks
	How    string `json:"how"`
}

// Cover says for how much of the next year someone is on call.
type Cover struct {
	Subject   string    `json:"subject"`
	Rosters   []string  `json:"rosters"`
	Uncovered int64     `json:"uncovered_minutes"` // in the next year
	Gaps      int       `json:"gaps"`
	First     time.Time `json:"first,omitzero"` // start of the first gap
}

// Report is the result of a check.
type Report struct {
	Org      string    `json:"org"`
	Version  string    `json:"version,omitempty"` // of the plan, if this version was put in force
	At       time.Time `json:"at"`
	Observed bool      `json:"observed"` // checked against what a control plane sees; false: only the plan was checked
	Ready    bool      `json:"ready"`    // it was checked against a control plane, and no finding blocks
	Blocking int       `json:"blocking"` // number of blocking findings, without waived ones
	Warnings int       `json:"warnings"`
	Notes    int       `json:"notes"`
	Waived   int       `json:"waived"`
	Score    Score     `json:"score"`
	Findings []Finding `json:"findings"` // blocking ones first, waived ones last
	NotMade  []NotMade `json:"not_made"`
	Checks   []Tally   `json:"checks"` // by rule
	Matrix   Matrix    `json:"matrix"`
	Cover    []Cover   `json:"cover"`

	Drills []DrillDue `json:"drills,omitempty"` // missing: no control plane was asked

	Together       []Together `json:"together"`        // cases in which several rules of authority apply, and what counts then; at most 50
	NotImplemented []Unused   `json:"not_implemented"` // fields that are checked, but not carried out yet
}

// Check checks whether a plan is ready, by itself and against what was observed. The result
// depends on nothing else: the same plan, observations and time give the same report. The plan
// should have been loaded; references that lead nowhere are findings.
func Check(p *Plan, seen Observed, now time.Time) Report {
	g := &gate{p: p, seen: &seen, now: now.UTC(), tallies: make([]Tally, len(rules)), skipped: map[string]string{}}
	for i, r := range rules {
		g.tallies[i] = Tally{Rule: r.ID, Level: r.Level, Title: r.Title}
	}
	why := g.tooLarge()
	g.ask(ruleTooLarge, "plan", "", why != "", "%s", why)
	if why != "" { // what cannot be judged is not ready
		g.matrix = Matrix{Rows: []Row{}}
		return g.report()
	}
	g.index()
	g.matrix = g.cover()
	for _, room := range []func(*gate){(*gate).head, (*gate).routes, (*gate).threats, (*gate).triggers, (*gate).playbooksReady,
		(*gate).fallbacks, (*gate).rosters, (*gate).authority, (*gate).dependants, (*gate).checkNamedOrgs, (*gate).terms, (*gate).retention, (*gate).restorations, (*gate).drills, (*gate).regimes,
		(*gate).checkFirstResponse, (*gate).checkSetup, (*gate).checkWatchers} {
		room(g)
	}
	return g.report()
}

// gate collects the findings of a check.
type gate struct {
	p    *Plan
	seen *Observed
	now  time.Time

	surfaces map[string]*Surface
	teams    map[string]*Team
	fallback map[string]*Fallback
	points   map[string]*Gateway
	served   map[string]*Served
	roles    map[string]roleSet // of people: from their accounts if these were observed, else from their teams
	byTeams  map[string]roleSet
	models   map[string]*Model // by name, and by the names of derivatives
	naming   map[string][]int  // threats that name a model, by model
	rulings  []answered        // cache of answers
	matrix   Matrix

	tallies  []Tally
	findings []Finding
	skipped  map[string]string // rule → reason
	covers   []Cover
}

// ask records one check. If bad is true, the rule is not met, and the message says why.
func (g *gate) ask(rule, subject, path string, bad bool, format string, args ...any) {
	i := ruleIndex[rule]
	r, t := &rules[i], &g.tallies[i]
	if r.needs != nil {
		if why := r.needs(g.seen); why != "" {
			g.skipped[rule] = why
			return
		}
	}
	t.Asked++
	if !bad {
		return
	}
	t.Failed++
	message := fmt.Sprintf(format, args...)
	if !strings.HasSuffix(message, "?") {
		message = strings.TrimSuffix(message, ".") + "."
	}
	f := Finding{Rule: rule, Level: r.Level, Subject: subject, Message: message, Do: r.Do, At: g.p.Pos(path)}
	for j := range g.seen.Waivers {
		w := &g.seen.Waivers[j]
		if w.Rule == rule && w.Subject == subject && g.now.Before(w.Until) && (f.Waiver == nil || f.Waiver.Until.Before(w.Until)) {
			f.Waiver = w
		}
	}
	g.findings = append(g.findings, f)
}

// Explanation of the score, for readers of the report.
const scoreHow = "The score is the weighted share of checks that passed (blocking 10, warning 3, note 1), halved until the plan is ready. Waived findings count as failed, and skipped checks do not count."

func (g *gate) report() Report {
	r := Report{Org: g.p.Org, At: g.now, Observed: g.seen.Made(), Findings: g.findings, NotMade: []NotMade{}, Checks: g.tallies, Matrix: g.matrix, Cover: g.covers,
		Together: []Together{}, NotImplemented: []Unused{}}
	if g.teams != nil { // the plan is not too large to be checked
		r.Together, r.NotImplemented = g.merged(), append(r.NotImplemented, NotImplemented(g.p)...)
	}
	if r.Observed {
		r.Drills = DrillsDue(g.p, g.seen.Held, g.now)
	}
	r.Score.How = scoreHow
	for _, t := range g.tallies {
		r.Score.Passed += (t.Asked - t.Failed) * weight[t.Level]
		r.Score.Total += t.Asked * weight[t.Level]
	}
	if r.Score.Total > 0 {
		r.Score.Value = 100 * r.Score.Passed / r.Score.Total
	}
	for i := range g.findings {
		switch f := &g.findings[i]; {
		case f.Waiver != nil:
			r.Waived++
		case f.Level == Blocking:
			r.Blocking++
		case f.Level == Warning:
			r.Warnings++
		default:
			r.Notes++
		}
	}
	r.Ready = r.Observed && r.Blocking == 0
	if !r.Ready { // otherwise hundreds of passed checks would hide the few that block
		r.Score.Value /= 2
	}
	for i, rule := range rules {
		why := g.skipped[rule.ID]
		if why == "" && rule.needs != nil { // nothing in the plan needed this rule, or everything was skipped
			why = rule.needs(g.seen)
		}
		hasOnlyFailed := g.tallies[i].Failed > 0 && g.tallies[i].Failed == g.tallies[i].Asked
		if why == "" && slices.Contains(trafficRules, rule.ID) && !hasOnlyFailed {
			why = describeTrafficGap(g.seen)
		}
		if why != "" {
			r.NotMade = append(r.NotMade, NotMade{rule.ID, rule.Level, rule.Title, why})
		}
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(place(&a), place(&b)), strings.Compare(a.Rule, b.Rule), strings.Compare(a.Subject, b.Subject))
	})
	if r.Findings == nil {
		r.Findings = []Finding{}
	}
	if r.Cover == nil {
		r.Cover = []Cover{}
	}
	return r
}

// place returns the position of a finding in a report.
func place(f *Finding) int {
	switch {
	case f.Waiver != nil:
		return 3
	case f.Level == Blocking:
		return 0
	case f.Level == Warning:
		return 1
	}
	return 2
}

// over reports whether a day has passed. A missing day has not.
func (g *gate) over(d Date) bool { return !d.IsZero() && !g.now.Before(d.AddDate(0, 0, 1)) }

// old reports whether a day is longer ago than age. A missing day is not.
func (g *gate) old(d Date, age time.Duration) bool { return !d.IsZero() && g.now.Sub(d.Time) > age }

// shownNames is how many names a message lists.
const shownNames = 4
