package filings

import (
	"net/http"
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/lib/blob"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/plan"
)

func (c *Service) readRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListRegimes, c.listRegimes),
		core.Handle(ops.ListFilings, c.listFilings),
		core.Handle(ops.GetFiling, c.getFiling),
		core.HandleRaw(ops.ExportFiling.Spec, c.exportFiling),
	}
}

// findGroup returns the filings of an incident that the operator may see.
func findGroup(s *state.State, op *state.Operator, incident string) (*filing.Group, error) {
	g := s.FilingsOf(incident)
	if incident == filing.NoIncident {
		return g, nil
	}
	_, err := correct.Seen(s, op, incident)
	if err == nil && s.HiddenFrom(op, g.ID) {
		err = api.NewProblem("not_found", "Incident "+incident+" has no filings that you may see. Ask its incident lead for access.")
	}
	return g, err
}

func findFiling(s *state.State, op *state.Operator, id string) (*filing.Group, *filing.Filing, error) {
	if f := s.Filings.Find(id); f != nil {
		if g := s.FilingsOf(f.Incident); !s.HiddenFrom(op, g.ID) {
			return g, f, nil
		}
	}
	return nil, nil, api.NewProblem("not_found", "There is no filing "+strconv.Quote(api.Short(id))+". To list filings, run: andon filings list")
}

// listRegimes returns the regimes of the plan, and then the other built-in ones.
func listRegimes(s *state.State) []plan.Regime {
	listed := s.Plan.Current.ListRegimes()
	return append(listed, slices.DeleteFunc(plan.BuiltInRegimes(), func(r plan.Regime) bool {
		return slices.ContainsFunc(listed, func(own plan.Regime) bool { return own.Name == r.Name })
	})...)
}

func (c *Service) listRegimes(cl *core.Call) (api.RegimeList, error) {
	var list api.RegimeList
	c.readState(func(s *state.State) { list.Regimes = listRegimes(s) })
	return list, nil
}

func (c *Service) listFilings(cl *core.Call) (api.FilingList, error) {
	q := cl.Query()
	all, err := c.findFilings(cl.Op, q.Get("incident"), q.Get("waiting") == "true")
	if err != nil {
		return api.FilingList{}, err
	}
	if q.Get("brief") != "true" {
		r := c.newReader(cl)
		for i := range all {
			all[i], err = r.readFiling(all[i].ID)
			if err != nil {
				return api.FilingList{}, err
			}
		}
	}
	approvals := c.findApprovals()
	for i := range all {
		all[i].Approval = approvals[all[i].ID]
	}
	list := api.FilingList{Filings: all}
	if q.Get("waiting") != "true" {
		c.addPossible(&list, cl.Op, q.Get("incident"))
	}
	return list, nil
}

// findFilings returns the filings of one incident, or of all, without their fields.
func (c *Service) findFilings(op *state.Operator, incident string, waiting bool) (all []api.Filing, err error) {
	c.catchUp()
	ids, listed, now := []string{incident}, map[string]bool{}, c.Cfg.Now()
	if incident == "" {
		ids = c.listIncidents(waiting)
	} else if c.readState(func(s *state.State) { _, err = findGroup(s, op, incident) }); err != nil {
		return nil, err
	}
	for _, id := range ids {
		c.readState(func(s *state.State) {
			if g := s.FilingsOf(id); !listed[g.ID] && !s.HiddenFrom(op, g.ID) {
				listed[g.ID], all = true, append(all, g.List(c.RecordTime(s))...)
			}
		})
	}
	all = slices.DeleteFunc(all, func(v api.Filing) bool { return waiting && !filing.NeedsAttention(v, now) })
	slices.SortStableFunc(all, filing.CompareDeadlines)
	return all, nil
}

func (c *Service) getFiling(cl *core.Call) (api.Filing, error) {
	return c.showFiling(cl, cl.R.PathValue("id"))
}

