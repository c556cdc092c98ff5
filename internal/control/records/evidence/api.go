package evidence

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/blob"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/ledger"
)

func (c *Service) evidenceRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.TakeEvidence, c.takeEvidence),
		core.Handle(ops.ListEvidence, c.listEvidence),
		core.Handle(ops.GetEvidence, c.getEvidence),
		core.HandleRaw(ops.GetEvidenceContent.Spec, c.getEvidenceContent),
		core.Handle(ops.GetEvidenceProof, c.getEvidenceProof),
	}
}

// takeEvidence takes a snapshot of the current state.
func (c *Service) takeEvidence(cl *core.Call, ask api.NewEvidence) (api.EvidenceView, error) {
	if c.Evidence.Store == nil {
		return api.EvidenceView{}, api.NewProblem("unavailable",
			"Andon cannot take an evidence snapshot, because the control plane has no folder for evidence. Ask an administrator to check its data folder.")
	}
	if err := api.ReasonGiven(ask.Reason); err != nil {
		return api.EvidenceView{}, err
	}
	if len(ask.Models) > maxEvidenceModels {
		return api.EvidenceView{}, api.BadField("models",
			fmt.Sprintf("You named %d models, but an evidence snapshot accepts at most %d. Name none to include all models.", len(ask.Models), maxEvidenceModels))
	}
	if err := checkSessions(ask.Sessions); err != nil {
		return api.EvidenceView{}, err
	}
	models, err := c.modelsServed(ask.Models)
	if err != nil {
		return api.EvidenceView{}, err
	}
	b := entry.EvidenceBody{Incident: ask.Incident, Models: models, Sessions: slicesx.SortUnique(ask.Sessions), Reason: ask.Reason}
	seen := func(s *state.State) error {
		if ask.Incident == "" {
			return nil
		}
		in, err := correct.Seen(s, cl.Op, ask.Incident)
		if err != nil {
			return api.BadField("incident", "There is no incident "+strconv.Quote(api.Short(ask.Incident))+". To list incidents, run: andon incidents list")
		}
		b.Incident = s.Book().Root(in.ID).ID
		return nil
	}
	c.View(func(s *state.State) {
		err = seen(s)
		if err == nil && b.Incident != "" && len(b.Models) == 0 {
			b.Models = modelsOf(s, s.Book().Incident(b.Incident))
		}
	})
	if err != nil {
		return api.EvidenceView{}, err
	}
	b.Models = slicesx.SortUnique(b.Models)
	// Finish the document even if the client disconnects.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(cl.R.Context()), time.Minute)
	defer cancel()
	sealed, err := c.seal(ctx, cl.Op.ID, &b, asItStands, ask.Prompts == nil || *ask.Prompts, seen)
	if err != nil {
		c.recordFailure(ctx, cl.Op.ID, b, err)
		return api.EvidenceView{}, err
	}
	v, err := c.showEvidence(cl.Op, sealed.ID)
	if err != nil {
		return api.EvidenceView{}, err
	}
	cl.SetLocation(ops.GetEvidence.Spec, v.ID)
	return v, nil
}

// modelsServed returns the models that names refer to. Unknown names are an error.
func (c *Service) modelsServed(given []string) ([]string, error) {
	names := c.registry.ModelNames()
	var out []string
	for i, name := range given {
		m, ok, err := names.Find(name)
		if !ok {
			return nil, names.Unknown(fmt.Sprintf("models[%d]", i), name)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, m.Model)
	}
	return out, nil
}

// modelsOf returns the models that an incident is about; none means all.
func modelsOf(s *state.State, in *incident.Incident) []string {
	out := slices.Clone(in.Subject.Models)
	for _, l := range in.Corrections {
		r := s.Correction(l.ID)
		if r == nil {
			continue
		}
		if len(r.Scope.Models) == 0 {
			return nil
		}
		out = append(out, r.Scope.Models...)
	}
	slices.Sort(out)
	if out = slices.Compact(out); len(out) > maxEvidenceModels {
		return nil
	}
	return out
}

// EvidenceFor returns an evidence that the operator may see.
func EvidenceFor(s *state.State, op *state.Operator, id string) (*state.Evidence, error) {
	x := s.Evidence.Find(id)
	if x == nil || !seesEvidence(s, op, x) {
		return nil, api.NewProblem("not_found", "There is no evidence snapshot "+strconv.Quote(api.Short(id))+". To list snapshots, run: andon incidents evidence list")
	}
	return x, nil
}

func (c *Service) viewEvidence(x *state.Evidence) api.EvidenceView {
	v := api.EvidenceView{Evidence: x.Evidence}
	c.View(func(s *state.State) {
		v.Erased, v.Redacted = s.Retention.Erased[x.ID], s.Retention.Redacted[x.ID]
		v.Incident = s.IncidentOfEvidence(x)
	})
	if v.Erased != nil {
		v.Stored = "erased"
	} else if x.State == state.EvidenceIsSealed {
		v.Stored = "lost"
		if c.seemsIntact(x) {
			v.Stored = "intact"
		}
	}
	return v
}

func (c *Service) showEvidence(op *state.Operator, id string) (api.EvidenceView, error) {
	var x *state.Evidence
	var err error
	var copied state.Evidence
	c.View(func(s *state.State) {
		x, err = EvidenceFor(s, op, id)
		if err == nil {
			copied = *x
		}
	})
	if err != nil {
		return api.EvidenceView{}, err
	}
	return c.viewEvidence(&copied), nil
}

