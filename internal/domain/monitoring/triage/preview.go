package triage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// Preview describes what a mute would have suppressed in the last week.
type Preview struct {
	Signals  int64
	Messages int
	Cases    []string          // Cases has the newest case first.
	Right    []string          // Right lists those that found a real problem, which is a reason not to mute.
	Kept     []string          // Kept lists the matching cases that are too severe or too new to mute.
	Level    incident.Severity // Level is the highest severity that the mute suppresses.
	Usual    int64             // Usual is the average number of signals in an hour that had any, and at least 1.

	logged map[string]int64
}

// MatchOf returns the narrowest match for a case. The error is an *incident.Error.
func (s *State) MatchOf(k *incident.Case) (Match, error) {
	cs := paged.Get(&s.cases, k.ID)
	switch {
	case cs == nil || len(cs.kinds) == 0:
		return Match{}, newFieldError("case",
			"Case %s sends no alerts to mute, because it is an exercise or has no signals.", k.ID)
	case k.Marking != nil:
		return Match{}, newFieldError("case",
			"Case %s has a confidentiality marking and cannot be muted, because everyone who can read cases can see mutes.",
			k.ID)
	case !incident.Sev2.Worse(cs.level):
		return Match{}, newTooSevereError("case", k.ID, cs.level)
	}
	match := Match{Type: cs.kinds[0].Type, Source: cs.kinds[0].Source, Group: k.Key.Group, Models: cs.subject.Models}
	if slices.ContainsFunc(cs.kinds, func(o Kind) bool { return o.Source != match.Source }) {
		match.Source = ""
	}
	if !match.coversCase(k, cs, cs.subject) {
		return Match{}, newFieldError("case",
			"Case %s has signals of several types, but a mute covers only one type. Mute by type and source instead.", k.ID)
	}
	return match, nil
}

func newTooSevereError(field, caseID string, level incident.Severity) error {
	err := newFieldError(field, "Case %s counts as %s, and SEV-1 and SEV-2 alerts cannot be muted. A case without a severity counts as SEV-2.",
		caseID, level)
	err.Hint = "If the case is less severe, lower its severity first: " +
		words.Command("cases", "assess", caseID, "known and harmless", "--severity", "SEV-4")
	return err
}

// Preview checks a match, and returns what it would have suppressed. The error is an *incident.Error.
func (s *State) Preview(situation *Situation, match *Match) (Preview, error) {
	if err := s.checkMatch(match, situation.Now); err != nil {
		return Preview{}, err
	}
	p := Preview{logged: map[string]int64{}}
	since := situation.Now.Add(-week)
	hours := map[int64]bool{}
	var severe *caseState
	for _, id := range s.findCasesSince(situation, since) {
		k := situation.Book.Case(id)
		cs := paged.Get(&s.cases, id)
		if cs == nil || len(cs.kinds) == 0 || cs.kinds[0].Type != match.Type {
			continue
		}
		tally := situation.Counts.Of(k.ID)
		subject := cs.subject
		subject.Add(tally.Subject)
		if !match.coversCase(k, cs, subject) {
			continue
		}
		if s.open[k.ID] != nil {
			p.logged[k.ID] = tally.Signals
		}
		byHour := countSignalsByHour(situation, k, since)
		if len(byHour) == 0 {
			continue
		}
		if mild := incident.Sev2.Worse(cs.level); !mild || !s.isOldEnoughToMute(cs, subject, situation.Now) {
			p.Kept = append(p.Kept, k.ID)
			if !mild && severe == nil {
				severe = cs
			}
			continue
		}
		for hour, n := range byHour {
			hours[hour] = true
			p.Signals += n
		}
		p.Cases = append(p.Cases, k.ID)
		p.Messages += cs.messages
		if cs.verdict == incident.Right {
			p.Right = append(p.Right, k.ID)
		}
		if cs.level.Worse(p.Level) {
			p.Level = cs.level
		}
	}
	if severe != nil && len(p.Cases) == 0 {
		return Preview{}, newTooSevereError("type", severe.id, severe.level)
	}
	p.Level = cmp.Or(p.Level, incident.Sev3)
	n := max(int64(len(hours)), 1)
	p.Usual = max(1, (p.Signals+n-1)/n)
	return p, nil
}

