package thread

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// mergeByModel replaces the stops and allowlists of a message by one restriction for each model, and puts those first.
// It begins with the models that have changed since an earlier message, which may be nil.
func mergeByModel(all []*Restriction, before *notice.Notice) (merged []*Restriction) {
	isNews := func(access notice.Access) bool {
		earlier := findModel(listShownAccess(before), access.Model)
		return earlier == nil || !earlier.HasSameOutcome(access)
	}
	models := collectAccess(all)
	changed := slicesx.Filter(models, isNews)
	for _, access := range slices.Concat(changed, slices.DeleteFunc(models, isNews)) {
		parts := slicesx.Filter(all, func(r *Restriction) bool { return findModel(r.access, access.Model) != nil })
		one := *slices.MaxFunc(parts, func(a, b *Restriction) int { return cmp.Compare(a.Level(), b.Level()) })
		one.Scope.Models = []string{access.Model}
		one.access = []notice.Access{access}
		one.parts = parts
		one.ExpiresAt = commonEnd(parts)
		one.readers = whole(parts)
		one.StartsAt = time.Time{}
		for _, r := range parts {
			one.PublicReason = cmp.Or(one.PublicReason, r.PublicReason)
			one.Changed = timex.Later(one.Changed, r.Changed)
			one.Instead = slicesx.Union(one.Instead, r.Instead)
			if r.AppliedAt.Before(one.AppliedAt) {
				one.AppliedAt = r.AppliedAt
			}
		}
		merged = append(merged, &one)
	}
	return append(merged, slicesx.Filter(all, func(r *Restriction) bool { return r.access == nil })...)
}

// describeOutcome says what happens to the readers' requests, as a clause that can follow "Since 03:01, ".
func describeOutcome(a notice.Access, fallbacks []string) string {
	requests := "your requests for " + a.Model
	fallback := cmp.Or(words.Either(fallbacks), "another model")
	switch {
	case a.IsFull() && a.Capped:
		return "you can use " + a.Model + " again, with a rate limit"
	case a.IsFull():
		return "you can use " + a.Model + " again"
	case a.Served && len(a.Instead) > 0 && a.Refused:
		return requests + " may be answered by " + a.Model + " or by " + fallback + ", or be refused"
	case a.Served && len(a.Instead) > 0:
		return requests + " may be answered by either " + a.Model + " or " + fallback
	case a.Served:
		return "some or all of " + requests + " may be refused"
	case len(a.Instead) == 0:
		return requests + " are refused"
	case a.Refused:
		return fallback + " answers " + requests + " where it can, and the others are refused"
	}
	return fallback + " answers " + requests
}

// nameFallbacks returns those of the answering fallbacks that the readers of a narrowed restriction may read about.
func (r *Restriction) nameFallbacks(a notice.Access) []string {
	return slicesx.Filter(a.Instead, r.mayNameFallback)
}

// introduceOutcome says since when the readers have had their access to a merged restriction's model, if that is known.
func introduceOutcome(r *Restriction, before *notice.Notice) string {
	access := r.access[0]
	earlier := findModel(listShownAccess(before), access.Model)
	hasStages := slices.ContainsFunc(r.parts, (*Restriction).hasStages)
	hasOtherOutcome := func(part *Restriction) bool { return !slices.Equal(part.Instead, access.Instead) }
	switch {
	case earlier != nil && earlier.HasSameOutcome(access):
		return "As before, "
	case earlier == nil && !hasStages && !slices.ContainsFunc(r.parts, hasOtherOutcome):
		return "Since " + Clock(r.AppliedAt) + ", "
	case earlier != nil && hasStages && r.Changed.After(before.WrittenAt):
		return "Since " + Clock(r.Changed) + ", "
	}
	return "At present, "
}