// showFiling returns a filing with its fields and its open approval request.
func (c *Service) showFiling(cl *core.Call, id string) (api.Filing, error) {
	c.catchUp()
	v, err := c.newReader(cl).readFiling(id)
	if err != nil {
		return api.Filing{}, err
	}
	v.Approval = c.findApprovals()[id]
	return v, nil
}

// findApprovals returns the IDs of the requests to finalize that can still be approved, by filing.
func (c *Service) findApprovals() map[string]string {
	byFiling := map[string]string{}
	c.readState(func(s *state.State) {
		for _, id := range s.Open[state.OpenApproval].IDs() {
			if p := s.Approval(id); p.Do == filing.ActFinalize && explainOutdated(s, p) == "" {
				byFiling[p.Subject] = id
			}
		}
	})
	return byFiling
}

// findRequest returns the open request to finalize a filing, or nil.
func findRequest(s *state.State, filingID string) *state.PendingAct {
	return s.Approval(slicesx.Find(s.Open[state.OpenApproval].IDs(), func(id string) bool {
		return s.Approval(id).Do == filing.ActFinalize && s.Approval(id).Subject == filingID
	}))
}

func (c *Service) exportFiling(cl *core.Call) error {
	c.catchUp()
	d, _, err := c.newReader(cl).readDraft(cl.R.PathValue("id"))
	if err != nil {
		return err
	}
	var content *filing.Content
	if d.Filing.Evidence == "" {
		content = d.Render(false)
	} else if content, err = c.loadContent(d.Filing.Evidence, d.Filing.SHA256); err != nil {
		return err
	}
	doc := content.Redacted
	if cl.Query().Get("unredacted") == "true" {
		doc = content.Unredacted
	}
	if cl.Query().Get("format") == "json" {
		return cl.Reply(http.StatusOK, doc.JSON)
	}
	return cl.Raw("text/markdown; charset=utf-8", []byte(doc.Markdown), nil)
}

func (c *Service) findStore() (*blob.Store, error) {
	if c.evidence.Evidence.Store == nil {
		return nil, api.NewProblem("unavailable", "Andon cannot store or read final filings, because the control plane has no folder for evidence. Ask an administrator to check its data folder.")
	}
	return c.evidence.Evidence.Store, nil
}

// loadContent reads a frozen document. evidenceID is "" until it is approved.
func (c *Service) loadContent(evidenceID, digest string) (*filing.Content, error) {
	store, err := c.findStore()
	c.readState(func(s *state.State) {
		if erased := s.Retention.Erased[evidenceID]; erased != nil {
			err = api.NewProblem("evidence_erased", "The filing's document was "+erased.Words()+". Only its digest remains.")
		}
	})
	if err != nil {
		return nil, err
	}
	data, err := store.Get(digest)
	if blob.IsLost(err) {
		return nil, api.NewProblem("evidence_lost", "The filing's document is missing or damaged. Restore the evidence file with the SHA-256 hash "+digest+" from a backup.")
	} else if err != nil {
		return nil, err
	}
	return api.Read[*filing.Content](data)
}

// AddDocument adds the document to an open request to finalize a filing. The caller holds no lock.
func (c *Service) AddDocument(v *api.PendingAct) {
	if v.Do != filing.ActFinalize || v.State != state.ActOpen {
		return
	}
	var asked filing.Approved
	c.readState(func(s *state.State) { asked, _ = api.Read[filing.Approved](s.Approval(v.ID).What) }) // Andon wrote it.
	v.Changes = slices.DeleteFunc(v.Changes, func(x api.ActChange) bool { return x.What != api.ChangeNone })
	if content, err := c.loadContent("", asked.SHA256); err != nil {
		v.Changes = append(v.Changes, api.ActChange{What: api.ChangeNone, Then: api.AsProblem(err).Detail})
	} else {
		v.Document = content.Redacted.Markdown
		for _, warning := range c.listWarnings(asked.ID, content) {
			v.Warnings = append(v.Warnings, api.Warning{Code: "filing", Detail: warning})
		}
	}
}
