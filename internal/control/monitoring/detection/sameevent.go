package detection

import (
	"slices"
	"time"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/signaltype"
)

// A rise in an API key's declined responses can come from a change or from a campaign, which have signals of their
// own. Whichever signal comes second joins the case of the first.

// campaignSpan is how far apart the signals of a campaign and of its rise can be.
const campaignSpan = time.Hour

// isAboutDeclines reports whether a type of signal can be about the same event as another.
func isAboutDeclines(kind string) bool {
	return kind == signaltype.TrafficRegressed || kind == signaltype.TrafficDeclined || kind == signaltype.ChangeRegressed
}

// joinSameEvent moves the copy of a signal into the case that is already about its event, if there is one. The caller
// holds mu.
func joinSameEvent(s *state.State, x *incident.SignalSpec, now time.Time) {
	since := now.Add(-campaignSpan)
	otherType := signaltype.TrafficRegressed
	groups := slicesx.Map(x.Subject.Models, defaultcase.NameRiseGroup)
	switch x.Type {
	case signaltype.TrafficRegressed:
		otherType = signaltype.TrafficDeclined
		// A campaign's case is grouped by the narrowest thing that its callers share.
		shared := []incident.Subject{x.Subject, {Orgs: x.Subject.Orgs}, {Models: x.Subject.Models}, {}}
		groups = slicesx.Map(shared, defaultcase.NameCampaignGroup)
	case signaltype.ChangeRegressed:
		t := s.Changes.Find(defaultcase.ReadChangeInGroup(x.Group))
		if t == nil {
			return
		}
		since = t.At
	}
	isSameEvent := func(id string) bool {
		other := s.Book().Signal(id)
		return other.Type == otherType && defaultcase.IsCopy(other.By, other.Dedup) && !other.At.Before(since) &&
			mayOverlap(other.Subject.Keys, x.Subject.Keys) && mayOverlap(other.Subject.Models, x.Subject.Models)
	}
	for _, group := range groups {
		k := s.Book().Collecting(new(incident.SignalSpec{Group: group}).Key())
		if k != nil && s.Book().Active(k) && slices.ContainsFunc(k.Signals, isSameEvent) {
			defaultcase.MoveToGroup(x, group)
			return
		}
	}
}

// mayOverlap reports whether two signals can be about the same key or model. An empty list stands for any.
func mayOverlap(a, b []string) bool { return len(a) == 0 || len(b) == 0 || slicesx.Overlap(a, b) }