// describeModel returns the paragraph about a merged restriction that is active. before may be nil.
func (s *Situation) describeModel(r *Restriction, before *notice.Notice) string {
	access := r.access[0]
	fallbacks := r.nameFallbacks(access)
	sentences := []string{introduceOutcome(r, before) + describeOutcome(access, fallbacks) + "."}
	earlier := findModel(listShownAccess(before), access.Model)
	isReturning := slices.ContainsFunc(r.parts, func(part *Restriction) bool { return len(part.Returned) > 0 })
	t := telling{Restriction: r, own: true}
	switch {
	case access.Served && isReturning && !access.IsFull():
		sentences = append(sentences, "We are restoring access in stages.")
	case access.Served && isReturning:
		sentences = append(sentences, s.describeVersions(access), "We are restoring access in stages, and may restrict it again.")
	case access.IsFull():
		sentences = append(sentences, s.describeVersions(access))
	case r.Withdrawn && earlier != nil && earlier.Served:
		sentences = append(sentences, "We had begun to restore your access, and have had to restrict it again.")
	case r.Withdrawn && earlier == nil:
		sentences = append(sentences, "We had begun to restore access in stages, and have had to restrict it again.")
	case r.Action() == correction.ActionAllowOnly && !access.Served:
		sentences = append(sentences, "We have "+t.describeDeed()+", and you are not among them.")
	default:
		sentences = append(sentences, "We have "+t.describeDeed()+".", t.describeEffect())
	}
	if len(access.Instead) > 0 && (earlier == nil || !slices.Equal(earlier.Instead, access.Instead)) {
		sentences = append(sentences, s.describeFallbacks(access, fallbacks))
	}
	return words.Join(" ", sentences...)
}

// describeFallbacks tells readers what to do about a fallback that is new to them.
func (s *Situation) describeFallbacks(access notice.Access, fallbacks []string) string {
	const advice = "The switch is automatic, but please check that the responses suit your use."
	differences := s.differences(&notice.Fields{Model: []string{access.Model}, Instead: fallbacks})
	if differences == "" {
		return advice
	}
	return advice + " How " + words.Either(fallbacks) + " differs: " + differences
}

// describeReturn returns the sentences about a model whose restrictions in this thread no longer apply to the readers.
func (s *Situation) describeReturn(access notice.Access, fallbacks []string) string {
	outcome := describeOutcome(access, fallbacks)
	if !access.IsFull() {
		return "Because another restriction still applies, " + outcome + "."
	}
	return words.Join(" ", words.Capital(outcome)+".", s.describeVersions(access))
}

// describeEndedModel returns the paragraph of a last message about a merged restriction.
func (s *Situation) describeEndedModel(r *Restriction) string {
	access := r.access[0]
	text := s.describeReturn(access, r.nameFallbacks(access))
	if mayResume(r.parts) {
		return text + " We are restoring access in stages, and will write again only if we have to reverse that."
	}
	return text + " We had " + telling{Restriction: r, own: true}.describeDeed() + ". That restriction has ended for you."
}

// describeVersions says which version of a model has come back, and which have not. A confidential incident keeps its
// tests and its faulty versions to itself.
func (s *Situation) describeVersions(access notice.Access) string {
	var sentences []string
	isSecret := s.Confidential || s.HidesTests
	if len(access.Versions) == 1 && access.Versions[0] != "" && !s.Plan.IsInternal(access.Versions[0]) {
		version := access.Versions[0]
		if s.FixedVersions[access.Model] == version && !isSecret {
			sentences = append(sentences, "Its version is "+version+", which has passed our test for the problem.")
		} else if len(access.Stopped) > 0 {
			sentences = append(sentences, "Its version is "+version+".")
		}
	}
	switch {
	case len(access.Stopped) == 0:
	case isSecret || s.HidesVersions || slices.ContainsFunc(access.Stopped, s.Plan.IsInternal):
		sentences = append(sentences, "Not every version of "+access.Model+" is available, so check any requests that name a version.")
	default:
		sentences = append(sentences, "You still cannot use version "+words.Either(access.Stopped)+".")
	}
	return words.Join(" ", sentences...)
}

// describeReturnedModels returns a paragraph for each model that has left the restrictions since an earlier message.
func (s *Situation) describeReturnedModels(before *notice.Notice, about []*Restriction) (paragraphs []string) {
	restricted := collectAccess(about)
	for _, access := range s.listChangedAccess(before, about) {
		if findModel(restricted, access.Model) == nil {
			paragraphs = append(paragraphs, s.describeReturn(access, about[0].nameFallbacks(access)))
		}
	}
	return paragraphs
}

// BlocksUsers reports whether a restriction is active and refuses some of a customer's users.
func (r *Restriction) BlocksUsers() bool {
	noun, _ := telling{Restriction: r}.nameCallers()
	return noun == "users" && r.withholdsAccess() && !r.Ended
}

// describeOffers returns the paragraph that ends a customer's message about active restrictions, or "".
func describeOffers(about []*Restriction) string {
	var sentences []string
	if slices.ContainsFunc(about, (*Restriction).BlocksUsers) {
		sentences = append(sentences, "To get the IDs of the affected users, please contact us.")
	}
	if slices.ContainsFunc(collectAccess(about), func(a notice.Access) bool { return !a.IsFull() }) {
		sentences = append(sentences, "We will write again when your access changes.")
	}
	return words.Join(" ", sentences...)
}
