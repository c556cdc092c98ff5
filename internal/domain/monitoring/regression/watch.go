package regression

import "time"

const (
	// Each look makes the gateways read their records, so the pauses grow with the age of the watch.
	minPause = 5 * time.Second
	maxPause = 5 * time.Minute

	// confirmTime lets Andon recognize an outage or a later change, which would explain a rise better.
	confirmTime = time.Minute
	// minFurtherRequests must follow a rise in failures, to show whether it lasts.
	minFurtherRequests = 20

	// A constant prompt without a rise after this many responses and this time is not to blame for a later one.
	clearingResponses = 300
	clearingTime      = 3 * time.Minute
)

// Watch decides when to compare the requests around one change, and when to report a rise. The zero value is due.
type Watch struct {
	Due    time.Time // of the next look
	IsOver bool

	began       time.Time
	wasHarmless bool // A look at enough requests has found no sign of more declines.
	suspect     Rise // a rise that still needs to be confirmed
	suspectedAt time.Time
}

// Look judges the current comparison, and returns a rise that should be reported. isFinal says that the compared
// period has ended.
func (w *Watch) Look(c *Comparison, isFinal bool, now time.Time) (Rise, bool) {
	if w.began.IsZero() {
		w.began = now
	}
	age := now.Sub(w.began)
	w.Due = now.Add(min(max(age/10, minPause), maxPause))
	w.IsOver = isFinal

	rise, hasRisen := c.findRise(Declined)
	if hasRisen && (isFinal || !w.wasHarmless) {
		return rise, true
	}
	if !hasRisen {
		rise, hasRisen = c.findRise(Failed)
	}
	if hasRisen {
		return rise, w.confirmRise(rise, now)
	}
	w.suspect = Rise{}
	checked := c.Total.After.Checked
	if checked >= EnoughRequests && !c.SuggestsRise(Declined) {
		w.wasHarmless = true
		isCleared := c.IsExact && checked >= clearingResponses && age >= clearingTime && !c.SuggestsRise(Failed)
		w.IsOver = isFinal || isCleared
	}
	return Rise{}, false
}

// confirmRise reports whether a rise was already there a while ago. Failures must also have gone on since then.
func (w *Watch) confirmRise(rise Rise, now time.Time) bool {
	further := Rate{Events: rise.After.Events - w.suspect.After.Events, Trials: rise.After.Trials - w.suspect.After.Trials}
	switch {
	case w.suspect.Measure != rise.Measure || further.Events < 0 || further.Trials < 0: // A gateway may have left.
	case now.Sub(w.suspectedAt) < confirmTime:
		return false
	case rise.Measure == Declined:
		return true
	case further.Trials < minFurtherRequests:
		return false
	case 2*further.share() >= w.suspect.After.share() && weigh([]Rise{{Before: rise.Before, After: further}}).shows(someEvidence):
		return true
	}
	w.suspect = rise
	w.suspectedAt = now
	return false
}
