package draft

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/measure"
	"andon/notice"
	"andon/probe/verdict"
	"andon/trigger"
	"andon/words"
)

// sentence returns an entry as a sentence that names its operator.
func (e *Entry) sentence() string {
	text := strings.TrimSpace(e.Text)
	verb, _, _ := strings.Cut(text, " ")
	switch {
	case e.Erased:
		text = cmp.Or(e.By, "An operator") + " wrote a note that was erased"
	case e.Type == "incident.note":
		text = cmp.Or(e.By, "Andon") + " noted: " + text
	case strings.HasSuffix(verb, "ed") || slices.Contains([]string{"took", "made", "split", "set"}, verb):
		text = cmp.Or(e.By, "Andon") + " " + text
	case e.By != "":
		text = e.By + ": " + text
	}
	if !strings.ContainsAny(text[max(0, len(text)-1):], ".?!") {
		text += "."
	}
	return text
}

// sentences returns the entries that keep selects. Signals that follow each other are one sentence.
func (f *Facts) sentences(keep func(*Entry) bool) (out []api.Sentence) {
	for i := 0; i < len(f.Timeline); i++ {
		e := &f.Timeline[i]
		if !keep(e) {
			continue
		}
		s, first := api.Sentence{At: e.When(), Text: e.sentence(), Entries: []uint64{e.Seq}}, i
		for isSignal(e) && i+1 < len(f.Timeline) && isSignal(&f.Timeline[i+1]) {
			i++
		}
		if i > first {
			s.Text += " Then " + words.Plural(int64(i-first), "more entry") + " about signals."
			s.Entries = append(s.Entries, f.Timeline[i].Seq)
		}
		out = append(out, s)
	}
	return out
}

func hasPrefix(e *Entry, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(e.Type, p) })
}

func isSignal(e *Entry) bool { return hasPrefix(e, "signal.") }
func isDecision(e *Entry) bool {
	return hasPrefix(e, "decision.", "approval.", "authority.", "review.")
}
func isRestoration(e *Entry) bool { return hasPrefix(e, "restoration.", "evaluation.") }

// first returns the first entry of a type, or nil.
func (f *Facts) first(kind string) *Entry {
	if i := slices.IndexFunc(f.Timeline, func(e Entry) bool { return e.Type == kind }); i >= 0 {
		return &f.Timeline[i]
	}
	return nil
}

// summary says how the incident was noticed, contained and ended.
func (f *Facts) summary() (out []api.Sentence) {
	if len(f.Signals) > 0 && f.Signals[0].Type != trigger.SignalFired {
		s := f.Signals[0]
		out = append(out, api.Sentence{At: s.At, Text: "The first signal, of type " + s.Type + ", came from " + s.Source + ".", Entries: []uint64{s.Entry}})
	}
	add := func(e *Entry) {
		if e != nil {
			out = append(out, api.Sentence{At: e.When(), Text: e.sentence(), Entries: []uint64{e.Seq}})
		}
	}
	add(f.first(trigger.TypeFired))
	add(f.first("incident.opened"))
	if all := f.restrictions(); len(all) > 0 {
		out = append(out, all[0])
	}
	add(f.first("incident.closed"))
	if len(out) == 0 && len(f.Timeline) > 0 {
		add(&f.Timeline[0])
	}
	slices.SortStableFunc(out, func(a, b api.Sentence) int { return a.At.Compare(b.At) })
	return out
}

func (f *Facts) people() (out []api.Sentence) {
	named := map[string]bool{"": true}
	for _, r := range f.Roles {
		text := r.Operator + " was " + string(r.Role)
		if !r.Until.IsZero() {
			text += " for " + words.Span(r.Until.Sub(r.From))
		}
		named[r.Operator], out = true, append(out, api.Sentence{At: r.From, Text: text + "."})
	}
	for _, e := range f.Timeline {
		if !named[e.By] {
			named[e.By], out = true, append(out, api.Sentence{At: e.At, Text: e.By + " took part.", Entries: []uint64{e.Seq}})
		}
	}
	return out
}

