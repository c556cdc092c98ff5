package state

import "andon/internal/control/state/disclosure"

func disclosures(s *State) *disclosure.Log { return &s.Disclosures }

var disclosureEvents = []declared{
	&Event[disclosure.Unmasked]{Type: disclosure.TypeUnmasked, Fold: into(disclosures, (*disclosure.Log).Unmask), Text: disclosure.Unmasked.Text,
		About: func(b disclosure.Unmasked) Subject { return Subject{Incidents: []string{b.Incident}} }},
	&Event[disclosure.TranscriptsGranted]{Type: disclosure.TypeTranscriptsGranted, Fold: into(disclosures, (*disclosure.Log).GrantTranscripts), Text: disclosure.TranscriptsGranted.Text,
		About: func(b disclosure.TranscriptsGranted) Subject {
			return Subject{Incidents: []string{b.Incident}, Case: b.Case}
		}},
	&Event[disclosure.TranscriptsUsed]{Type: disclosure.TypeTranscriptsUsed, Text: disclosure.TranscriptsUsed.Text,
		About: func(b disclosure.TranscriptsUsed) Subject {
			return Subject{Incidents: []string{b.Incident}, Case: b.Case}
		}},
	&Event[disclosure.LookedUp]{Type: disclosure.TypeLookedUp, Fold: into(disclosures, (*disclosure.Log).LookUp), Text: disclosure.LookedUp.Text},
	&Event[disclosure.Erased]{Type: disclosure.TypeErased, Fold: foldUserErased, Text: disclosure.Erased.Text},
	&Event[disclosure.Exported]{Type: disclosure.TypeExported, Text: disclosure.Exported.Text,
		About: func(b disclosure.Exported) Subject { return Subject{Corrections: []string{b.Correction}} }},
	&Event[disclosure.Searched]{Type: disclosure.TypeSearched, Text: disclosure.Searched.Text,
		About: func(b disclosure.Searched) Subject {
			return Subject{Incidents: []string{b.Incident, b.Like}, Signal: b.Like, Case: b.Like} // an id names at most one of them
		}},
}
