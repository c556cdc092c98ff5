package thread

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
)

// Marks of the lines of an update.
const (
	markNew     = " (new)"
	markAnother = " (new: another restriction of this kind)"
	markChanged = " (changed)"
)

// mark says how a line differs from an earlier message, which has shown earlier. It returns "" if the line
// does not differ, or if before is nil.
func (x *item) mark(before *notice.Notice, earlier *notice.Shown) string {
	if before == nil {
		return ""
	}
	added, changed := 0, false
	for _, r := range x.of {
		if !slices.Contains(before.Corrections, r.ID) {
			added++
		} else if r.Changed.After(before.WrittenAt) { // a ratification changes no line, nor does a further user who is taken out
			changed = changed || fewer(r) != "" || !slices.ContainsFunc(earlier.Lines, func(l notice.Line) bool { return MatchesStored(l.Text, x.text, []*Restriction{r}) })
		}
	}
	switch {
	case added == len(x.of):
		return markNew
	case added > 0:
		return markAnother
	case changed:
		return markChanged
	}
	return ""
}

// was quotes the line that a changed one replaces; nothing if the earlier message has none or several that fit.
func (x *item) was(earlier *notice.Shown) []string {
	lines := linesAbout(earlier, x.of)
	if len(lines) != 1 || slices.ContainsFunc(x.of, func(r *Restriction) bool { return fewer(r) != "" }) { // that line says what has changed
		return nil
	}
	return []string{`Our earlier message said: "` + lines[0].Text + `"`}
}

// differs reports whether an update would mark a line or list a change, compared with an earlier message.
// None of about has ended.
func (s *Situation) differs(before *notice.Notice, audience string, about []*Restriction) bool {
	earlier := shownBy(before, about)
	return len(s.listFields(audience, about, before).Changes) > 0 ||
		slices.ContainsFunc(items(audience, about), func(x item) bool { return x.mark(before, earlier) != "" })
}

// Before returns the message that an operator's update is compared with: the latest that has described the
// restrictions, if it is the same for all parties. Else it returns nil.
func (s *Situation) Before(told Told, parties []Party, about []*Restriction) (before *notice.Notice) {
	for i, p := range parties {
		h := told[[2]string{p.Contact, p.Thread}]
		if h == nil || h.Over() {
			return nil
		}
		n := h.listing(s.Restrictions)
		if n == nil || i > 0 && n != before {
			return nil
		}
		before = n
	}
	if before == nil || s.omits(before, about) {
		return nil
	}
	return before
}

// omits reports whether a restriction of an earlier message is in force, and not among those of the next one.
func (s *Situation) omits(before *notice.Notice, about []*Restriction) bool {
	return slices.ContainsFunc(s.Restrictions, func(r *Restriction) bool {
		return !r.Ended && slices.Contains(before.Corrections, r.ID) && !slices.Contains(IDs(about), r.ID)
	})
}

// changes lists what has changed since an earlier message and has no line to mark: restrictions that no
// longer apply, the end and the fallback.
func (s *Situation) changes(audience string, about []*Restriction, f *notice.Fields, before *notice.Notice, inSentences bool) (out []string) {
	if before == nil {
		return nil
	}
	narrow := func(r *Restriction) *Restriction { return s.NarrowToNamed(r, audience, before.Models) }
	ended := slicesx.Map(s.listEndedSince(before, about), narrow)
	var byModel []notice.Access // These models have their own paragraphs, which also name their fallbacks.
	if inSentences && s.Forecaster != nil && len(about) > 0 && len(about[0].customers) > 0 {
		byModel = slices.Concat(collectAccess(about), listShownAccess(before))
		out = s.describeReturnedModels(before, about)
	}
	lacksParagraph := func(model string) bool { return findModel(byModel, model) == nil }
	ended = slices.DeleteFunc(ended, func(r *Restriction) bool {
		return r.DecidesAccess() && !slices.ContainsFunc(r.Scope.Models, lacksParagraph)
	})
	earlier := *shownBy(before, nil)
	if len(byModel) > 0 {
		earlier.Instead = f.Instead
	}
	for _, x := range items(audience, ended) {
		switch {
		case inSentences:
			out = append(out, describeEndedItem(audience, x, about))
		case slices.ContainsFunc(about, x.of[0].resembles):
			out = append(out, "No longer applies: "+x.text+" (but another restriction of this kind does)"+describeKept(audience, x.of[0]))
		default:
			out = append(out, "No longer applies: "+x.text+describeKept(audience, x.of[0]))
		}
	}
	for _, text := range listChangedTerms(about, f, &earlier) {
		if inSentences {
			text += "."
		}
		out = append(out, text)
	}
	return out
}

