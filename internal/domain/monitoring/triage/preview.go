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

// Preview is what a mute would have hidden in the last week.
type Preview struct {
	Signals  int64
	Messages int
	Cases    []string          // newest first
	Right    []string          // those of Cases that were right: a reason not to mute
	Kept     []string          // cases with the same values that it would not have hidden: too severe, or too young
	Level    incident.Severity // the worst that it hides
	Usual    int64             // signals in an hour that had any; at least 1

	logged map[string]int64
}

// MatchOf returns the narrowest match for a case. The error is an *incident.Error.
func (s *State) MatchOf(k *incident.Case) (Match, error) {
	w := paged.Get(&s.cases, k.ID)
	switch {
	case w == nil || len(w.kinds) == 0:
		return Match{}, wrong("case", "Case %s sends no alerts to mute, because it is an exercise or has no signals.", k.ID)
	case k.Marking != nil:
		return Match{}, wrong("case", "Case %s has a confidentiality marking and cannot be muted, because everyone who can read cases can see mutes.", k.ID)
	case !incident.Sev2.Worse(w.level):
		return Match{}, tooSevere("case", k.ID, w.level)
	}
	x := Match{Type: w.kinds[0].Type, Source: w.kinds[0].Source, Group: k.Key.Group, Models: w.subject.Models}
	if slices.ContainsFunc(w.kinds, func(o Kind) bool { return o.Source != x.Source }) {
		x.Source = ""
	}
	if !x.covers(k, w, w.subject) {
		return Match{}, wrong("case", "Case %s has signals of several types, but a mute covers only one type. Mute by type and source instead.", k.ID)
	}
	return x, nil
}

func tooSevere(field, caseID string, level incident.Severity) error {
	err := wrong(field, "Case %s counts as %s, and SEV-1 and SEV-2 alerts cannot be muted. A case without a severity counts as SEV-2.", caseID, level)
	err.Hint = "If the case is less severe, lower its severity first: " + words.Command("cases", "assess", caseID, "known and harmless", "--severity", "SEV-4")
	return err
}

// Preview checks a match, and returns what it would have hidden. The error is an *incident.Error.
func (s *State) Preview(x *Situation, match *Match) (Preview, error) {
	if err := s.check(match, x.Now); err != nil {
		return Preview{}, err
	}
	p := Preview{logged: map[string]int64{}}
	since, hours := x.Now.Add(-week), map[int64]bool{}
	var severe *watch
	for _, id := range s.findCasesSince(x, since) {
		k, w := x.Book.Case(id), paged.Get(&s.cases, id)
		if w == nil || len(w.kinds) == 0 || w.kinds[0].Type != match.Type {
			continue
		}
		tally, subject := x.Counts.Of(k.ID), w.subject
		subject.Add(tally.Subject)
		if !match.covers(k, w, subject) {
			continue
		}
		if s.open[k.ID] != nil {
			p.logged[k.ID] = tally.Signals
		}
		by := signalsByHour(x, k, since)
		if len(by) == 0 {
			continue
		}
		if mild := incident.Sev2.Worse(w.level); !mild || !s.known(w, subject, x.Now) {
			if p.Kept = append(p.Kept, k.ID); !mild && severe == nil {
				severe = w
			}
			continue
		}
		for hour, n := range by {
			hours[hour], p.Signals = true, p.Signals+n
		}
		p.Cases, p.Messages = append(p.Cases, k.ID), p.Messages+w.messages
		if w.verdict == incident.Right {
			p.Right = append(p.Right, k.ID)
		}
		if w.level.Worse(p.Level) {
			p.Level = w.level
		}
	}
	if severe != nil && len(p.Cases) == 0 {
		return Preview{}, tooSevere("type", severe.id, severe.level)
	}
	p.Level = cmp.Or(p.Level, incident.Sev3)
	n := max(int64(len(hours)), 1)
	p.Usual = max(1, (p.Signals+n-1)/n)
	return p, nil
}

