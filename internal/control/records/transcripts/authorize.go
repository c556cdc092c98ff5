package transcripts

import (
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/domain/monitoring/incident"
)

// doGrant is the action that an approval carries out.
const doGrant = "transcripts"

// Use describes a read, a search or a replay. It is written to the ledger, so its field Of may have IDs but no text.
type Use = disclosure.TranscriptsUsed

// Authorize decides whether the caller may use transcripts, and writes the use to the ledger. Return nothing from a
// transcript unless it returns nil. If others have to approve first, it asks them and returns a *core.PendingError.
func (c *Service) Authorize(cl *core.Call, use Use) error {
	if use.Incident == "" && use.Kind != disclosure.UseLines {
		return api.BadField("incident", "You can use transcripts only for an open incident. Pass its ID. To list incidents, run: andon incidents list")
	}
	if err := api.ReasonGiven(use.Reason); err != nil {
		return err
	}
	var approval string
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
		drafts, approval, err = c.draftUse(s, cl.Op, use, now)
		return drafts, err
	})
	if err == nil && approval != "" {
		return &core.PendingError{ID: approval}
	}
	return err
}

// draftUse drafts the entry for a use. If no approval covers the use although one is needed, it drafts a request for
// approval instead, unless one is open, and returns its ID.
func (c *Service) draftUse(s *state.State, op *state.Operator, use Use, now time.Time) (drafts []core.Draft, approval string, err error) {
	if use.Incident == "" {
		drafts, err = draftUseWithoutIncident(s, op, use)
		return drafts, "", err
	}
	use.Incident, err = findOpenIncident(s, op, use.Incident)
	if err != nil {
		return nil, "", err
	}
	question := authority.Question{Act: authority.Transcripts, Severity: core.SeverityOfIncident(s, use.Incident)}
	needs, err := core.Require(s, op, question)
	if err != nil {
		return nil, "", err
	}
	if needs.Approvals == 0 || s.Disclosures.MayUseTranscripts(op.ID, use.Incident, now) {
		return []core.Draft{{Kind: disclosure.TypeTranscriptsUsed, Body: use}}, "", nil
	}
	if id := findOpenRequest(s, op, use.Incident); id != "" {
		return nil, id, nil
	}
	return c.DraftAct(s, op, core.Wanted{
		Question: question,
		Do:       doGrant,
		Subject:  use.Incident,
		Says:     "read, search and replay transcripts for incident " + use.Incident + " for 24 hours",
		Reason:   use.Reason,
		What:     disclosure.TranscriptsGranted{For: op.ID, Incident: use.Incident, Reason: use.Reason},

		Independent: func(jsontext.Value) bool { return true }, // The open requests are those of other operators.
	}, now)
}

// draftUseWithoutIncident drafts the entry for a read of changed lines, unless the read needs approval.
func draftUseWithoutIncident(s *state.State, op *state.Operator, use Use) ([]core.Draft, error) {
	needs, err := core.Require(s, op, authority.Question{Act: authority.Transcripts})
	if err != nil {
		return nil, err
	}
	if needs.Approvals > 0 {
		return nil, api.BadField("incident", "Another operator has to approve before you read the lines of a system prompt, and an approval "+
			"belongs to an incident. Pass the ID of an open incident. To list incidents, run: andon incidents list")
	}
	return []core.Draft{{Kind: disclosure.TypeTranscriptsUsed, Body: use}}, nil
}

// findOpenRequest returns the ID of the operator's open request for the transcripts of an incident, or "".
func findOpenRequest(s *state.State, op *state.Operator, incident string) string {
	for _, id := range s.Open[state.OpenApproval].IDs() {
		if p := s.Approval(id); p.Do == doGrant && p.By == op.ID && p.Subject == incident {
			return id
		}
	}
	return ""
}

// findOpenIncident returns the ID of an open incident that the operator may see, or of the one it was merged into.
func findOpenIncident(s *state.State, op *state.Operator, id string) (string, error) {
	root := s.Book().Root(id)
	if root == nil || s.HiddenFrom(op, id) {
		return "", api.BadField("incident", incident.DescribeMissing("incident", id))
	}
	if root.Status == incident.StatusClosed {
		return "", api.BadField("incident", "Incident "+id+" is closed, and you can use transcripts only for an open incident. Reopen it, or pass another ID.")
	}
	return root.ID, nil
}

func draftGrant(_ *state.State, _ *state.Operator, grant disclosure.TranscriptsGranted, _ time.Time) ([]core.Draft, error) {
	return []core.Draft{{Kind: disclosure.TypeTranscriptsGranted, Body: grant}}, nil
}