// listEndedSince returns the restrictions of an earlier message that no longer apply to its readers.
func (s *Situation) listEndedSince(before *notice.Notice, about []*Restriction) (ended []*Restriction) {
	for _, r := range s.Restrictions {
		continues := slices.ContainsFunc(about, func(x *Restriction) bool { return x.ID == r.ID || x.With == r.ID && !r.Ended })
		if slices.Contains(before.Corrections, r.ID) && !continues {
			over := *r
			over.Ended = true
			isContinuedFor := func(org string) bool { return s.isContinued(r, before.Models, org) }
			over.continues = isContinuedFor("") || slices.ContainsFunc(before.Orgs, isContinuedFor)
			ended = append(ended, &over)
		}
	}
	return ended
}

// listChangedTerms compares the end and the fallback with an earlier message, if that has shown them.
func listChangedTerms(about []*Restriction, f *notice.Fields, earlier *notice.Shown) (out []string) {
	if !earlier.HasEnd {
		return nil
	}
	if until := Clock(earlier.Until); until != f.Until {
		out = append(out, "The end time has changed. We previously said: until "+cmp.Or(until, noEnd))
	}
	switch {
	case slices.Equal(earlier.Instead, f.Instead):
	case len(f.Instead) == 0 && !slices.ContainsFunc(about, (*Restriction).divertsRequests):
		out = append(out, "The original model is back, so requests no longer go to the fallback model")
	case len(f.Instead) == 0:
		out = append(out, "A fallback model is no longer available")
	default:
		text := "The fallback model is now " + f.Instead.String()
		if slices.ContainsFunc(about, func(r *Restriction) bool { return len(r.Instead) > 0 && r.back() != correction.BackToNone }) {
			text += ", for requests that are still restricted"
		}
		out = append(out, text)
	}
	return out
}

// divertsRequests reports whether a restriction keeps some of the readers' requests from a model, so that they would
// need a fallback.
func (r *Restriction) divertsRequests() bool {
	if r.Ended || r.back() >= correction.BackCapped {
		return false
	}
	switch r.Action() {
	case correction.ActionStop, correction.ActionAllowOnly, correction.ActionPin:
		return true
	case correction.ActionBlock: // A block of single callers leaves the model to all other readers.
		return len(r.Instead) > 0 || len(r.Scope.Users)+len(r.Scope.Keys)+len(r.Scope.Sessions) == 0
	}
	return len(r.Instead) > 0
}

// resembles reports whether x still does the same as r to some calls of one of its models, or stops it at another level.
func (r *Restriction) resembles(x *Restriction) bool {
	same := Does(&r.Correction) == Does(&x.Correction) || r.Level() > 0 && x.Level() > 0
	return r.sharesModel(x) && same && !x.Ended && x.back() < correction.BackCapped
}

// sharesModel reports whether two restrictions have a model in common.
func (r *Restriction) sharesModel(x *Restriction) bool {
	return len(r.Scope.Models) == 0 || len(x.Scope.Models) == 0 || slicesx.Overlap(r.Scope.Models, x.Scope.Models)
}

// repeats reports whether an update would say only what a message that Andon wrote has said, such as when the end
// of one restriction moves and another has none. It is false if that message's text does not show it.
func (s *Situation) repeats(before *notice.Notice, audience string, about []*Restriction) bool {
	if before.Situation == "" || !slices.Equal(before.Corrections, IDs(about)) {
		return false
	}
	earlier := shownBy(before, nil)
	if earlier.Facts != "" && earlier.Facts == digestFacts(about) { // only the wording of a new release differs
		return true
	}
	f := s.listFields(audience, about, before)
	sameLines := slices.EqualFunc(earlier.Lines, f.What, func(l notice.Line, text string) bool { return MatchesStored(l.Text, text, about) })
	return earlier.HasEnd && sameLines && len(f.Changes) == 0 && MatchesStored(earlier.Reason, f.Reason, about)
}
