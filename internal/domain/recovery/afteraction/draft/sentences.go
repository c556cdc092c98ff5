package draft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/trigger"
)

// startWithVerb lists the types of entries whose text continues the name of their author, as in "Ann opened i-1".
// The text of any other entry follows the name after a colon.
var startWithVerb = []string{
	"incident.opened", "incident.merged", "incident.split", "incident.attached", "incident.detached", "incident.closed", "incident.reopened",
	"triage.opened", "triage.grouped", "triage.assessed", "triage.closed", "triage.reopened", "triage.joined",
	"mute.created", "detector.reviewed", "prompts.searched", "requests.exported",
}

// sentence returns an entry as a sentence that names its operator.
func (e *Entry) sentence() string {
	text := strings.TrimSpace(e.Text)
	switch {
	case e.Erased:
		text = cmp.Or(e.By, "An operator") + " wrote a note that was erased"
	case e.Type == "incident.note":
		text = cmp.Or(e.By, "Andon") + " noted: " + text
	case e.Type == "incident.severity":
		text = cmp.Or(e.By, "Andon") + " recorded the " + text
	case e.StartsWithVerb || slices.Contains(startWithVerb, e.Type):
		text = cmp.Or(e.By, "Andon") + " " + text
	case e.By != "":
		text = e.By + ": " + text
	}
	if !strings.ContainsAny(text[max(0, len(text)-1):], ".?!") {
		text += "."
	}
	switch g := e.Graded; {
	case g == nil:
	case g.Assumed:
		text += " The severity was assumed to be " + string(g.To) + "."
	case g.From == "":
		text += " The severity was " + string(g.To) + "."
	case g.From == g.To:
		text += " The severity stayed at " + string(g.To) + "."
	default:
		text += " The severity changed from " + string(g.From) + " to " + string(g.To) + "."
	}
	return text
}

// sentences returns the entries that keep selects. Signals that follow each other are one sentence, and so
// are the last approval of a request and its being done.
func (f *Facts) sentences(keep func(*Entry) bool) (out []api.Sentence) {
	for i := 0; i < len(f.Timeline); i++ {
		e := &f.Timeline[i]
		if !keep(e) {
			continue
		}
		s, first := api.Sentence{At: e.When(), Text: e.sentence(), Entries: []uint64{e.Seq}}, i
		if i+1 < len(f.Timeline) && carries(e, &f.Timeline[i+1]) {
			s.Text, s.Entries = s.Text+" That was the last approval needed, so request "+e.Approval+" took effect.", append(s.Entries, f.Timeline[i+1].Seq)
			i, first = i+1, i+1
		}
		for isSignal(e) && i+1 < len(f.Timeline) && isSignal(&f.Timeline[i+1]) {
			i++
		}
		if i > first {
			s.Text += " This was followed by " + words.Plural(int64(i-first), "more entry") + " about signals."
			s.Entries = append(s.Entries, f.Timeline[i].Seq)
		}
		out = append(out, s)
	}
	return out
}

// carries reports whether next says that the request which e approves was carried out.
func carries(e, next *Entry) bool {
	return e.Type == "approval.given" && next.Type == "approval.carried" && e.Approval == next.Approval
}

// decisions returns the decisions, approvals, ratifications and verdicts, and the verdicts that are missing.
func (f *Facts) decisions() []api.Sentence {
	out := append(f.sentences(isDecision), f.Exceptions...)
	for i := range f.Corrections {
		if c := &f.Corrections[i]; c.Unratified > 0 {
			out = append(out, api.Sentence{At: f.Measured.Restrictions[i].Until, Entries: c.Entries[len(c.Entries)-1:],
				Text: "Correction " + c.ID + " ended while it still needed " + words.Plural(int64(c.Unratified), "confirmation") + " from other operators."})
		}
	}
	slices.SortStableFunc(out, func(a, b api.Sentence) int { return a.At.Compare(b.At) })
	for _, v := range f.Unreviewed {
		out = append(out, api.Sentence{Text: "No operator has reviewed yet whether " + Reviewed(&v) + " was justified (" + v.ID + ")."})
	}
	return out
}

// Reviewed names what a review of a hard stop or of break-glass is about.
func Reviewed(v *api.Review) string {
	switch {
	case v.Of == "pull":
		return "the stop " + v.Subject
	case v.Subject != "":
		return "break-glass for " + v.Subject
	}
	return "break-glass"
}

func hasPrefix(e *Entry, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(e.Type, p) })
}

func isSignal(e *Entry) bool { return hasPrefix(e, "signal.") }
func isDecision(e *Entry) bool {
	return e.Chosen || hasPrefix(e, "run.gap_decided", "decision.", "approval.", "authority.", "review.", "correction.ratified")
}
func isRestoration(e *Entry) bool { return hasPrefix(e, "restoration.", "evaluation.") }

