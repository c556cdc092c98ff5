package casework

import (
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// SaveFinding saves a finding on an incident, or on a case that has none yet. It replaces the earlier result for the
// same change, or of any search. It does nothing if id is empty, or if the finding is empty or already saved.
func SaveFinding(c *core.Core, cl *core.Call, id string, finding incident.Finding) error {
	if id == "" || finding.Requests == 0 {
		return nil
	}
	finding = finding.Normalize()
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		book := s.Book()
		if k := book.Case(id); k != nil && book.SeesCase(s.ReaderOf(cl.Op), k) {
			return Draft(s, cl.Op, &incident.CaseFinding{Case: id, Finding: finding}, now)
		}
		in, err := correct.Seen(s, cl.Op, id)
		if err != nil {
			return nil, err
		}
		event := &incident.On[incident.Finding]{Incident: book.Root(in.ID).ID, Step: finding}
		if book.Done(event) {
			return nil, nil
		}
		return Draft(s, cl.Op, event, now)
	})
	return err
}
