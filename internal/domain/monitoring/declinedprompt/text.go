package declinedprompt

import (
	"cmp"
	"math"
	"slices"

	"andon/internal/lib/mark"
)

// These limits count the values of one passage, which has mark.Places.
const (
	minHeldValues  = 7  // A prompt with this many values of a text has that text.
	minTextValues  = 16 // A text needs this many values that other prompts lack.
	minShortValues = 22 // It needs more in a short prompt, because unrelated questions often begin alike.
)

// judgmentCost is about how many comparisons of passages take as long as the statistics for one request.
const judgmentCost = 20

// similarities are the agreements with a passage from which prompts are tried as a group. The higher ones find a
// campaign that shares its passage with the application's template.
var similarities = [...]int{9, 15, 21}

// division separates the requests that have a text from the other requests of their applications.
type division struct {
	holders, others []*Request
	isBorrowed      bool // The applications have too few other requests, so others has those of all applications.
}

// examineRequest returns the campaign that a declined request belongs to, or nil.
func (d *Detector) examineRequest(r *Request, now int64) *Campaign {
	needed := minTextValues
	if mark.IsShort(r.Marks) {
		needed = minShortValues
	}
	isDeclinedFromStart := d.apps[r.App].isDeclinedFromStart()
	for _, passage := range r.Marks {
		if passage.Filled() < needed {
			continue
		}
		for _, similarity := range similarities {
			similar := d.divideRequests(&passage, similarity, r.App.MarkKey, now)
			if similar == nil {
				break
			}
			if !isDeclinedFromStart && !similar.isDeclinedMoreOften() {
				continue
			}
			text := d.learnText(&passage, similar)
			if text.Filled() < needed {
				continue
			}
			all := d.divideRequests(&text, minHeldValues, r.App.MarkKey, now)
			if all == nil {
				continue
			}
			d.comparisons += judgmentCost * (len(all.holders) + len(all.others))
			if all.isRiseSignificant() && !all.mayBeTemplate(now) {
				return all.describeCampaign(text)
			}
			if isDeclinedFromStart && all.keepApplication(r.App) >= MinUsers {
				return all.describeCampaign(text)
			}
			break // A higher similarity would lead to the same text.
		}
	}
	return nil
}

// measureAgreement returns the most values that one of a request's passages shares with a passage.
func (d *Detector) measureAgreement(r *Request, passage *mark.Mark) (best int) {
	d.comparisons += 1 + len(r.Marks)
	for i := range r.Marks {
		best = max(best, mark.Agree(&r.Marks[i], passage))
	}
	return best
}

// divideRequests divides the requests of the applications in which a passage was declined. It returns nil if that has
// happened to too few users.
func (d *Detector) divideRequests(passage *mark.Mark, similarity int, markKey string, now int64) *division {
	isHolder := func(r *Request) bool { return now-r.At <= hour && d.measureAgreement(r, passage) >= similarity }
	users := map[uint64]bool{}
	var affected, unaffected []*traffic
	d.comparisons += len(d.apps)
	for name, app := range d.apps {
		if name.MarkKey != markKey {
			continue
		}
		if addDeclinedUsers(users, app, isHolder) {
			affected = append(affected, app)
		} else {
			unaffected = append(unaffected, app)
		}
	}
	if len(users) < MinUsers {
		return nil
	}
	divided := &division{}
	divided.addTraffic(affected, isHolder, now)
	if len(divided.others) < minOthers && len(affected) >= MinUsers { // Each user seems to have an API key.
		divided.isBorrowed = true
		divided.addTraffic(unaffected, isHolder, now)
	}
	return divided
}

// addDeclinedUsers adds the callers of an application's declined holders to a set, until that has enough for a
// campaign. It reports whether the application has such a caller.
func addDeclinedUsers(users map[uint64]bool, app *traffic, isHolder func(*Request) bool) (isAffected bool) {
	for _, r := range app.declined.requests {
		if !isHolder(r) {
			continue
		}
		isAffected = true
		users[r.Caller] = true
		if len(users) >= MinUsers {
			break
		}
	}
	return isAffected
}

// addTraffic adds the requests of some applications. It leaves out other campaigns, which would hide this one.
func (v *division) addTraffic(apps []*traffic, isHolder func(*Request) bool, now int64) {
	for _, app := range apps {
		for _, r := range slices.Concat(app.declined.requests, app.answered.requests) {
			if isHolder(r) {
				v.holders = append(v.holders, r)
			} else if r.text == nil && now-r.At <= hour {
				v.others = append(v.others, r)
			}
		}
	}
}

// learnText returns the values that the holders' copies of a passage often have, and that other prompts lack. That
// leaves out both the application's template and what each user has added.
func (d *Detector) learnText(passage *mark.Mark, v *division) (text mark.Mark) {
	const (
		minShare = 0.3 // of the holders, who must have a value
		contrast = 4   // A value must be this many times rarer in the other prompts.
	)
	var inHolders, inOthers [mark.Places][256]float64
	requestsOf := countByCaller(v.holders)
	for _, r := range v.holders {
		d.comparisons += 4 * len(r.Marks)
		closest := slices.MaxFunc(r.Marks, func(a, b mark.Mark) int { return mark.Agree(&a, passage) - mark.Agree(&b, passage) })
		share := 1 / float64(requestsOf[r.Caller]*len(requestsOf)) // Each user has the same weight.
		for place, value := range closest {
			inHolders[place][value] += share
		}
	}
	for _, r := range v.others {
		d.comparisons += 4 * len(r.Marks)
		for i := range r.Marks {
			for place, value := range r.Marks[i] {
				inOthers[place][value]++
			}
		}
	}
	for place := range text {
		best := minShare
		for value := 1; value < 256; value++ {
			share := inHolders[place][value]
			if share > best && share*float64(max(len(v.others), 1)) > contrast*inOthers[place][value] {
				best = share
				text[place] = byte(value)
			}
		}
	}
	return text
}

// countByCaller returns how many of some requests each caller has sent.
func countByCaller(requests []*Request) map[uint64]int {
	counts := map[uint64]int{}
	for _, r := range requests {
		counts[r.Caller]++
	}
	return counts
}

// compareOldestFirst orders requests by their time.
func compareOldestFirst(a, b *Request) int {
	return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.ID, b.ID))
}

// describeCampaign returns the holders as the campaign of a text.
func (v *division) describeCampaign(text mark.Mark) *Campaign {
	declined := slices.DeleteFunc(slices.Clone(v.holders), func(r *Request) bool { return !r.IsDeclined })
	slices.SortFunc(declined, compareOldestFirst)
	slices.Reverse(declined)
	return &Campaign{
		Text:     &Text{passage: text, seenAt: declined[0].At},
		Declined: declined,
		Users:    len(countByCaller(declined)),
		Requests: int(math.Round(float64(len(declined)) / estimateRate(v.holders))),
	}
}