func (c *Service) listEvidence(cl *core.Call) (api.EvidenceList, error) {
	q := cl.Query()
	limit := q.Number("limit", 100)
	from, err := q.After("e-")
	if err != nil {
		return api.EvidenceList{}, err
	}
	var found []state.Evidence
	list := api.EvidenceList{Evidence: []api.EvidenceView{}}
	c.View(func(s *state.State) {
		from = s.Evidence.Numbers.Place(from)
		for x := range s.Evidence.From(from) {
			if q.Has("incident") && s.IncidentOfEvidence(x) != q.Get("incident") || q.Get("state") != "" && x.State != q.Get("state") || !seesEvidence(s, cl.Op, x) {
				continue
			}
			if len(found) == limit {
				list.After = found[limit-1].ID
				break
			}
			found = append(found, *x)
		}
	})
	for i := range found {
		list.Evidence = append(list.Evidence, c.viewEvidence(&found[i]))
	}
	return list, nil
}

func (c *Service) getEvidence(cl *core.Call) (api.EvidenceView, error) {
	return c.showEvidence(cl.Op, cl.R.PathValue("id"))
}

// findSealed returns an evidence that has a document, or an error.
func (c *Service) findSealed(op *state.Operator, id string) (api.EvidenceView, error) {
	v, err := c.showEvidence(op, id)
	switch {
	case err != nil:
		return v, err
	case v.State == state.EvidenceIsDue:
		p := api.NewProblem("evidence_missing", "Evidence snapshot "+v.ID+" is still being taken. Try again in a few seconds.")
		p.Retry = true
		return v, p
	case v.State == state.EvidenceIsMissed:
		return v, api.NewProblem("evidence_missing", "Evidence snapshot "+v.ID+" was "+strings.TrimSuffix(v.Reason, ".")+".")
	case v.State == state.EvidenceIsSkipped:
		return v, api.NewProblem("evidence_missing", fmt.Sprintf("Evidence snapshot %s has no content, because it was skipped by %s at %s (%s).", v.ID, v.By, v.At.Format(time.RFC3339), v.Reason))
	}
	return v, nil
}

// seemsIntact reports whether a snapshot's document has the right size, and no read has found it damaged. Documents are
// too large to read for a list.
func (c *Service) seemsIntact(x *state.Evidence) bool {
	files := c.Evidence.Store
	if files == nil {
		return false
	}
	size, err := files.Stat(x.SHA256)
	if err != nil || size != x.Size {
		return false
	}
	isDamaged, err := files.IsDamaged(x.SHA256)
	return err == nil && !isDamaged
}

// getEvidenceContent returns the document as a download, byte for byte as it was sealed, or
// an error if it is missing or damaged.
func (c *Service) getEvidenceContent(cl *core.Call) error {
	v, err := c.findSealed(cl.Op, cl.R.PathValue("id"))
	if err != nil {
		return err
	}
	if v.Erased != nil {
		return api.NewProblem("evidence_erased", "Evidence snapshot "+v.ID+" was "+v.Erased.Words()+". Only its audit log entry and proof remain.")
	}
	if c.Evidence.Store == nil {
		return api.NewProblem("unavailable", "Andon cannot read evidence snapshots, because the control plane has no folder for evidence. Ask an administrator to check its data folder.")
	}
	data, err := c.Evidence.Store.Get(v.SHA256)
	if blob.IsLost(err) {
		c.Alarm("the file of an evidence snapshot is missing or damaged; restore it from a backup", "evidence", v.ID, "sha256", v.SHA256, "error", err)
		return api.NewProblem("evidence_lost", "The file of evidence snapshot "+v.ID+" is missing or damaged. Restore the file with the SHA-256 hash "+v.SHA256+" from a backup.")
	}
	if err != nil {
		return err
	}
	if err := c.checkNeedToKnow(cl.Op, v.ID, data); err != nil {
		return err
	}
	h := cl.W.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Content-Disposition", `attachment; filename="`+v.ID+`.json"`)
	h.Set("Content-Length", strconv.Itoa(len(data)))
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'; frame-ancestors 'none'")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Andon-Sha256", v.SHA256)
	cl.W.Write(data)
	return nil
}

// getEvidenceProof returns what is needed, with the document and the ledger's public key,
// to verify the evidence independently.
func (c *Service) getEvidenceProof(cl *core.Call) (api.EvidenceProof, error) {
	v, err := c.findSealed(cl.Op, cl.R.PathValue("id"))
	if err != nil {
		return api.EvidenceProof{}, err
	}
	out := api.EvidenceProof{ID: v.ID, LedgerKey: c.Cfg.LedgerKey}
	err = c.Cfg.Log.Read(cl.R.Context(), v.Entry, v.Entry+1, func(e ledger.Entry) error {
		data, err := e.Encode()
		out.Entry = string(data)
		return err
	})
	if err != nil {
		return api.EvidenceProof{}, err
	}
	proof, err := c.Cfg.Log.Proof(cl.R.Context(), v.Entry)
	if err != nil {
		return api.EvidenceProof{}, err
	}
	out.Proof = string(proof)
	return out, nil
}