// first returns the first entry of a type, or nil.
func (f *Facts) first(kind string) *Entry {
	return slicesx.FindPointer(f.Timeline, func(e *Entry) bool { return e.Type == kind })
}

// summary says how the incident was noticed, graded, contained and ended, when access was given back and withdrawn,
// and where operators skipped gates, evals, criteria or approvals.
func (f *Facts) summary() (out []api.Sentence) {
	if len(f.Signals) > 0 && f.Signals[0].Type != trigger.SignalFired {
		s := f.Signals[0]
		text := "The first signal, of type " + s.Type + ", came from " + s.Source + "."
		if at := f.Measured.FirstSignal; !at.IsZero() && !at.Equal(s.At) {
			text += " Response times and exposure are measured from the incident's first_signal_at, which is " + at.UTC().Format(time.DateTime) + "."
		}
		out = append(out, api.Sentence{At: s.At, Text: text, Entries: []uint64{s.Entry}})
	}
	add := func(e *Entry) {
		if e != nil {
			out = append(out, api.Sentence{At: e.When(), Text: e.sentence(), Entries: []uint64{e.Seq}})
		}
	}
	add(f.first(trigger.TypeFired))
	add(f.first("incident.opened"))
	all := f.restrictions()
	out = append(out, all[:min(len(all), maxNamed)]...)
	if more := len(all) - maxNamed; more > 0 {
		out = append(out, api.Sentence{At: all[maxNamed].At, Text: "The Corrections section lists " + words.Plural(int64(more), "more correction") + "."})
	}
	for i := range f.Timeline {
		switch e := &f.Timeline[i]; e.Type {
		case "incident.severity", recovery.TypeOpened, recovery.TypeBreached, recovery.TypeTightened, recovery.TypeClosed, recovery.TypeAborted, recovery.TypeDone,
			recovery.TypeOverridden, "authority.glass_broken":
			add(e)
		case recovery.TypePassed:
			if e.Ungated {
				add(e)
			}
		}
	}
	add(f.first("incident.closed"))
	out = append(out, f.Unmet...)
	if len(out) == 0 && len(f.Timeline) > 0 {
		add(&f.Timeline[0])
	}
	slices.SortStableFunc(out, func(a, b api.Sentence) int { return a.At.Compare(b.At) })
	return out
}

func (f *Facts) people() (out []api.Sentence) {
	named := map[string]bool{"": true}
	for _, r := range f.Roles {
		role := string(r.Role)
		if r.Role == incident.Commander {
			role = "incident lead"
		}
		text := r.Operator + " was " + role
		if !r.Until.IsZero() {
			text += " for " + afteraction.Span(r.Until.Sub(r.From))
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
		text := fmt.Sprintf("%s applied %s: %s", c.By, c.ID, f.restriction(&c.Correction, c.ListSize, c.Instead))
		if c.Verdict != "" && c.Verdict != verdict.Unknown {
			text += " Probes found the correction " + verdict.Words(c.Verdict) + "."
		}
		text += " " + f.lasted(r)
		entries := slices.Compact([]uint64{c.Entries[0], c.Entries[len(c.Entries)-1]})
		for j := range c.Dependants {
			d := &c.Dependants[j]
			text += fmt.Sprintf(" Correction %s was applied at the same time for a dependent system: %s %s", d.ID, f.restriction(&d.Correction, c.ListSize, nil), f.lasted(d.Times))
			entries = append(entries, d.Entry)
		}
		out = append(out, api.Sentence{At: r.Ordered, Text: text, Entries: entries})
	}
	return out
}

// restriction describes a correction as it was applied, what callers got, and what became of it. planned
// are the fallbacks that the plan had for its models.
func (f *Facts) restriction(last *correction.Correction, list correction.ListSize, planned []string) string {
	c := last
	if i := slices.IndexFunc(f.Timeline, func(e Entry) bool { return e.Applied != nil && e.Applied.ID == last.ID }); i >= 0 {
		c = f.Timeline[i].Applied
	}
	says := func(c *correction.Correction) string { return c.DescribeEffect(list).Title + "." }
	text := says(c) + callersGot(c, planned) + f.describeGaps(c.ID) + f.describeDoubts(c.ID)
	if cut := f.cutBy(c.ID); cut > 0 {
		text += " The correction ended " + words.Plural(int64(cut), "running request") + "."
	}
	if says(last) != says(c) {
		text += " The correction was later changed to: " + says(last)
	}
	return text
}

// callersGot says what a correction has for the callers whom it does not serve. Which fallback a model has
// is configured at the gateways, and whether it answered is in their records; neither is in the ledger.
func callersGot(c *correction.Correction, planned []string) (text string) {
	planned = slices.Compact(slices.Sorted(slices.Values(planned)))
	planned = slices.DeleteFunc(planned, func(model string) bool { return model == "" })
	switch {
	case c.Mode == correction.Shadow:
		return " The correction ran in shadow mode, so it did not affect callers."
	case c.Fallback != "" && c.Fallback != correction.NoFallback:
		text = " Requests were to go to the fallback model " + c.Fallback + ", or be refused if it was unavailable."
	case c.Kind == correction.Stop && c.Fallback == "" && c.Level() > 0:
		text = " Requests were to go to the model's default fallback"
		if len(planned) > 0 {
			text += " (in the plan: " + strings.Join(planned, ", ") + ")"
		}
		text += ", or be refused if none was available."
	case c.Kind == correction.Stop && c.Level() > 0, c.Kind == correction.Access:
		text = " Matching requests were to be refused, with no fallback model."
	}
	if c.PublicReason != "" {
		text += ` The reason given to callers was "` + c.PublicReason + `".`
	} else if text != "" {
		text += " No public reason was set."
	}
	return text
}

// cutBy returns how many running requests were ended when some corrections first took effect.
func (f *Facts) cutBy(ids ...string) (cut int) {
	for _, e := range f.Timeline {
		before := len(ids)
		if ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return e.Type == "effect.measured" && slices.Contains(e.Corrections, id) }); len(ids) < before {
			cut += e.Cut
		}
	}
	return cut
}

