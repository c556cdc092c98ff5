package thread

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// Unlisted returns the fields of a last message that does not say which restrictions have ended.
// about is not empty.
func (s *Situation) Unlisted(about []*Restriction) notice.Fields {
	f := notice.Fields{You: notice.YouMark, Incident: cmp.Or(s.Incident, s.Thread), Exercise: s.Exercise}
	if f.Since, f.Until = span(about...); f.Since == "" { // none applied to the readers; without a time, the text would end the incident
		f.Since = Clock(about[0].AppliedAt)
	}
	return f
}

// Fields returns the fields of a template that describe restrictions of the situation. before is the
// message that an update is compared with, or nil.
func (s *Situation) Fields(audience, kind string, about []*Restriction, before *notice.Notice) notice.Fields {
	f := s.fillFields(audience, kind, about, before, readsSentences(audience))
	if readsSentences(audience) && s.Plan.Template(audience, kind) != nil { // The plan's template has its own punctuation.
		trimPeriod := func(text string) string { return strings.TrimSuffix(text, ".") }
		f.What = slicesx.Map(f.What, trimPeriod)
		f.Changes = slicesx.Map(f.Changes, trimPeriod)
	}
	if kind != notice.Update || before == nil || s.Plan.Template(audience, kind) != nil {
		return f
	}
	changed := slicesx.Map(s.listChangedAccess(before, about), func(a notice.Access) string { return a.Model })
	if audience == notice.Staff {
		s.leadWithChanges(&f, about, before)
		changed = slicesx.Filter(before.Models, func(model string) bool { return !s.Plan.IsInternal(model) })
	}
	if len(f.Model) > 0 { // The subject also names the models that have come back.
		f.Model = slicesx.AppendUnique(changed, f.Model...)
	}
	return f
}

// listFields returns the fields of an update with lines in place of sentences, to compare it with an earlier message.
func (s *Situation) listFields(audience string, about []*Restriction, before *notice.Notice) notice.Fields {
	return s.fillFields(audience, notice.Update, about, before, false)
}

func (s *Situation) fillFields(audience, kind string, about []*Restriction, before *notice.Notice, inSentences bool) notice.Fields {
	f := notice.Fields{You: notice.YouMark, Incident: cmp.Or(s.Incident, s.Thread), Exercise: s.Exercise}
	builtin := s.Plan.Template(audience, kind) == nil // a template of the plan may rely on plain times
	var listed []*Restriction
	for _, r := range about {
		f.Model = slicesx.Union(f.Model, r.Scope.Models)
		if kind == notice.Last || !r.Ended {
			listed = append(listed, r)
		}
		namesOwnFallback := r.access != nil && inSentences && builtin
		if kind != notice.Last && !r.Ended && r.back() != correction.BackToAll && !namesOwnFallback {
			f.Instead = slicesx.Union(f.Instead, r.Instead)
		}
	}
	if i := slices.Index(f.Model, unnamedInternal); i >= 0 { // It reads better at the end.
		f.Model = append(slices.Delete(f.Model, i, i+1), unnamedInternal)
	}
	unmerged := listed
	if inSentences {
		listed = mergeByModel(listed, before)
	}
	if kind == notice.Last {
		f.Since, f.Until = span(listed...)
	} else {
		f.Since = describeStart(listed, builtin)
		f.Until = Clock(commonEnd(listed))
	}
	f.Reason = reason(listed, chooseDescription(audience, inSentences))
	f.Differences = s.differences(&f)
	apart := kind == notice.Last && needsOwnTimes(listed)
	earlier := shownBy(before, listed)
	for _, x := range items(audience, listed) {
		mark := x.mark(before, earlier)
		text := x.text + mark
		switch {
		case x.of[0].parts != nil && apart:
			text = s.describeEndedModel(x.of[0]) + " " + describeTimes(x)
		case x.of[0].parts != nil && kind == notice.Last:
			text = s.describeEndedModel(x.of[0])
		case x.of[0].parts != nil:
			text = s.describeModel(x.of[0], before)
		case inSentences && apart:
			text = describeEndedItem(audience, x, nil) + " " + describeTimes(x)
		case inSentences && kind == notice.Last:
			text = describeEndedItem(audience, x, nil)
		case inSentences:
			text = sentenceMarks[mark] + describeActiveItem(audience, x, listed)
		case apart:
			text += " (" + x.when() + ")"
		}
		if !inSentences && x.of[0].continues {
			text += " (another restriction still applies)"
		}
		if mark == markChanged && !inSentences {
			f.Changes = append(f.Changes, x.was(earlier)...)
		}
		f.What = append(f.What, text+describeKept(audience, x.of[0]))
	}
	if apart && builtin {
		f.Since, f.Until = "", ""
	}
	f.Changes = append(f.Changes, s.changes(audience, unmerged, &f, before, inSentences)...)
	f.Changes = words.FewItems(f.Changes, shownItems)
	f.What = words.FewItems(f.What, shownItems)
	offers := describeOffers(listed)
	if offers != "" && inSentences && builtin && IsCaller(audience) && kind != notice.Last {
		f.What = append(f.What, offers)
	}
	f.WhatChanged = s.announcements(kind, about, before)
	return f
}

// chooseDescription returns the function that names a restriction beside its reason.
func chooseDescription(audience string, inSentences bool) func(*Restriction) string {
	if !inSentences {
		return what
	}
	return func(r *Restriction) string {
		t := telling{Restriction: r, own: IsCaller(audience), users: countUsers(false, r)}
		return "We have " + t.describeDeed()
	}
}

// describeStart says when the first restriction starts and, if inWords is set, when the last one does.
func describeStart(all []*Restriction, inWords bool) string {
	var first, last time.Time
	for _, r := range all {
		start := cmp.Or(r.StartsAt, r.AppliedAt)
		last = timex.Later(last, start)
		if first.IsZero() || start.Before(first) {
			first = start
		}
	}
	if inWords && Clock(last) != Clock(first) {
		return Clock(first) + " (when the first restriction starts; the last starts at " + Clock(last) + ")"
	}
	return Clock(first)
}

// needsOwnTimes reports whether one period cannot describe when the restrictions applied.
func needsOwnTimes(all []*Restriction) bool {
	return len(spans(all)) > 1 || slices.ContainsFunc(all, func(r *Restriction) bool {
		return r.applied().AtMost || len(r.applied().Periods) != 1
	})
}

// announcements returns what operators have announced for the restrictions from which the readers get access back.
func (s *Situation) announcements(kind string, about []*Restriction, before *notice.Notice) (sentences []string) {
	for _, r := range about {
		if kind == notice.Last || !r.Ended && r.back() != correction.BackToNone {
			sentences = slicesx.AppendUnique(sentences, r.Announce...)
		}
	}
	for _, r := range s.Restrictions {
		isUntold := len(about) > 0 && s.hasAppliedUntold(r, Party{Orgs: about[0].customers}, before)
		if isUntold || r.Ended && before != nil && slices.Contains(before.Corrections, r.ID) {
			sentences = slicesx.AppendUnique(sentences, r.Announce...)
		}
	}
	return sentences
}

// commonEnd returns when the last of the restrictions expires; zero if one of them does not.
func commonEnd(all []*Restriction) (end time.Time) {
	for _, r := range all {
		if r.ExpiresAt.IsZero() {
			return time.Time{}
		}
		end = timex.Later(end, r.ExpiresAt)
	}
	return end
}

// shownItems is how many items of a list a message has.
const shownItems = 20