// countSignalsByHour counts the signals that a case has received after a time.
func countSignalsByHour(situation *Situation, k *incident.Case, since time.Time) map[int64]int64 {
	by := situation.Counts.Hours(k.ID)
	maps.DeleteFunc(by, func(hour, _ int64) bool { return hour < toHour(since) })
	for _, id := range k.Signals {
		if signal := situation.Book.Signal(id); signal.At.After(since) {
			if by == nil {
				by = map[int64]int64{}
			}
			by[toHour(signal.At)] += signal.Weight
		}
	}
	return by
}

// checkMatch returns an error if a match is too broad or invalid, or has a value that is too new to mute.
func (s *State) checkMatch(match *Match, now time.Time) error {
	switch {
	case match.Type == "":
		return newFieldError("type", "Specify the type of signal whose alerts you want to mute.")
	case match.Source == "" && match.Group == "" && len(match.Models)+len(match.Orgs) == 0:
		return newFieldError("source", "A signal type alone is too broad to mute. Add a source, group, model or organization.")
	}
	// A match is valid if a signal with its values would be valid.
	spec := incident.SignalSpec{
		Type:    match.Type,
		Source:  "-",
		Title:   "-",
		Group:   match.Group,
		Subject: incident.Subject{Models: match.Models, Orgs: match.Orgs},
	}
	names := []fieldValue{{"type", match.Type}}
	if match.Source != "" {
		spec.Source = match.Source
		names = append(names, fieldValue{"source", match.Source})
	}
	if err := cmp.Or(spec.Check(now), incident.CheckDataDepth(spec.Data)); err != nil {
		return err
	}
	for _, model := range match.Models {
		names = append(names, fieldValue{"model", model})
	}
	for _, n := range names {
		field := n.field
		if field == "model" {
			field = "models"
		}
		first, seen := s.firstSeen[n]
		switch {
		case !seen:
			err := newFieldError(field, "No signal with the %s %q has been received. A mute needs an exact value, not a pattern.",
				n.field, n.value)
			err.Hint = "andon signals list"
			return err
		case s.isTooNew(n, now):
			return newFieldError(field, "The %s %q cannot be muted during its first week. Its first signal arrived %s, so you can mute it from %s.",
				n.field, n.value, words.Until(first, now), first.Add(minAgeToMute).UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// NewMute checks a mute, and returns its event and its preview. The error is an *incident.Error.
func (s *State) NewMute(situation *Situation, match Match, lasts time.Duration, reason string) (*Muted, Preview, error) {
	p, err := s.Preview(situation, &match)
	switch {
	case err != nil:
		return nil, p, err
	case lasts <= 0 || lasts > LongestMute:
		return nil, p, newFieldError("for", "Specify how long to mute the alerts, up to 7d.")
	case len(s.unendedMutes) >= maxActiveMutes:
		return nil, p, &incident.Error{
			Code: incident.CodeFull,
			Detail: fmt.Sprintf("You have reached the limit of %d active mutes. Delete a mute before you create another.",
				maxActiveMutes),
			Hint: "andon cases mutes",
		}
	}
	for _, m := range s.unendedMutes {
		if m.Active(situation.Now) && m.Type == match.Type && m.Source == match.Source && m.Group == match.Group &&
			slices.Equal(m.Models, match.Models) && slices.Equal(m.Orgs, match.Orgs) {
			return nil, p, &incident.Error{
				Code:   incident.CodeState,
				Detail: "Mute " + m.ID + " already suppresses these alerts until " + m.Until.Format(time.RFC3339) + ".",
				Hint:   words.Command("cases", "mutes", "show", m.ID),
			}
		}
	}
	return &Muted{
		ID:     s.nextMuteID(),
		Match:  match,
		Reason: reason,
		Until:  situation.Now.Add(lasts),
		Level:  p.Level,
		Usual:  p.Usual,
		Logged: p.logged,
	}, p, nil
}

// findCasesSince returns the cases that are active or may have received signals since a time, newest first.
func (s *State) findCasesSince(situation *Situation, since time.Time) []string {
	ids := slices.AppendSeq(situation.Counts.Cases(), maps.Keys(s.open))
	for i := situation.Book.CountSignals() - 1; i >= 0 && !situation.Book.SignalAt(i).At.Before(since); i-- {
		ids = append(ids, situation.Book.SignalAt(i).Case)
	}
	slices.SortFunc(ids, func(a, b string) int { return incident.Number(b) - incident.Number(a) })
	return slices.Compact(ids)
}
