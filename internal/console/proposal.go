package console

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// proposalRow is one proposal with what it needs, and a digest by which the server recognises it when
// the form comes back.
type proposalRow struct {
	api.Proposal
	Digest   string
	Title    string              // what its button says
	Takes    api.AuthorityAnswer // to apply it
	Undo     api.AuthorityAnswer // to lift it
	Breadth  float64             // share of the recorded traffic, 0 to 100
	Cliff    bool                // the first that reaches everybody, after some that do not
	Instead  string              // the model that answers callers; "": they are refused
	But      string              // the corrections that keep callers from Instead
	Fallback string              // what callers get: "" for Instead, or none
	Held     []api.HeldDependant // dependent systems on the hold-down list, except those that a warning is about
	Figures  []figure
	Orgs     []orgBar
	Command  string // that does the same, up to Flags
	Flags    string // the rest of it: what the operator chooses and writes on the page
}

// figure is one of the numbers that say what a proposal reaches.
type figure struct{ Number, Says string }

// orgBar is an organisation's traffic as a picture: as long as its part of the largest one's, and
// filled as far as it is reached.
type orgBar struct {
	Name      string
	Long, Hit float64 // 0 to 100
	Share     float64
}

// newProposalRow describes a proposal of a list.
func newProposalRow(p api.Proposal) proposalRow {
	r := proposalRow{Proposal: p, Digest: digest(&p.Correction), Title: actionText(&p)}
	v := p.Preview
	if v == nil {
		return r
	}
	if v.ShareOfTraffic != nil {
		r.Breadth = 100 * *v.ShareOfTraffic
	}
	for _, i := range v.Instead {
		if i.By != "" {
			r.Instead, r.But = i.By, i.But
			break
		}
	}
	for _, h := range v.HoldDown {
		if !slices.ContainsFunc(v.Warnings, func(w api.Warning) bool { return w.Code == "hold_down" && w.Dependant == h.Name }) {
			r.Held = append(r.Held, h)
		}
	}
	r.Figures = []figure{reached(v), {count(v.LiveStreams), "running, cut now"}, counted(v, v.Keys, "key")}
	if v.Users != nil && *v.Users > 0 {
		r.Figures[2] = counted(v, v.Users, "user")
	}
	most := int64(1)
	for _, o := range v.ByOrg {
		most = max(most, o.Of)
	}
	for _, o := range v.ByOrg {
		r.Orgs = append(r.Orgs, orgBar{o.Name, 100 * float64(o.Of) / float64(most), 100 * float64(o.Requests) / float64(most), o.Share})
	}
	return r
}

// reached says how many requests a proposal reaches: in a minute, if they were recorded for longer.
func reached(v *api.Preview) figure {
	says := "refused"
	if v.Requests == nil || v.Refused == nil || *v.Refused != *v.Requests {
		says = "refused or changed"
	}
	if !v.Known(v.Requests) {
		return figure{"?", "refused or changed"}
	} else if v.Partial() {
		says = "or more " + says
	}
	if span := v.Coverage.Until.Sub(v.Coverage.Since); span > 2*time.Minute {
		if n := float64(*v.Requests) / span.Minutes(); n >= 1 || n == 0 {
			return figure{number(int64(n + .5)), says + " a minute"}
		}
	}
	return figure{number(*v.Requests), says + " of those recorded"}
}

// counted is a figure for how many of something there are.
func counted(v *api.Preview, n *int64, one string) figure {
	if !v.Known(n) {
		n = nil
	}
	if n == nil || *n != 1 {
		one += "s"
	}
	return figure{count(n), one}
}

func count(n *int64) string {
	if n == nil {
		return "?"
	}
	return number(*n)
}

// everybody reports whether a correction names no callers.
func everybody(c *correction.Correction) bool {
	who, _ := parts(&c.Scope)
	return who.All
}

// parts divides a scope into who calls and what is called.
func parts(s *correction.Scope) (who, what correction.Scope) {
	who, what = s.Without(correction.TargetDims), s.Only(correction.TargetDims)
	who.All, what.All = who.HasOnly(0), what.HasOnly(0)
	return who, what
}

// actionText says what a proposal does, as its button does: "Block key k-17 on model sim-code".
func actionText(p *api.Proposal) string {
	c := &p.Correction
	who, what := parts(&c.Scope)
	whom := c.Reaches()
	if c.Scope.All { // Only the exceptions and the share are left to say.
		whom = strings.TrimPrefix(whom, c.Scope.String())
	}
	switch {
	case c.Kind == correction.Stop && who.All:
		models := what.String()
		if what.All {
			models = "all models"
		}
		switch c.Params.Level {
		case "L1":
			return "No new sessions with " + models
		case "L2":
			return "Drain " + models + ", then stop"
		case "L4":
			return "Stop " + models + " on every surface"
		}
		return "Stop " + models + " for everybody"
	case c.Action() == correction.ActionBlock && !who.All:
		text := "Block " + who.String()
		if len(c.Params.Linked) > 0 {
			text += " and linked accounts"
		}
		if !what.All {
			text += " on " + what.String()
		}
		return text
	case whom == "":
		return p.Title
	}
	return p.Title + ": " + whom
}

// digest identifies what a proposal would put in force.
func digest(c *correction.Correction) string {
	text, err := json.Marshal([]any{c.Kind, &c.Params, &c.Scope, c.Except}, json.Deterministic(true))
	if err != nil {
		panic("console: encode correction: " + err.Error()) // it came from the API as JSON
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// command returns the command that applies a proposal of this situation, up to its chosen flags.
func (d *stopData) command(rank int) string {
	args := []string{"corrections", "suggest", d.Threat}
	for _, s := range d.Subjects {
		switch s.Kind {
		case "feature":
			args = append(args, words.Flag("tool", s.Value)...)
		case "text":
			args = append(args, "--pattern", s.Value)
		default:
			args = append(args, words.Condition(s.Kind, s.Value))
		}
	}
	if d.Incident != "" {
		args = append(args, "--incident", d.Incident)
	}
	return words.Command(append(args, "--apply", strconv.Itoa(rank))...)
}

// chosenFlags returns the flags for what the form holds. console.js writes them again when it changes.
func (d *stopData) chosenFlags(fallback string) string {
	var args []string
	if fallback != "" {
		args = append(args, "--fallback", fallback)
	}
	if d.For != "" {
		args = append(args, "--for", d.For)
	}
	if d.Public != "" {
		args = append(args, "--public-reason", d.Public)
	}
	reason := cmp.Or(d.Reason, "…")
	return words.Quote(append(args, "--reason", reason)...)
}

// suggestion is something that a restriction may be about.
type suggestion struct{ Says, More, Place string }

// suggestions returns what an operator who opens the empty page may want to restrict: new triage cases
// and open incidents.
func suggestions(o *api.Overview) (out []suggestion) {
	for _, t := range o.Waiting {
		if t.Kind == "triage" && len(out) < 5 {
			out = append(out, suggestion{Says: t.Says, Place: "/stop?case=" + url.QueryEscape(t.ID)})
		}
	}
	for _, i := range o.Incidents {
		if i.Kind != incident.Exercise && len(out) < 10 {
			out = append(out, suggestion{i.Title, string(i.Severity) + ", " + words.Plural(int64(i.InForce), "correction") + " in force", stopFor(i.IncidentRow)})
		}
	}
	return out
}