// lasted says how long a restriction was in force.
func (f *Facts) lasted(r *measure.Restriction) string {
	switch {
	case !r.Until.IsZero() && r.Until.Before(r.From):
		return "The correction ended before its scheduled start."
	case !r.Until.IsZero():
		return "The correction lasted " + afteraction.Span(r.Until.Sub(r.From)) + "."
	case r.From.After(f.Now):
		return "The correction has not started yet."
	}
	return "The correction is still active."
}

// told lists the released notices. One "went to" its recipients only if the ledger shows that all were reached.
func (f *Facts) told() (out []api.Sentence) {
	for i := range f.Notices {
		if n := &f.Notices[i]; n.Released() {
			text := fmt.Sprintf("Notice %s (%s) went to %s", n.ID, n.Kind, n.Whom())
			if lacks := undelivered(n); len(lacks) > 0 {
				text = fmt.Sprintf("Notice %s (%s) was approved for %s, but %s", n.ID, n.Kind, n.Whom(), strings.Join(lacks, ", and "))
			}
			out = append(out, api.Sentence{At: n.ReleasedAt, Text: text + ".", Entries: []uint64{n.Order}})
		}
	}
	slices.SortStableFunc(out, func(a, b api.Sentence) int { return a.At.Compare(b.At) })
	return out
}

// undelivered says whom a released notice is not known to have reached. The ledger has its totals only
// once no delivery is queued, which can take days.
func undelivered(n *notice.Notice) (lacks []string) {
	t := n.Totals
	if n.Count > 0 && (t == nil || t.Queued > 0) {
		lacks = append(lacks, "its delivery is not confirmed yet (andon notices show "+n.ID+")")
	}
	if t != nil && t.Failed > 0 {
		lacks = append(lacks, words.Plural(int64(t.Failed), "contact")+" could not be reached")
	}
	if t != nil && t.Held > 0 {
		lacks = append(lacks, "it was not sent to "+words.Plural(int64(t.Held), "contact"))
	}
	if n.Exercise && n.Public {
		lacks = append(lacks, "it was not published, because the incident was an exercise")
	}
	return lacks
}

// silence says how many contacts got a notice and have not answered; "" if none is known to.
func (f *Facts) silence(n *notice.Notice) string {
	names := f.Silent[n.ID]
	silent := len(names)
	if t := n.Totals; t != nil && silent == 0 {
		answered := map[string]bool{}
		for _, a := range n.Answers {
			answered[a.Contact] = true
		}
		silent = t.Sent - max(0, len(answered)-t.Answered) // answers can come after the totals
	}
	if silent <= 0 {
		return ""
	}
	text := fmt.Sprintf("%d of %s did not acknowledge", silent, words.Plural(int64(n.Count), "contact"))
	if n.Kind == notice.Last {
		text += " this final update"
	} else {
		text += " it"
	}
	if len(names) > maxNamed {
		text += " (" + strings.Join(names[:maxNamed], ", ") + "; for the full list: andon notices show " + n.ID + ")"
	} else if len(names) > 0 {
		text += " (" + strings.Join(names, ", ") + ")"
	}
	return text
}

// maxNamed is how many contacts are named for one notice, and how many restrictions in the summary.
const maxNamed = 5

// readers returns the orgs that a notice is for, or else its audience.
func readers(n *notice.Notice) []string {
	if len(n.Orgs) > 0 {
		return n.Orgs
	}
	return []string{"the audience " + n.Audience}
}