// signalsByHour counts the signals that a case has received after a time.
func signalsByHour(x *Situation, k *incident.Case, since time.Time) map[int64]int64 {
	by := x.Counts.Hours(k.ID)
	maps.DeleteFunc(by, func(hour, _ int64) bool { return hour < hourOf(since) })
	for _, id := range k.Signals {
		if signal := x.Book.Signal(id); signal.At.After(since) {
			if by == nil {
				by = map[int64]int64{}
			}
			by[hourOf(signal.At)] += signal.Weight
		}
	}
	return by
}

func (s *State) check(x *Match, now time.Time) error {
	switch {
	case x.Type == "":
		return wrong("type", "Specify the type of signal whose alerts you want to mute.")
	case x.Source == "" && x.Group == "" && len(x.Models)+len(x.Orgs) == 0:
		return wrong("source", "A signal type alone is too broad to mute. Add a source, group, model or organization.")
	}
	// The values of a match are those that a signal can have.
	spec := incident.SignalSpec{Type: x.Type, Source: "-", Title: "-", Group: x.Group, Subject: incident.Subject{Models: x.Models, Orgs: x.Orgs}}
	names := []name{{"type", x.Type}}
	if x.Source != "" {
		spec.Source, names = x.Source, append(names, name{"source", x.Source})
	}
	if err := cmp.Or(spec.Check(now), incident.CheckDataDepth(spec.Data)); err != nil {
		return err
	}
	for _, model := range x.Models {
		names = append(names, name{"model", model})
	}
	for _, n := range names {
		field := n.field
		if field == "model" {
			field = "models"
		}
		switch first, seen := s.first[n]; {
		case !seen:
			err := wrong(field, "No signal with the %s %q has been received. A mute needs an exact value, not a pattern.", n.field, n.value)
			err.Hint = "andon signals list"
			return err
		case s.young(n, now):
			return wrong(field, "The %s %q cannot be muted during its first week. Its first signal was observed %s, so you can mute it from %s.",
				n.field, n.value, words.Until(first, now), first.Add(matureAfter).UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// NewMute checks a mute, and returns its event and its preview. The error is an *incident.Error.
func (s *State) NewMute(x *Situation, match Match, lasts time.Duration, reason string) (*Muted, Preview, error) {
	p, err := s.Preview(x, &match)
	switch {
	case err != nil:
		return nil, p, err
	case lasts <= 0 || lasts > LongestMute:
		return nil, p, wrong("for", "Specify how long to mute the alerts, up to 7d.")
	case len(s.live) >= mostMutes:
		return nil, p, &incident.Error{Code: incident.CodeFull, Detail: fmt.Sprintf("You have reached the limit of %d active mutes. Delete a mute before you create another.", mostMutes), Hint: "andon cases mutes"}
	}
	for _, m := range s.live {
		if m.Active(x.Now) && m.Type == match.Type && m.Source == match.Source && m.Group == match.Group && slices.Equal(m.Models, match.Models) && slices.Equal(m.Orgs, match.Orgs) {
			return nil, p, &incident.Error{Code: incident.CodeState, Detail: "Mute " + m.ID + " already suppresses these alerts until " + m.Until.Format(time.RFC3339) + ".", Hint: words.Command("cases", "mutes", "show", m.ID)}
		}
	}
	return &Muted{ID: s.nextMute(), Match: match, Reason: reason, Until: x.Now.Add(lasts), Level: p.Level, Usual: p.Usual, Logged: p.logged}, p, nil
}

// findCasesSince returns the cases that are being worked on or may have received signals since a time, newest first.
func (s *State) findCasesSince(x *Situation, since time.Time) []string {
	ids := slices.AppendSeq(x.Counts.Cases(), maps.Keys(s.open))
	for i := x.Book.CountSignals() - 1; i >= 0 && !x.Book.SignalAt(i).At.Before(since); i-- {
		ids = append(ids, x.Book.SignalAt(i).Case)
	}
	slices.SortFunc(ids, func(a, b string) int { return incident.Number(b) - incident.Number(a) })
	return slices.Compact(ids)
}
