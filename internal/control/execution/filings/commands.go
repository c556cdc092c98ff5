package filings

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/blob"
	"andon/internal/lib/field"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/ledger"
	"andon/plan"
)

func (c *Service) commandRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.DecideRegime, c.decideRegime),
		core.HandleBody(ops.WriteFilingField, c.writeFilingField),
		core.Handle(ops.FinalizeFiling, c.finalizeFiling),
		core.HandleBody(ops.RecordFilingSent, c.recordFilingSent),
		core.Handle(ops.AmendFiling, c.amendFiling),
	}
}

const (
	maxText      = 200_000 // bytes, enough for 50,000 characters of any script
	maxReference = 200
	clockSlack   = 5 * time.Second // by which a client's clock may be ahead
)

func (c *Service) decideRegime(cl *core.Call, in api.RegimeAnswer) (api.FilingList, error) {
	if in.Answer != filing.Yes && in.Answer != filing.No && in.Answer != filing.Undecided {
		return api.FilingList{}, api.BadField("answer",
			strconv.Quote(api.Short(in.Answer))+" does not say whether the regime applies.", filing.Yes, filing.No)
	}
	if err := api.ReasonGiven(in.Reason); err != nil && (in.Answer != filing.Undecided || in.Reason != "") {
		return api.FilingList{}, err
	}
	c.catchUp()
	id := cl.R.PathValue("id")
	name := cl.R.PathValue("name")
	var err error
	if in.Answer != filing.No {
		_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			x, err := draftDecision(s, cl.Op, id, name, in)
			if err != nil {
				return nil, err
			}
			if earlier := s.FilingsOf(id).FindDecision(name).Answer; in.Answer == filing.Undecided && earlier != "" {
				return nil, checkNotRuledOut(x, earlier)
			}
			return makeDrafts(x), nil
		})
	} else {
		err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
			x, err := draftDecision(s, cl.Op, id, name, in)
			return core.Wanted{
				Question: core.AskToDisclose(s, x.Incident),
				Do:       filing.ActRuleOut,
				Subject:  x.Incident + " " + name,
				What:     x,
				Reason:   in.Reason,
				Says:     "decide that " + filing.NameLaw(name) + " requires no report (incident: " + x.Incident + ")",
			}, err
		})
	}
	if err != nil {
		return api.FilingList{}, err
	}
	all, err := c.findFilings(cl.Op, id, false)
	if err != nil {
		return api.FilingList{}, err
	}
	ofRegime := slicesx.Filter(all, func(v api.Filing) bool { return v.Regime == name })
	list := api.FilingList{Filings: ofRegime}
	c.readState(func(s *state.State) {
		g := s.FilingsOf(id)
		list.OtherSteps = slices.Concat(g.ListQuotedReasons(name), g.ListUnstartedDeadlines())
	})
	return list, nil
}

func draftDecision(s *state.State, op *state.Operator, incidentID, name string, in api.RegimeAnswer) (x filing.Decided, err error) {
	g, err := findGroup(s, op, incidentID)
	if err != nil {
		return x, err
	}
	known := slices.Concat([]plan.Regime{g.FindDecision(name).Regime}, slicesx.Map(g.Filings, func(f *filing.Filing) plan.Regime { return f.Regime }), listRegimes(s))
	r := slicesx.Find(known, func(r plan.Regime) bool { return r.Name == name })
	switch {
	case r.Name == "":
		return x, api.NewProblem("not_found", "There is no regime "+strconv.Quote(api.Short(name))+". To list regimes, run: andon filings regimes")
	case g.Root == nil && !slices.ContainsFunc(g.Filings, func(f *filing.Filing) bool { return f.Regime.Name == name }):
		return x, api.BadField("name", "There are no periodic filings under "+name+". Name an incident, or add the regime to your plan.")
	case g.Root != nil && !slices.ContainsFunc(r.Reports, func(report plan.RegimeReport) bool { return !r.IsPeriodic(&report) }):
		return x, api.BadField("name", "The reports of "+name+" are periodic and belong to no incident. To start them, add the regime to your plan.")
	}
	return filing.Decided{Incident: g.ID, Regime: r, Answer: in.Answer, Reason: in.Reason, Harms: g.ListHarms()}, nil
}