func (f *Facts) restrictions() (out []api.Sentence) {
	for i := range f.Corrections {
		c, r := &f.Corrections[i], f.Measured.Restrictions[i]
		text := fmt.Sprintf("%s applied %s: %s of %s.", c.By, c.ID, c.Does(), c.Reaches())
		if c.Verdict != "" && c.Verdict != verdict.Unknown {
			text += " Probes found it " + verdict.Words(c.Verdict) + "."
		}
		text += " " + f.lasted(r)
		entries := slices.Compact([]uint64{c.Entries[0], c.Entries[len(c.Entries)-1]})
		for j := range c.Dependants {
			d := &c.Dependants[j]
			text += fmt.Sprintf(" %s was applied with it, for a dependent system: %s of %s. %s", d.ID, d.Does(), d.Reaches(), f.lasted(d.Times))
			entries = append(entries, d.Entry)
		}
		out = append(out, api.Sentence{At: r.Ordered, Text: text, Entries: entries})
	}
	return out
}

// lasted says how long a restriction was in force.
func (f *Facts) lasted(r *measure.Restriction) string {
	switch {
	case !r.Until.IsZero() && r.Until.Before(r.From):
		return "It ended before it began."
	case !r.Until.IsZero():
		return "It ended after " + words.Span(r.Until.Sub(r.From)) + "."
	case r.From.After(f.Now):
		return "It has not begun."
	}
	return "It is still in force."
}

func (f *Facts) told() (out []api.Sentence) {
	for i := range f.Notices {
		if n := &f.Notices[i]; n.Released() {
			out = append(out, api.Sentence{At: n.ReleasedAt, Text: fmt.Sprintf("Notice %s (%s) went to %s.", n.ID, n.Kind, n.Whom()), Entries: []uint64{n.Order}})
		}
	}
	return out
}

// unanswered lists the notices that are still held, that their audience never got, or that a contact has
// not acknowledged. Last messages ask for no answer.
func (f *Facts) unanswered() (out []api.Sentence) {
	for i := range f.Notices {
		n := &f.Notices[i]
		answered := map[string]bool{}
		for _, a := range n.Answers {
			answered[a.Contact] = true
		}
		silent := n.Count - len(answered)
		if n.Totals != nil {
			silent = min(silent, n.Count-n.Totals.Answered)
		}
		failed := n.Totals != nil && n.Totals.Failed > 0
		switch {
		case n.Waits(), n.WithdrawnBy != "" && !f.reached(n.Audience):
			out = append(out, api.Sentence{At: n.WrittenAt, Text: "Notice " + n.ID + " to " + n.Whom() + " was never released."})
		case n.Released() && (failed || silent > 0 && n.Kind != notice.Last):
			text := fmt.Sprintf("Notice %s to %s: %d of %s did not answer", n.ID, n.Whom(), silent, words.Plural(int64(n.Count), "contact"))
			if failed {
				text += fmt.Sprintf(", and %d could not be reached", n.Totals.Failed)
			}
			out = append(out, api.Sentence{At: n.ReleasedAt, Text: text + ".", Entries: []uint64{n.Order}})
		}
	}
	return out
}

// reached reports whether any notice to an audience was released.
func (f *Facts) reached(audience string) bool {
	return slices.ContainsFunc(f.Notices, func(n notice.Notice) bool { return n.Audience == audience && n.Released() })
}

// refused lists the refused commands of the operators who took part, until the incident ended.
func (f *Facts) refused() (out []api.Sentence) {
	took := map[string]bool{}
	for _, r := range f.Roles {
		took[r.Operator] = true
	}
	for _, e := range f.Timeline {
		took[e.By] = true
	}
	for _, r := range f.Refusals {
		if took[r.By] && (f.Ended.IsZero() || !r.At.After(f.Ended)) {
			s := api.Sentence{At: r.At, Text: "The command " + r.Command + " of " + r.By + " was refused: " + strings.ReplaceAll(r.Code, "_", " ") + "."}
			if len(r.Others) > 0 {
				s.Text += " It may have been meant for another incident that was open then: " + words.Either(r.Others) + "."
			}
			if r.Entry > 0 {
				s.Entries = []uint64{r.Entry}
			}
			out = append(out, s)
		}
	}
	return out
}
