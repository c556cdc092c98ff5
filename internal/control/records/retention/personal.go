package retention

import (
	"slices"

	"andon/api"
	"andon/internal/control/state"
)

// findHoldOnValue returns an active legal hold that protects an item of personal data, or nil.
func findHoldOnValue(s *state.State, commitment string) *api.RecordHold {
	holds := s.ActiveLegalHolds()
	for _, owner := range findOwners(s, commitment) {
		if h := holds.Find(owner); h != nil {
			return h
		}
	}
	return nil
}

// findOwners returns the records that an item of personal data belongs to. Some have no retention
// period, but a legal hold protects them too.
func findOwners(s *state.State, commitment string) []state.Deletable {
	if id := s.Filings.IncidentOfText(commitment); id != "" {
		return []state.Deletable{{Class: "incidents", Incident: id}}
	}
	if last := s.Plan.Last(); last != nil && last.Sealed == commitment {
		return []state.Deletable{{Class: "accounts"}}
	}
	for _, o := range s.LegalOrders.All() {
		if o.Wording == commitment {
			owners := []state.Deletable{{Class: "incidents"}}
			for _, id := range o.Corrections {
				owners = append(owners, state.Deletable{Class: "incidents", Incident: s.Book().IncidentOf(id)})
			}
			return owners
		}
	}
	if signal := s.Book().FindSignalWithText(commitment); signal != nil {
		return []state.Deletable{{Class: "incidents", Incident: s.Book().Case(signal.Case).Incident}}
	}
	for x := range retainedThings(s) {
		if slices.Contains(x.values, commitment) {
			return []state.Deletable{x.deletable()}
		}
	}
	return []state.Deletable{{}} // Only a hold on everything covers it.
}