// checkNotRuledOut refuses to draft filings under a regime that was ruled out.
func checkNotRuledOut(x filing.Decided, answer string) error {
	if answer != filing.No {
		return nil
	}
	p := api.NewProblem("out_of_order", "Your team has decided that "+filing.NameLaw(x.Regime.Name)+" requires no report, so no filing was drafted.")
	p.Hint = "To reverse that decision: " + words.Command("filings", "decide", x.Incident, x.Regime.Name, filing.Yes)
	return p
}

func doRuleOut(s *state.State, _ *state.Operator, x filing.Decided, _ time.Time) ([]core.Draft, error) {
	switch g := s.FilingsOf(x.Incident); {
	case g.ID != x.Incident || g.HasNewHarm(&x):
		return nil, api.NewProblem("changed_since", "The incident was merged or has another harm since this request was made. Decide again whether the regime applies.")
	case g.FindDecision(x.Regime.Name).Answer == filing.No:
		return nil, nil
	}
	return makeDrafts(x), nil
}

// checkOpen refuses to change a filing that is sent or not required.
func checkOpen(v api.Filing) error {
	switch {
	case v.Open():
		return nil
	case v.State == api.FilingSent:
		return api.NewProblem("out_of_order", "Filing "+v.ID+" has been sent, so it cannot be changed. To correct it, run: andon filings amend "+v.ID)
	case v.ReplacedBy != "":
		return api.NewProblem("out_of_order", "Filing "+v.ID+" was replaced when incidents were merged. Use filing "+v.ReplacedBy+" instead.")
	case v.Applicability == filing.No:
		return api.NewProblem("out_of_order", "Filing "+v.ID+" is not required. To work on it, first record that "+v.Regime+" applies.")
	}
	return api.NewProblem("out_of_order", "Filing "+v.ID+" is no longer required, because the incident has reached the time that ends this repeated report.")
}

// target is the filing that a command changes.
type target struct {
	api.Filing
	ref    filing.Ref
	record *filing.Filing
	group  *filing.Group
}

// changeFiling runs a command on the filing in the request's path.
func (c *Service) changeFiling(cl *core.Call, decide func(s *state.State, t target, now time.Time) ([]core.Draft, error)) error {
	c.catchUp()
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		g, f, err := findFiling(s, cl.Op, cl.R.PathValue("id"))
		if err != nil {
			return nil, err
		}
		return decide(s, target{g.View(f, now), filing.Ref{ID: f.ID, Incident: g.ID}, f, g}, now)
	})
	return err
}

func (c *Service) writeFilingField(cl *core.Call, in api.FilingText) (api.Filing, error) {
	written := filing.Written{Field: in.Name}
	if in.Confirm {
		fill, err := c.confirmCounts(cl, in)
		if err != nil {
			return api.Filing{}, err
		}
		in.Text = fill.Confirmed
		written.Served = fill.Served
	}
	body := core.Private{}
	if text := strings.TrimSpace(strings.ReplaceAll(in.Text, "\r\n", "\n")); text != "" {
		if fault := field.Text(text, maxText); fault != "" {
			return api.Filing{}, api.BadField("text", words.Capital(fault)+".")
		}
		commitment, sealed := ledger.Commit([]byte(text))
		written.Commitment = commitment
		body.Values = map[string][]byte{commitment: sealed}
	}
	err := c.changeFiling(cl, func(_ *state.State, t target, _ time.Time) ([]core.Draft, error) {
		fields := t.record.ListFields()
		if !slices.ContainsFunc(fields, func(x plan.RegimeField) bool { return x.Name == in.Name }) {
			return nil, filing.RefuseField(t.ID, in.Name, fields)
		}
		written.Ref = t.ref
		body.Body = written
		return []core.Draft{{Kind: written.Type(), Body: body}}, checkOpen(t.Filing)
	})
	if err != nil {
		return api.Filing{}, err
	}
	return c.getFiling(cl)
}