// missed says who got none of the held notices that Andon withdrew. A later notice that was released makes up
// for them, unless it is the last one: that says only that the restrictions are over.
func (f *Facts) missed() (out []api.Sentence) {
	told, held := map[string]time.Time{}, map[string][]string{}
	for i := range f.Notices {
		n := &f.Notices[i]
		for _, who := range readers(n) {
			if n.Released() && n.Kind != notice.Last && n.WrittenAt.After(told[who]) {
				told[who] = n.WrittenAt
			}
		}
	}
	written := map[string]time.Time{}
	for i := range f.Notices {
		n := &f.Notices[i]
		for _, who := range readers(n) {
			if f.withdrew(n) && !told[who].After(n.WrittenAt) {
				held[who], written[n.ID] = append(held[who], n.ID), n.WrittenAt
			}
		}
	}
	alike := map[string][]string{} // readers, by the notices that they missed
	for _, who := range slices.Sorted(maps.Keys(held)) {
		key := strings.Join(held[who], " ")
		alike[key] = append(alike[key], who)
	}
	for _, key := range slices.Sorted(maps.Keys(alike)) {
		ids := strings.Fields(key)
		text := fmt.Sprintf("Notice %s did not reach %s, because nobody approved the draft before it became outdated and Andon withdrew it.", key, words.Few(alike[key], maxNamed))
		if len(ids) > 1 {
			text = fmt.Sprintf("None of %d draft notices (%s) reached %s, because nobody approved them before they became outdated and Andon withdrew them.", len(ids), words.Few(ids, maxNamed), words.Few(alike[key], maxNamed))
		}
		out = append(out, api.Sentence{At: written[ids[0]], Text: text})
	}
	return out
}

// withdrew reports whether Andon itself withdrew a notice.
func (f *Facts) withdrew(n *notice.Notice) bool {
	return n.WithdrawnBy != "" && n.WithdrawnBy == f.System
}

// unanswered lists what was missed, and then the notices that are still held, that an operator withdrew, or
// that a contact has not got or not acknowledged.
func (f *Facts) unanswered() []api.Sentence {
	var out []open
	for i := range f.Notices {
		n := &f.Notices[i]
		switch {
		case f.withdrew(n):
		case n.WithdrawnBy != "":
			out = append(out, open{n, api.Sentence{At: n.WrittenAt, Text: "Notice " + n.ID + " to " + n.Whom() + " was withdrawn before it was approved."}})
		case n.Waits():
			out = append(out, open{n, api.Sentence{At: n.WrittenAt, Text: "Notice " + n.ID + " to " + n.Whom() + " is still waiting for approval."}})
		default:
			lacks := undelivered(n)
			if text := f.silence(n); text != "" {
				lacks = slices.Insert(lacks, 0, text)
			}
			if len(lacks) > 0 {
				out = append(out, open{n, api.Sentence{At: n.ReleasedAt, Text: "Notice " + n.ID + " to " + n.Whom() + ": " + strings.Join(lacks, ", and ") + ".", Entries: []uint64{n.Order}}})
			}
		}
	}
	return slices.Concat(f.untold(), f.missed(), f.folded(out))
}

// untold names the affected orgs that have no contact, unless a notice was written for them when they had one.
func (f *Facts) untold() []api.Sentence {
	orgs := slices.DeleteFunc(slices.Clone(f.NoContact), func(org string) bool {
		return slices.ContainsFunc(f.Notices, func(n notice.Notice) bool { return slices.Contains(n.Orgs, org) })
	})
	if len(orgs) == 0 {
		return nil
	}
	return []api.Sentence{{Text: "No notice was addressed to " + words.Plural(int64(len(orgs)), "affected organization") + " without a contact in the plan: " + words.Few(orgs, maxNamed) + "."}}
}

// refused lists the refused commands of the operators who took part, until the response ended.
func (f *Facts) refused() (out []api.Sentence) {
	took, end := map[string]bool{}, f.responseEnd()
	for _, r := range f.Roles {
		took[r.Operator] = true
	}
	for _, e := range f.Timeline {
		took[e.By] = true
	}
	for _, r := range f.Refusals {
		if f.Row.State == afteraction.Complete && r.At.After(f.Row.CompletedAt) {
			continue // it changed nothing, so it does not change a completed review
		}
		if took[r.By] && (end.IsZero() || !r.At.After(end)) {
			why := strings.ReplaceAll(r.Code, "_", " ")
			if r.Code == "not_independent" { // also the code for an approver without the role
				why = "it needed a different operator or role"
			} else if r.Code == "out_of_order" { // too early or too late
				why = "it came too early or too late"
			}
			s := api.Sentence{At: r.At, Text: "The command " + r.Command + " from " + r.By + " was refused: " + why + "."}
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
