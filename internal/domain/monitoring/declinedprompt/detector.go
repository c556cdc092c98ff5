// Package declinedprompt finds campaigns that a model declines: text that several users have sent within an hour, that
// is declined clearly more often than their applications' other prompts, and that is no application's own template.
// A new application that is nearly always declined has nothing to compare with, so any text of its users counts.
//
// Guarantees:
//   - It does not matter which gateway reports a request, or how often.
//   - A campaign is found once, until it has paused for a day.
//   - Memory and the work of each search are bounded. A busy application is sampled, and cannot hide a quiet one.
//
// The package sees only fingerprints. It has no clock and does no I/O, and all times are in Unix milliseconds.
package declinedprompt

import (
	"cmp"
	"maps"
	"slices"

	"andon/internal/lib/mark"
)

// MinUsers is how many users with a declined request make a campaign.
const MinUsers = 5

const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour

	maxRequests    = 100_000   // of all applications
	maxTexts       = 1000      // of campaigns that have been found
	maxComparisons = 2_000_000 // After this many comparisons of passages, a search leaves the rest to the next one.
)

// examineAfter has the ages at which a declined request is examined. The first lets all gateways report, and the
// others let the application's traffic show whether a text is its own.
var examineAfter = [...]int64{2 * second, observationTime + second, 5 * minute}

// App is an application. It includes the key of its fingerprints, because those of different keys never match.
type App struct{ Org, Key, MarkKey string }

// Request is a request whose response was checked.
type Request struct {
	ID, Model    string
	App          App
	Caller, User uint64 // An API key whose requests name no user is one caller.
	Prompt       uint64 // Prompt is a hash of the whole prompt, or 0.
	Marks        []mark.Mark
	At           int64
	IsDeclined   bool

	IsEstablished bool // Its caller was first seen more than a day ago.

	level        int   // The request stands for 2^level requests. See sample.
	examinations int   // It is an index of examineAfter.
	text         *Text // It is set once a declined request is known to belong to a campaign.
}

// Text is what the prompts of a campaign share.
type Text struct {
	Group string // Group is for the detector's user, who can note here which case has the campaign.

	passage mark.Mark
	seenAt  int64
}

// Campaign is a text with the evidence against it.
type Campaign struct {
	*Text
	Declined []*Request // The newest request comes first.
	Users    int        // Users counts the callers of Declined.
	Requests int        // Requests includes the answered ones. For a sampled application, it is an estimate.
}

// traffic has an application's requests of the last hour. Declined ones are rare, so they are sampled separately.
type traffic struct {
	answered, declined sample
	examinedAt         int64

	lifetime      tally // It has all requests since the application last paused for an hour.
	isEstablished bool  // One of those came from an established caller.
}

// Detector finds campaigns. Its zero value is ready for use by one goroutine.
type Detector struct {
	apps        map[App]*traffic
	texts       []*Text
	comparisons int // It includes what earlier searches have used beyond their limit.
}

// Add adds requests, which belong to the detector from then on.
func (d *Detector) Add(requests ...*Request) {
	if d.apps == nil {
		d.apps = map[App]*traffic{}
	}
	for _, r := range requests {
		app := d.apps[r.App]
		if app == nil {
			app = &traffic{}
			d.apps[r.App] = app
		}
		app.lifetime.addRequest(r, 1)
		app.isEstablished = app.isEstablished || r.IsEstablished
		if r.IsDeclined {
			app.declined.addRequest(r)
		} else {
			app.answered.addRequest(r)
		}
	}
	for limit := maxSampled / 2; d.countRequests() > maxRequests; limit /= 2 {
		for _, app := range d.apps {
			app.answered.shrinkTo(limit)
			app.declined.shrinkTo(limit)
		}
	}
}

// countRequests returns how many requests the detector keeps.
func (d *Detector) countRequests() (count int) {
	for _, app := range d.apps {
		count += len(app.answered.requests) + len(app.declined.requests)
	}
	return count
}

// Delete forgets some requests.
func (d *Detector) Delete(isGone func(*Request) bool) {
	maps.DeleteFunc(d.apps, func(_ App, app *traffic) bool {
		app.answered.deleteRequests(isGone)
		app.declined.deleteRequests(isGone)
		return len(app.answered.requests)+len(app.declined.requests) == 0
	})
}

// Expire forgets requests after an hour, and campaigns a day after their last declined request. Call it once a minute.
func (d *Detector) Expire(now int64) {
	d.Delete(func(r *Request) bool { return now-r.At > hour })
	d.texts = slices.DeleteFunc(d.texts, func(text *Text) bool { return now-text.seenAt > day })
	for _, app := range d.apps {
		app.answered.relaxLevel()
		app.declined.relaxLevel()
	}
}

// FindCampaigns examines the declined requests that are due, and returns the new campaigns. Call it once a second.
func (d *Detector) FindCampaigns(now int64) (found []Campaign) {
	d.comparisons = max(0, d.comparisons-maxComparisons)
	var apps []*traffic
	for _, app := range d.apps {
		if len(app.declined.requests) > 0 {
			apps = append(apps, app)
		}
	}
	slices.SortFunc(apps, func(a, b *traffic) int { return cmp.Compare(a.examinedAt, b.examinedAt) })
	for _, app := range apps {
		for _, r := range slices.Backward(app.declined.requests) {
			if d.comparisons > maxComparisons || len(d.texts) >= maxTexts {
				return found
			}
			app.examinedAt = now
			if !r.takeTurn(now) || d.joinKnownText(r) {
				continue
			}
			campaign := d.examineRequest(r, now)
			if campaign != nil && d.rememberCampaign(campaign) {
				found = append(found, *campaign)
			}
		}
	}
	return found
}

// takeTurn reports whether a request is due to be examined, and counts that examination.
func (r *Request) takeTurn(now int64) (isDue bool) {
	for r.examinations < len(examineAfter) && now-r.At >= examineAfter[r.examinations] {
		r.examinations++
		isDue = true
	}
	return isDue
}

// joinKnownText reports whether a declined request belongs to a campaign that has been found, and notes that.
func (d *Detector) joinKnownText(r *Request) bool {
	if r.text == nil {
		r.text = d.findKnownText(r)
	}
	if r.text != nil {
		r.text.seenAt = max(r.text.seenAt, r.At)
	}
	return r.text != nil
}

// findKnownText returns the text of a campaign that a request has, or nil.
func (d *Detector) findKnownText(r *Request) *Text {
	for _, text := range d.texts {
		if d.measureAgreement(r, &text.passage) >= minHeldValues {
			return text
		}
	}
	return nil
}

// rememberCampaign stores a campaign's text. It reports false if that is just another passage of a known campaign.
func (d *Detector) rememberCampaign(campaign *Campaign) (isNew bool) {
	known := 0
	for _, r := range campaign.Declined {
		if d.joinKnownText(r) {
			known++
			campaign.Group = r.text.Group
		} else {
			r.text = campaign.Text
		}
	}
	d.texts = append(d.texts, campaign.Text)
	return known == 0
}

// FindText returns the text of the campaign that a whole prompt belongs to, or nil.
func (d *Detector) FindText(prompt uint64) *Text {
	for _, app := range d.apps {
		for _, r := range app.declined.requests {
			if r.Prompt == prompt && d.joinKnownText(r) {
				return r.text
			}
		}
	}
	return nil
}
