package draft

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/signaltype"
	"andon/trigger"
)

// startWithName lists the types of entries whose text starts with a name, which must keep its case.
var startWithName = []string{"use.acknowledged", "notice.acknowledged"}

// quotation finds the escaped texts with which the timeline cites outsiders.
var quotation = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// joinQuotedLines replaces the escaped line breaks and tabs of a quotation by spaces.
func joinQuotedLines(quoted string) string {
	text, err := strconv.Unquote(quoted)
	if err != nil {
		return quoted
	}
	return strconv.Quote(strings.Join(strings.Fields(text), " "))
}

// formatSentence returns an entry as a sentence that names its operator.
func (e *Entry) formatSentence() string {
	text := strings.TrimSpace(e.Text)
	if hasPrefix(e, "signal.", "triage.") {
		text = quotation.ReplaceAllStringFunc(text, joinQuotedLines)
	}
	switch {
	case e.Erased:
		text = cmp.Or(e.By, "An operator") + " wrote a note that was erased"
	case e.Type == "incident.note":
		text = cmp.Or(e.By, "Andon") + " noted: " + text
	case e.StartsWithVerb || incident.StartsWithVerb(e.Type):
		text = cmp.Or(e.By, "Andon") + " " + text
	default:
		text = e.formatPassive(text)
	}
	text = words.EndSentence(text)
	g := e.Graded
	switch {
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

// formatPassive returns a text that does not say who acted as a sentence, with the operator at its end.
func (e *Entry) formatPassive(text string) string {
	firstWord, _, _ := strings.Cut(text, " ")
	isID := strings.ContainsAny(firstWord, "-0123456789")
	if !isID && !slices.Contains(startWithName, e.Type) {
		text = words.Capital(text)
	}
	if e.By == "" {
		return text
	}
	if open, isInParentheses := strings.CutSuffix(text, ")"); isInParentheses {
		return open + "; by " + e.By + ")"
	}
	return strings.TrimSuffix(text, ".") + " (by " + e.By + ")"
}

// describeEntries returns a sentence for each entry that keep selects. Consecutive signals share one sentence, and so
// do the last approval of a request and the entry that carries the request out.
func (f *Facts) describeEntries(keep func(*Entry) bool) (out []api.Sentence) {
	for i := 0; i < len(f.Timeline); i++ {
		e := &f.Timeline[i]
		if !keep(e) {
			continue
		}
		s := api.Sentence{At: e.When(), Text: e.formatSentence(), Entries: []uint64{e.Seq}}
		first := i
		if i+1 < len(f.Timeline) && completesApproval(e, &f.Timeline[i+1]) {
			s.Text += " That was the last approval needed, so request " + e.Approval + " took effect."
			s.Entries = append(s.Entries, f.Timeline[i+1].Seq)
			i++
			first = i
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

// completesApproval reports whether e is an approval, and next carries out the approved request.
func completesApproval(e, next *Entry) bool {
	return e.Type == "approval.given" && next.Type == "approval.carried" && e.Approval == next.Approval
}

// describeDecisions lists the decisions, approvals, confirmations and reviews, and those that are still missing.
func (f *Facts) describeDecisions() []api.Sentence {
	out := append(f.describeEntries(isDecision), f.Exceptions...)
	for i := range f.Corrections {
		if c := &f.Corrections[i]; c.Unratified > 0 {
			out = append(out, api.Sentence{
				At:      f.Measured.Restrictions[i].Until,
				Entries: c.Entries[len(c.Entries)-1:],
				Text: "Correction " + c.ID + " ended while it still needed " +
					words.Plural(int64(c.Unratified), "confirmation") + " from other operators.",
			})
		}
	}
	slices.SortStableFunc(out, func(a, b api.Sentence) int { return a.At.Compare(b.At) })
	for _, v := range f.Unreviewed {
		out = append(out, api.Sentence{
			Text: "No operator has reviewed yet whether " + Reviewed(&v) + " was justified (" + v.ID + ").",
		})
	}
	return out
}

// Reviewed names the hard stop or the use of break-glass that a review is about.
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
	return e.Chosen || hasPrefix(e, "run.gap_decided", "decision.", "approval.", "authority.", "review.",
		"correction.ratified")
}
func isRestoration(e *Entry) bool { return hasPrefix(e, "restoration.", "evaluation.") }

// isRoutine reports whether an entry only records a measurement, or the progress of a notice, a snapshot or a filing.
func isRoutine(e *Entry) bool {
	return len(e.Probed) > 0 || hasPrefix(e, "effect.", "notice.", "evidence.due", "filing.written")
}

// DescribeEvents returns the timeline without its routine entries, which other sections sum up.
func (f *Facts) DescribeEvents() []api.Sentence {
	return f.describeEntries(func(e *Entry) bool { return !isRoutine(e) })
}

// findFirstEntry returns the first entry of a type, or nil if there is none.
func (f *Facts) findFirstEntry(kind string) *Entry {
	return slicesx.FindPointer(f.Timeline, func(e *Entry) bool { return e.Type == kind })
}

// writeSummary says how the incident was detected, graded, contained and ended. It also says when access was restored
// or withdrawn again, and where operators skipped gates, evals, criteria or approvals.
func (f *Facts) writeSummary() (out []api.Sentence) {
	if len(f.Signals) > 0 && f.Signals[0].Type != trigger.SignalFired {
		s := f.Signals[0]
		text := "The first signal was " + signaltype.One(s.Type) + ", and came from " + incident.CiteSource(s.Source) + "."
		if at := f.Measured.FirstSignal; !at.IsZero() && !at.Equal(s.At) {
			text += " Response times and exposure are measured from " + at.UTC().Format(time.DateTime) +
				", which was recorded as the time of the first signal."
		}
		out = append(out, api.Sentence{At: s.At, Text: text, Entries: []uint64{s.Entry}})
	}
	add := func(e *Entry) {
		if e != nil {
			out = append(out, api.Sentence{At: e.When(), Text: e.formatSentence(), Entries: []uint64{e.Seq}})
		}
	}
	add(f.findFirstEntry(trigger.TypeFired))
	add(f.findFirstEntry("incident.opened"))
	all := f.describeCorrections()
	out = append(out, all[:min(len(all), maxNamed)]...)
	if more := len(all) - maxNamed; more > 0 {
		out = append(out, api.Sentence{
			At:   all[maxNamed].At,
			Text: "The Corrections section lists " + words.Plural(int64(more), "more correction") + ".",
		})
	}
	for i := range f.Timeline {
		switch e := &f.Timeline[i]; e.Type {
		case "incident.severity", "authority.glass_broken", recovery.TypeOpened, recovery.TypeBreached, recovery.TypeTightened,
			recovery.TypeClosed, recovery.TypeAborted, recovery.TypeDone, recovery.TypeOverridden:
			add(e)
		case recovery.TypePassed:
			if e.Ungated {
				add(e)
			}
		}
	}
	add(f.findFirstEntry("incident.closed"))
	out = append(out, f.describeFailures()...)
	out = append(out, f.Unmet...)
	if len(out) == 0 && len(f.Timeline) > 0 {
		add(&f.Timeline[0])
	}
	slices.SortStableFunc(out, func(a, b api.Sentence) int { return a.At.Compare(b.At) })
	return out
}

func (f *Facts) describePeople() (out []api.Sentence) {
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
		named[r.Operator] = true
		out = append(out, api.Sentence{At: r.From, Text: text + "."})
	}
	for _, e := range f.Timeline {
		if !named[e.By] {
			named[e.By] = true
			out = append(out, api.Sentence{At: e.At, Text: e.By + " took part.", Entries: []uint64{e.Seq}})
		}
	}
	return out
}

func (f *Facts) describeCorrections() (out []api.Sentence) {
	for i := range f.Corrections {
		c := &f.Corrections[i]
		r := f.Measured.Restrictions[i]
		text := fmt.Sprintf("%s applied %s: %s", c.By, c.ID, f.describeCorrection(&c.Correction, c.word, c.Instead))
		if r.HasBeenActive(f.Now) {
			text += " " + describeVerdict(c.Assessed)
		}
		text += c.describeLevelChanges() + " " + f.describeDuration(r)
		entries := slices.Compact([]uint64{c.Entries[0], c.Entries[len(c.Entries)-1]})
		for j := range c.Dependants {
			d := &c.Dependants[j]
			described := f.describeCorrection(&d.Correction, c.wordDependant, nil)
			if impact := describeCallerImpact(&d.Correction, nil); strings.Contains(text, impact) {
				described = strings.Replace(described, impact, "", 1)
			}
			text += fmt.Sprintf(" Correction %s was applied at the same time for a dependent system: %s %s %s",
				d.ID, described, describeVerdict(d.Assessed), f.describeDuration(d.Times))
			entries = append(entries, d.Entry)
		}
		out = append(out, api.Sentence{At: r.Ordered, Text: text, Entries: entries})
	}
	return out
}

// describeLevelChanges says when a stop moved between L2, L3 and L4, in sentences that begin with a space.
func (c *Correction) describeLevelChanges() (text string) {
	for i := 1; i < len(c.Levels); i++ {
		was, is := c.Levels[i-1], c.Levels[i]
		switch change := " from " + was.Level + " to " + is.Level + " on " + formatMinute(is.Since); {
		case is.Level > "L4": // The custody record tells of this.
		case is.Level > was.Level:
			text += " The stop was raised" + change + "."
		default:
			text += " The stop was lowered" + change + ", which gave no caller access."
		}
	}
	return text
}

// word returns the title of a version of the correction.
func (c *Correction) word(version *correction.Correction) string {
	return version.DescribeInContext(c.ListSize, c.Context).Title
}

// wordDependant returns the title of a stop that was applied with the correction.
func (c *Correction) wordDependant(stop *correction.Correction) string {
	return stop.DescribeEffect(c.ListSize).Title
}

// describeCorrection describes a correction as it was applied, its impact on callers, and how it was later changed.
// planned lists the plan's fallbacks for its models.
func (f *Facts) describeCorrection(last *correction.Correction, title func(*correction.Correction) string, planned []string) string {
	c := last
	if i := slices.IndexFunc(f.Timeline, func(e Entry) bool {
		return e.Applied != nil && e.Applied.ID == last.ID
	}); i >= 0 {
		c = f.Timeline[i].Applied
	}
	describe := func(c *correction.Correction) string { return words.EndSentence(title(c)) }
	text := describe(c) + describeCallerImpact(c, planned) + f.describeGaps(c.ID)
	if cut := f.countEndedRequests(c.ID); cut > 0 {
		text += " The correction ended " + words.Plural(int64(cut), "running request") + "."
	}
	sameLevel := *last
	if last.Kind == correction.Stop && last.Level() <= 4 { // describeLevelChanges tells of the level.
		sameLevel.Params = c.Params
	}
	if describe(&sameLevel) != describe(c) {
		text += " The correction was later changed to: " + describe(last)
	}
	return text
}

// describeCallerImpact says what was meant to happen to the requests that a correction restricted. It cannot say what
// did happen, because the gateways hold both the configured fallbacks and the records of requests.
func describeCallerImpact(c *correction.Correction, planned []string) (text string) {
	planned = slices.Compact(slices.Sorted(slices.Values(planned)))
	planned = slices.DeleteFunc(planned, func(model string) bool { return model == "" })
	switch {
	case c.Mode == correction.Shadow:
		return " The correction ran in shadow mode, so it did not affect callers."
	case c.Fallback != "" && c.Fallback != correction.NoFallback:
		text = " It was set to send requests to the fallback model " + c.Fallback + ", or to refuse them if that was unavailable."
	case c.Kind == correction.Stop && c.Fallback == "" && c.Level() > 0:
		text = " It was set to send requests to the model's default fallback"
		if len(planned) > 0 {
			text += " (in the plan: " + strings.Join(planned, ", ") + ")"
		}
		text += ", or to refuse them if none was available."
	case c.Kind == correction.Stop && c.Level() > 0, c.Kind == correction.Access:
		text = " It was set to refuse matching requests, with no fallback model."
	}
	if c.PublicReason != "" {
		text += words.EndSentence(` The reason given to callers was "` + c.PublicReason + `"`)
	} else if text != "" {
		text += " No public reason was set."
	}
	return text
}

// countEndedRequests returns how many running requests these corrections ended when they first took effect.
func (f *Facts) countEndedRequests(ids ...string) (cut int) {
	for _, e := range f.Timeline {
		before := len(ids)
		ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
			return e.Type == "effect.measured" && slices.Contains(e.Corrections, id)
		})
		if len(ids) < before {
			cut += e.Cut
		}
	}
	return cut
}

// describeDuration says how long a correction was active.
func (f *Facts) describeDuration(r *measure.Restriction) string {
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

// describeRefusals lists the commands that were refused to the incident's operators before the response ended.
func (f *Facts) describeRefusals() (out []api.Sentence) {
	tookPart := map[string]bool{}
	end := f.findResponseEnd()
	for _, r := range f.Roles {
		tookPart[r.Operator] = true
	}
	for _, e := range f.Timeline {
		tookPart[e.By] = true
	}
	for _, r := range f.Refusals {
		if f.Row.State == afteraction.Complete && r.At.After(f.Row.CompletedAt) {
			continue // A refused command changes nothing, so it must not change a completed postmortem.
		}
		if tookPart[r.By] && (end.IsZero() || !r.At.After(end)) {
			why := strings.ReplaceAll(r.Code, "_", " ")
			if r.Code == "not_independent" { // An approver who lacks the role gets this code too.
				why = "it needed a different operator or role"
			} else if r.Code == "out_of_order" {
				why = "it came too early or too late"
			} else if r.Code == FailedDisclosureCheck {
				why = "its text did not pass the disclosure check"
			} else if r.Code == "evaluation_refused" { // Only the code is recorded, and it has several causes.
				why = "the eval could not be created or run at that time, for example because of a stop at L4 or an earlier failure of the same fix"
			}
			s := api.Sentence{At: r.At, Text: "The command “" + words.Spaced(r.Command) + "” from " + r.By + " was refused: " + why + "."}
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