// confirmCounts returns the fill of a field with its current counts.
func (c *Service) confirmCounts(cl *core.Call, in api.FilingText) (filing.Fill, error) {
	if in.Text != "" {
		return filing.Fill{}, api.BadField("text", "You can either confirm a field or write its text. Leave out one of the two.")
	}
	c.catchUp()
	d, _, err := c.newReader(cl).readDraft(cl.R.PathValue("id"))
	if err != nil {
		return filing.Fill{}, err
	}
	if err := checkOpen(d.Filing); err != nil {
		return filing.Fill{}, err
	}
	if d.Filing.State == api.FilingApproved {
		return filing.Fill{}, api.NewProblem("out_of_order", "Filing "+d.Filing.ID+" is approved, so its counts are frozen. To change them, write the field.")
	}
	return d.Confirm(in.Name)
}

func (c *Service) finalizeFiling(cl *core.Call) (api.Filing, error) {
	c.catchUp()
	d, frozen, err := c.newReader(cl).readDraft(cl.R.PathValue("id"))
	if err != nil {
		return api.Filing{}, err
	}
	c.readState(func(s *state.State) { _, err = core.Require(s, cl.Op, core.AskToDisclose(s, d.Filing.Incident)) })
	if err := cmp.Or(err, checkOpen(d.Filing)); err != nil {
		return api.Filing{}, err
	}
	if d.Filing.State == api.FilingApproved {
		return c.getFiling(cl)
	}
	content := d.Render(true)
	hint := "Rewrite the fields without those details, or redact them. To read the fields: " + words.ShowFiling.On(frozen.ID).Command()
	if err := cmp.Or(d.CheckLimits(content), c.checkPublic(frozen.ID, content).Refuse("", "Filing "+frozen.ID, hint)); err != nil {
		return api.Filing{}, err
	}
	frozen.SHA256, frozen.Size, err = c.storeContent(content)
	if err != nil {
		return api.Filing{}, err
	}
	if err := c.endOutdatedRequest(frozen.ID); err != nil {
		return api.Filing{}, err
	}
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		return core.Wanted{
			Question: core.AskToDisclose(s, frozen.Incident),
			Do:       filing.ActFinalize,
			Subject:  frozen.ID,
			What:     frozen,
			Says:     "finalize filing " + frozen.ID + ", " + s.Filings.Find(frozen.ID).Describe(),
			Reason:   content.DescribeGaps(),
		}, nil
	})
	if err != nil {
		return api.Filing{}, err
	}
	return c.getFiling(cl)
}

// storeContent stores the final document before its approval, so that exactly what the approver reads is frozen.
func (c *Service) storeContent(content *filing.Content) (digest string, size int64, err error) {
	store, err := c.findStore()
	if err != nil {
		return "", 0, err
	}
	data := core.Body(content)
	if digest, err = store.Put(data); errors.Is(err, blob.ErrFull) || errors.Is(err, syscall.ENOSPC) {
		err = api.NewProblem("evidence_full", "The filing was not finalized, because the control plane has no space left for evidence. Free some space, and try again.")
	}
	return digest, int64(len(data)), err
}

// explainOutdated returns why a request to finalize a filing can no longer be approved, or "".
func explainOutdated(s *state.State, p *state.PendingAct) string {
	return core.NothingLeft(core.TypedAction(doFinalize)(s, nil, p.What, s.Last))
}

// endOutdatedRequest makes room for a new request, without waiting for the job that ends outdated ones.
func (c *Service) endOutdatedRequest(filingID string) error {
	_, err := c.Execute(c.Lifetime, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if p := findRequest(s, filingID); p != nil {
			if why := explainOutdated(s, p); why != "" {
				return []core.Draft{{Kind: entry.TypeFailed, Body: entry.EndedBody{ID: p.ID, Why: why}}}, nil
			}
		}
		return nil, nil
	})
	return err
}

func doFinalize(s *state.State, _ *state.Operator, x filing.Approved, now time.Time) ([]core.Draft, error) {
	f := s.Filings.Find(x.ID)
	g := s.FilingsOf(f.Incident)
	v := g.View(f, now)
	if v.State != api.FilingDraft {
		return nil, checkOpen(v)
	}
	if !g.IsCurrent(f, &x) {
		return nil, api.NewProblem("changed_since", "Filing "+x.ID+" has a new text or redaction since this request was made. Finalize it again.")
	}
	x.Incident, x.Evidence = g.ID, s.Evidence.Next()
	sealed := entry.EvidenceSealedBody{SHA256: x.SHA256, Size: x.Size, Filing: x.ID,
		ID: x.Evidence, Incident: v.Incident, Reason: "the approved document of filing " + x.ID}
	return append([]core.Draft{{Kind: entry.TypeEvidenceSealed, Body: sealed}}, makeDrafts(x)...), nil
}

