package thread

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// describeStages returns sentences about a restoration; "" if there is none.
func (t telling) describeStages() string {
	if len(t.Returned) == 0 && t.Withdrawn {
		return "We have stopped lifting this restriction in stages, and it applies in full."
	}
	if len(t.Returned) == 0 {
		return ""
	}
	text := "We are lifting this restriction in stages."
	if t.Withdrawn {
		text = "We have paused lifting this restriction in stages."
	}
	switch back := t.back(); {
	case back == correction.BackToAll && t.own:
		return text + " It is suspended for your requests, but we may reapply it."
	case back == correction.BackToAll:
		return text + " It is suspended for all requests, but we may reapply it."
	case back == correction.BackCapped:
		return text + " It is suspended and replaced by a rate limit, but we may reapply it."
	case back == correction.BackToNone:
		text += " It still applies in full."
	default:
		text += " It no longer applies to " + t.nameReturned() + "."
	}
	if t.Withdrawn {
		text += " We have reversed a later stage."
	}
	return text
}

// nameReturned says to whom the open stages have given access back.
func (t telling) nameReturned() string {
	stage := &t.Returned[t.widestStage()-1]
	if len(stage.Names) == 0 {
		return nameReturnedCallers(t.Restriction)
	}
	// A stage can also name the users of other corrections.
	count := slicesx.Count(stage.Names, func(name string) bool { return slices.Contains(t.Scope.Users, name) })
	if !t.own || !t.isOfOneOrg() || count == 0 {
		return "some of those users"
	}
	return words.Number(int64(count)) + " of those users"
}

// describeActive returns the sentences about a restriction that has not ended.
func (t telling) describeActive(audience string) string {
	sentences := []string{"We have " + t.describeDeed() + ".", t.counts.affected, t.describeEffect()}
	if t.back() >= correction.BackCapped {
		sentences = []string{"We had " + t.describeDeed() + "."}
	}
	if excepted(audience, t.Restriction) != "" {
		sentences = append(sentences, "There are some exceptions.")
	}
	if begins(t.Restriction) != "" {
		sentences = append(sentences, "This restriction does not start before "+Clock(t.StartsAt)+".")
	}
	return words.Join(" ", append(sentences, t.describeStages())...)
}

// groupForAudience returns the restrictions of a line as an audience hears of them. Those that do the same to different users
// become one. active has the active restrictions that the message describes.
func groupForAudience(audience string, of, active []*Restriction, ended bool) (out []telling) {
	alone := !othersWithholdAccess(active, of)
	groups := map[string][]*Restriction{}
	var keys []string
	for _, r := range of {
		t := telling{Restriction: r, own: IsCaller(audience)}
		key := t.describeActive(audience)
		if len(r.Scope.Users) == 0 && r.selectsCallers() && r.With == "" {
			key += fmt.Sprint(r.Scope.Keys, r.Scope.Sessions) // Only users are added up.
		}
		keys = slicesx.AppendUnique(keys, key)
		groups[key] = append(groups[key], r)
	}
	for _, key := range keys {
		group := groups[key]
		out = append(out, telling{Restriction: group[0], own: IsCaller(audience), users: countUsers(ended, group...), alone: alone})
	}
	return out
}

// othersWithholdAccess reports whether an active restriction, apart from some, still refuses the readers.
func othersWithholdAccess(active, apartFrom []*Restriction) bool {
	return slices.ContainsFunc(active, func(r *Restriction) bool {
		return r.withholdsAccess() && r.back() != correction.BackToAll && !slices.Contains(apartFrom, r)
	})
}

// describeActiveItem returns the sentences about a line's restrictions, which are active.
func describeActiveItem(audience string, x item, active []*Restriction) string {
	var sentences []string
	for _, t := range groupForAudience(audience, x.of, active, false) {
		sentences = append(sentences, t.describeActive(audience))
		if t.missesFallback(active) {
			sentences = append(sentences, "The fallback model does not serve these requests.")
		}
	}
	if slices.ContainsFunc(x.of, func(r *Restriction) bool { return fewer(r) != "" }) {
		sentences = append(sentences, "This restriction now covers fewer users, although another one may apply to those who were removed.")
	}
	return strings.Join(sentences, " ")
}

// missesFallback reports whether a message offers a fallback only for other models than those that r stops.
func (r *Restriction) missesFallback(active []*Restriction) bool {
	if r.Level() < 2 || !r.divertsRequests() {
		return false
	}
	offers := slicesx.Filter(active, func(x *Restriction) bool { return len(x.Instead) > 0 && x.back() != correction.BackToAll })
	return len(offers) > 0 && !slices.ContainsFunc(offers, r.sharesModel)
}

// describeEndedItem returns the sentences about a line's restrictions, which no longer apply to the readers.
func describeEndedItem(audience string, x item, active []*Restriction) string {
	var sentences []string
	for _, t := range groupForAudience(audience, x.of, active, true) {
		end := t.describeEnd()
		if t.continues {
			end = "This restriction no longer applies, but another restriction still does."
		}
		similar := slicesx.Filter(active, t.resembles)
		coversAllVersions := func(r *Restriction) bool { return len(r.Scope.Versions) == 0 }
		switch {
		case len(similar) == 0, t.continues:
		case coversAllVersions(t.Restriction) && !slices.ContainsFunc(similar, coversAllVersions):
			end = t.describeEndExceptVersions(similar, active)
		default:
			end = "This restriction no longer applies, but another restriction of this kind does."
		}
		sentences = append(sentences, "We had "+t.describeDeed()+".", end)
	}
	return strings.Join(sentences, " ")
}

// describeEndExceptVersions is describeEnd for a restriction of whole models that is kept for some of their versions.
func (t telling) describeEndExceptVersions(kept, active []*Restriction) string {
	var versions []string
	for _, r := range kept {
		versions = slicesx.Union(versions, r.Scope.Versions)
	}
	noun := "version "
	if len(versions) > 1 {
		noun = "versions "
	}
	exception := noun + words.And(versions) + "."
	callers, _ := t.nameCallers()
	wasStopped := t.own && t.Level() >= 2 && callers == "" && !t.sparesRequests()
	if wasStopped && !othersWithholdAccess(slicesx.Filter(active, t.sharesModel), kept) {
		return "You can use " + cmp.Or(t.nameModels(), "the service") + " again, except for " + exception
	}
	return "This restriction no longer applies, except to " + exception
}

// describeTimes returns a sentence about when a line's restrictions applied.
func describeTimes(x item) string {
	if len(whole(x.of).Periods) == 0 {
		return "The restriction did not apply to your requests."
	}
	return "The restriction applied " + x.when() + "."
}

// sentenceMarks has what stands before a paragraph, for each mark of a line.
var sentenceMarks = map[string]string{markNew: saysNew, markAnother: saysChanged, markChanged: saysChanged}

const (
	saysNew     = "There is a new restriction. "
	saysChanged = "A restriction has changed, and this is how it stands now. "
)