func (c *Service) recordFilingSent(cl *core.Call, in api.FilingReceipt) (api.Filing, error) {
	in.Reference = strings.TrimSpace(in.Reference)
	if fault := field.Line(in.Reference, maxReference); in.Reference != "" && fault != "" {
		return api.Filing{}, api.BadField("reference", words.Capital(fault)+".")
	}
	hasAttachment := func(part *incident.Incident) bool {
		a := part.Attachment(in.Attachment)
		return a != nil && a.RemovedAt.IsZero()
	}
	err := c.changeFiling(cl, func(_ *state.State, t target, now time.Time) ([]core.Draft, error) {
		aware := t.group.FindFirstAwareness().Truncate(time.Minute) // People type times without seconds.
		switch {
		case t.Exercise:
			return nil, api.NewProblem("out_of_order", "Filing "+t.ID+" belongs to an exercise, so it cannot be recorded as sent.")
		case t.State == api.FilingDraft:
			return nil, api.NewProblem("out_of_order", "Filing "+t.ID+" is not approved, so it cannot be recorded as sent. Finalize it first: andon filings finalize "+t.ID)
		case t.State == api.FilingNotRequired:
			return nil, checkOpen(t.Filing)
		case in.At.After(now.Add(clockSlack)):
			return nil, api.BadField("at", "The time "+filing.FormatTime(in.At)+" is in the future. Record the filing after you have submitted it.")
		case !in.At.IsZero() && in.At.Year() < 2000:
			return nil, api.BadField("at", "The time "+filing.FormatTime(in.At)+" is before the year 2000. Check the year.")
		case t.record.IsSent() && !in.At.IsZero() && !in.At.Equal(t.SentAt):
			return nil, api.NewProblem("out_of_order", "Filing "+t.ID+" is already recorded as sent at "+filing.FormatTime(t.SentAt)+". To add a receipt, leave out the time.")
		case !t.record.IsSent() && !in.At.IsZero() && in.At.Before(aware):
			return nil, api.BadField("at", "The time "+filing.FormatTime(in.At)+" is before you learned of the incident, at "+filing.FormatTime(aware)+
				". Check the time, because you cannot change it later. If you knew earlier, first correct the incident's aware_at.")
		case in.Attachment != "" && !slices.ContainsFunc(t.group.Family, hasAttachment):
			return nil, api.BadField("attachment", "The filing's incident has no attachment "+strconv.Quote(api.Short(in.Attachment))+". Attach the receipt to the incident first.")
		}
		receipt := api.FilingReceipt{
			At:         cmp.Or(t.SentAt, in.At.UTC(), now),
			Reference:  cmp.Or(in.Reference, t.Reference),
			Attachment: cmp.Or(in.Attachment, t.Attachment),
		}
		if receipt == t.record.Receipt {
			return nil, nil
		}
		return makeDrafts(filing.Sent{Ref: t.ref, FilingReceipt: receipt}), nil
	})
	if err != nil {
		return api.Filing{}, err
	}
	return c.getFiling(cl)
}

func (c *Service) amendFiling(cl *core.Call) (api.Filing, error) {
	var x filing.Opened
	err := c.changeFiling(cl, func(s *state.State, t target, _ time.Time) ([]core.Draft, error) {
		if !t.record.IsSent() {
			return nil, api.NewProblem("out_of_order", "Filing "+t.ID+" has not been sent, so there is nothing to amend. Edit its fields instead.")
		}
		if open := slicesx.Find(t.group.Filings, func(f *filing.Filing) bool { return f.Amends == t.ID && !f.IsSent() }); open != nil {
			return nil, api.NewProblem("out_of_order", "Filing "+open.ID+" already amends "+t.ID+" and has not been sent. Edit that filing instead.")
		}
		x = t.record.Opened
		x.Ref = filing.Ref{ID: s.Filings.NextID(0), Incident: t.group.ID}
		x.Amends = t.ID
		x.Deadline = filing.Deadline{}
		return makeDrafts(x), nil
	})
	if err != nil {
		return api.Filing{}, err
	}
	return c.showFiling(cl, x.ID)
}
