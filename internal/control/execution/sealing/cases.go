package sealing

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) custodyRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.OpenCustody, c.openCustody),
		core.Handle(ops.ListCustody, c.listCustody),
		core.Handle(ops.GetCustody, c.getCustody),
		core.HandleRaw(ops.GetCertificate.Spec, c.getCertificate),
	}
}

// viewCase returns a custody case as the API shows it.
func (c *Service) viewCase(s *state.State, k *custody.Case) custody.CaseView {
	v := custody.CaseView{Case: *k.Clone(), Missing: k.Missing(s, c.EarliestNow()), Remain: k.Remain()}
	for i := range v.Carried {
		v.Carried[i].Approvals = slices.Clone(v.Carried[i].Approvals)
		showRelationships(s, &v.Carried[i])
	}
	if m := v.Motion; m != nil {
		showRelationships(s, m)
		for i := range m.Approvals {
			m.Approvals[i].Counts = s.Operators[m.Approvals[i].By].Active()
		}
		v.Agreed = m.Agreed(s)
		if m.Action == custody.ActionDestroy && !v.Agreed.IsZero() {
			v.CoolsUntil = v.Agreed.Add(time.Duration(k.CoolingOff))
		}
	}
	return v
}

// showRelationships adds notes about approvals: whether one of these operators has recently created
// the account of another.
func showRelationships(s *state.State, m *custody.Motion) {
	all := []string{m.By}
	for _, a := range m.Approvals {
		all = append(all, a.By)
	}
	for i := range m.Approvals {
		a := &m.Approvals[i]
		a.Note = s.Relationships(s.Operators[a.By], a.At, all...)
	}
}

// reportMissingRecord returns the error for an unknown custody record.
func reportMissingRecord(id string) error {
	return api.NewProblem("not_found", "There is no custody record "+strconv.Quote(api.Short(id))+". To list the records for sealing or destroying weights, run: andon corrections custody list")
}

func (c *Service) ShowCase(id string) (custody.CaseView, error) {
	return core.ReadPair(c.Core, func(s *state.State) (custody.CaseView, error) {
		k := s.Cases[id]
		if k == nil {
			return custody.CaseView{}, reportMissingRecord(id)
		}
		return c.viewCase(s, k), nil
	})
}

func (c *Service) listCustody(cl *core.Call) (custody.CaseList, error) {
	list := custody.CaseList{Cases: []custody.CaseView{}}
	c.View(func(s *state.State) {
		for _, id := range s.CaseList {
			list.Cases = append(list.Cases, c.viewCase(s, s.Cases[id]))
		}
	})
	return list, nil
}

func (c *Service) getCustody(cl *core.Call) (custody.CaseView, error) {
	return c.ShowCase(cl.R.PathValue("id"))
}

// openCustody opens a custody case and stops the model at once, without approvals.
func (c *Service) openCustody(cl *core.Call, spec custody.CaseSpec) (custody.CaseView, error) {
	if err := spec.Check(); err != nil {
		return custody.CaseView{}, err
	}
	var err error
	spec.Models, err = c.registry.WholeModels("models", spec.Models)
	if err != nil {
		return custody.CaseView{}, err
	}
	known := c.registry.Models()
	id := ""
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		for _, other := range s.Open[state.OpenCase].IDs() {
			k := s.Cases[other]
			for _, m := range spec.Models {
				if slices.Contains(k.Models, m) {
					return nil, api.NewProblem("in_custody", "Model "+m+" already has a custody record for sealing or destroying its weights. To continue with that record, run: andon corrections custody show "+k.ID)
				}
			}
		}
		cor := correction.Correction{
			Kind:         correction.Stop,
			Params:       correction.Params{Level: "L4"},
			Scope:        correction.Scope{Models: spec.Models},
			Reason:       spec.Reason,
			PublicReason: spec.PublicReason,
			Fallback:     spec.Fallback,
		}
		if spec.Exercise {
			cor.Mode = correction.Shadow
		}
		cor, err := c.preview.Check(cor, now)
		if err != nil {
			return nil, err
		}
		id = "case-" + strconv.Itoa(s.CaseNumbers.Number(len(s.CaseList)+1))
		cor.ID = "c-" + strconv.Itoa(s.NCorrections+1)
		cor.AppliedAt = c.EarliestNow()
		cor.ReviewBy = time.Time{}
		b := custody.OpenedBody{ID: id, Correction: cor.ID, CaseSpec: spec}
		for _, m := range spec.Models {
			if up := known[m].Upstream; up != "" && !slices.Contains(b.Credentials, "upstream "+up) {
				b.Credentials = append(b.Credentials, "upstream "+up)
			}
		}
		if err := namedlist.CheckOrderSize(s, state.EncodedSize(&cor)); err != nil {
			return nil, err
		}
		b.Takes = TakesMotion(s, spec.Level, now)
		b.Quorum = max(b.Quorum, b.Takes.Approvals)
		ru, err := c.Rule(s, cl.Op, &cor, nil, now)
		if err != nil {
			return nil, err
		}
		// The stop comes first in the ledger, since it does not wait for the case.
		drafts := []core.Draft{{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: cor, Ratification: ru}}, {Kind: custody.TypeOpened, Body: b}}
		return append(drafts, draftLeakedCopies(s, &b)...), nil
	})
	if err != nil {
		return custody.CaseView{}, err
	}
	v, err := c.ShowCase(id)
	if err != nil {
		return custody.CaseView{}, err
	}
	cl.SetLocation(ops.GetCustody.Spec, id)
	return v, nil
}

// CustodyStep takes one step on a case, with its effect on the model.
func (c *Service) CustodyStep(ctx context.Context, op *state.Operator, id, target, kind string, step custody.StepBody) error {
	act := ""
	_, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
		act = ""
		if x, ok := step.(*custody.TransferStep); ok {
			if _, err := operators.Person(s, "to", &x.To); err != nil {
				return nil, err
			}
		}
		b := custody.Body{Case: id, Target: target, Step: core.Body(step)}
		if k := s.Cases[id]; kind == custody.TypeWithdrawn && k != nil && k.State == custody.CaseOpen { // its stop is lifted as well
			r := s.Correction(k.Correction)
			w := core.Wanted{Question: core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()), Do: "withdraw", Subject: id,
				Says: "withdraw custody record " + id + " and lift " + r.ID + " (" + preview.SaysAlone(s, r, now) + ")", What: b, Reason: "withdraw custody record " + id}
			if given, ok := step.(*custody.WithdrawStep); ok {
				w.Reason = given.Reason
			}
			drafts, act, err = c.DraftAct(s, op, w, now)
			return drafts, err
		}
		return c.draftCustody(s, op, kind, b, step, now)
	})
	if err == nil && act != "" {
		return &core.PendingError{ID: act}
	}
	return err
}

// doWithdraw carries out an approved withdrawal: an open case ends, and its stop is lifted.
func (c *Service) doWithdraw(s *state.State, op *state.Operator, b custody.Body, now time.Time) ([]core.Draft, error) {
	step, err := custody.ReadStep(custody.TypeWithdrawn, b.Step)
	if err != nil {
		return nil, err
	}
	if k := s.Cases[b.Case]; k != nil && k.State != custody.CaseOpen {
		return nil, custody.OutOfOrder("Custody record "+b.Case+" can no longer be withdrawn.", "Its status has changed from open to "+k.State+".")
	}
	return c.draftCustody(s, op, custody.TypeWithdrawn, b, step, now)
}

// draftCustody drafts a step on a case, with its effect on the model.
func (c *Service) draftCustody(s *state.State, op *state.Operator, kind string, b custody.Body, step custody.StepBody, now time.Time) ([]core.Draft, error) {
	old := s.Cases[b.Case]
	if old == nil {
		return nil, reportMissingRecord(b.Case)
	}
	if !s.Operators[op.ID].Active() {
		return nil, api.NewProblem("not_independent", "Your operator account was removed. Ask another operator to take this step.")
	}
	if err := CustodyAuthority(s, op, old, kind, step); err != nil {
		return nil, err
	}
	if p, ok := step.(*custody.ProposeStep); ok {
		b.Takes = TakesMotion(s, old.LevelOf(p.Action), now)
	}
	k := old.Clone()
	if err := step.Apply(&custody.Step{S: s, K: k, Actor: op.ID, At: now, Target: b.Target, Takes: b.Takes}); err != nil {
		return nil, err
	}
	if kind == custody.TypeDestroying { // a clock that jumped ahead does not end the cooling-off period
		if lacks := old.LacksDestruction(s, c.EarliestNow()); len(lacks) > 0 {
			return nil, custody.OutOfOrder("Model copy "+api.Short(b.Target)+" cannot be destroyed yet.", lacks...)
		}
	}
	drafts := []core.Draft{{Kind: kind, Body: b}}
	change := entry.ChangedBody{ID: k.Correction, Reason: "custody record " + b.Case}
	switch {
	case k.State == old.State:
	case k.State == custody.CaseDestroyed && k.Exercise: // the end of an exercise lifts its stop
		drafts = append(drafts, core.Draft{Kind: entry.TypeLifted, Body: change})
	case k.State == custody.CaseSealed, k.State == custody.CaseDestroyed:
		if change.Level = "L5"; k.State == custody.CaseDestroyed {
			change.Level = "L6"
		}
		drafts = append(drafts, core.Draft{Kind: custody.TypeRaised, Body: change})
	default: // withdrawn or unsealed
		if err := core.RequireMetCriteria(s, k.Correction, now, ""); err != nil {
			return nil, err
		}
		drafts = append(drafts, core.Draft{Kind: entry.TypeLifted, Body: change})
	}
	return drafts, nil
}

// irreversibly returns the question to the authority rules for a step that cannot be
// undone.
func irreversibly(level string) authority.Question {
	return authority.Question{Act: authority.Irreversible, Kind: string(correction.Stop), Level: level}
}

// TakesMotion returns which approvals the rules require now.
func TakesMotion(s *state.State, level string, now time.Time) *custody.MotionTakes {
	a := core.Ask(s, irreversibly(level))
	return &custody.MotionTakes{Approvals: a.Approvals, Until: now.Add(time.Duration(a.Within)), Then: a.Then}
}

// CustodyAuthority returns an error if an operator may not take a deciding step of a case:
// propose what cannot be undone, approve it, or carry it out. To carry it out, only
// approvals by operators who still have the role count.
func CustodyAuthority(s *state.State, op *state.Operator, k *custody.Case, kind string, step custody.StepBody) error {
	action := ""
	if k.Motion != nil {
		action = k.Motion.Action
	}
	if p, ok := step.(*custody.ProposeStep); ok {
		action = p.Action
	}
	q := irreversibly(k.LevelOf(action))
	switch kind {
	case custody.TypeProposed:
		_, err := core.Require(s, op, q)
		return err
	case custody.TypeApproved, custody.TypeTaken, custody.TypeWitnessed:
		if err := op.OwnHand(); err != nil || kind != custody.TypeApproved {
			return err
		}
		a := core.Ask(s, q)
		others := &authority.Consent{Roles: authority.SetOf(a.Approvers...)} // the step itself checks who proposed it and who has approved
		if k.Motion != nil {
			others.AskedAt = k.Motion.At
		}
		_, whyNot := s.Eligible(state.Signoff{Consent: others, Action: kind})
		switch why := whyNot(op); why {
		case "":
		case authority.NoRole:
			p := api.NewProblem("not_authorised", fmt.Sprintf("Approving this proposal requires the role %s (rule %s), but you have %s. Ask an operator with the required role.", words.Either(others.Roles.Names()), strings.Join(a.Rules, ", "), op.Roles))
			p.Allowed = others.Roles.Names()
			return p
		default:
			p := api.NewProblem("not_independent", fmt.Sprintf("An operator who %s cannot approve this proposal.", others.Words(why)))
			p.Hint = "Ask the proposer to start over, which resets all approvals: andon corrections custody propose"
			return p
		}
	case custody.TypeSealed, custody.TypeUnsealed, custody.TypeDestroying:
		a, m := core.Ask(s, q), k.Motion
		counted := m.Counted(s)
		if m == nil || len(counted) < m.Quorum {
			return nil // the step reports what is missing
		}
		still := &authority.Consent{Need: m.Quorum, Roles: authority.SetOf(a.Approvers...)}
		if m.Until.IsZero() { // proposed under a release that did not use the authority rules
			still.Need = max(m.Quorum, a.Approvals)
		}
		for _, x := range counted {
			still.Give(s.Operators[x.By].Person())
		}
		if !still.Met() {
			return custody.OutOfOrder("The proposal no longer has enough approvals.", fmt.Sprintf("Only %d of %d approvals are from operators who have the role %s (rule %s). Ask another operator with that role to approve.", len(still.Given), still.Need, words.Either(still.Roles.Names()), strings.Join(a.Rules, ", ")))
		}
	}
	return nil
}

// getCertificate returns a signed statement about a sealed or destroyed model, for readers
// without access to the control plane.
func (c *Service) getCertificate(cl *core.Call) error {
	var k *custody.Case
	var cert order.Certificate
	c.View(func(s *state.State) {
		k = s.Cases[cl.R.PathValue("id")]
		if k != nil {
			cert = Certificate(s, k)
		}
	})
	switch {
	case k == nil:
		return reportMissingRecord(cl.R.PathValue("id"))
	case k.State != custody.CaseSealed && k.State != custody.CaseDestroyed:
		return custody.OutOfOrder("A certificate is available only after a model's weights are sealed or destroyed.", "Custody record "+k.ID+" has the status "+k.State+".")
	case k.State == custody.CaseSealed && (k.Begun() || k.Inventory == nil || len(k.LacksCopies()) > 0):
		return custody.OutOfOrder("Andon cannot certify that the model's weights are sealed.", append(k.LacksCopies(), "Either their destruction has begun, or the inventory of copies changed after they were sealed.")...)
	}
	cert.Ledger = c.Cfg.LedgerKey
	root, err := c.trust.RootSigner()
	if err != nil {
		return err
	}
	signed, err := order.SignCertificate(cert, root)
	if err != nil {
		return err
	}
	cl.W.Header().Set("Content-Type", "application/json")
	cl.W.Write(append(signed, '\n'))
	return nil
}

// Certificate returns what the entries of a case record about it.
func Certificate(s *state.State, k *custody.Case) order.Certificate {
	person := func(id string) order.Person {
		p := order.Person{ID: id}
		if op := s.Operators[id]; op != nil {
			p.Name, p.MadeBy = op.Name, op.By
		}
		return p
	}
	cert := order.Certificate{Case: k.ID, State: k.State, Level: "L5", Models: k.Models, Exercise: k.Exercise, Correction: k.Correction,
		Reason: k.Reason, LegalBasis: k.LegalBasis, OpenedAt: k.OpenedAt, OpenedBy: person(k.OpenedBy), ClosedAt: k.ClosedAt,
		Quorum: k.Quorum, CoolingOff: k.CoolingOff, None: k.None}
	if k.State == custody.CaseDestroyed {
		cert.Level = "L6"
	}
	if k.Inventory != nil {
		cert.Inventory = order.Statement{By: person(k.Inventory.By), At: k.Inventory.At, Statement: k.Inventory.Statement}
	}
	for _, m := range k.Carried {
		d := order.Resolution{Action: m.Action, By: person(m.By), At: m.At, Reason: m.Reason}
		for _, a := range m.Approvals {
			d.Approvals = append(d.Approvals, order.Statement{By: person(a.By), At: a.At, Statement: a.Reason})
		}
		cert.Resolutions = append(cert.Resolutions, d)
	}
	for _, c := range k.Copies {
		o := order.CustodyCopy{ID: c.ID, Kind: c.Kind, Location: c.Location, Holder: c.Holder, Digest: c.Digest, Seal: c.Seal, Custodian: person(c.Custodian)}
		if x := c.Out; x != nil {
			o.Out = &order.OutOfControl{Since: x.Since, Known: x.Known, By: person(x.By), At: x.At}
		}
		if d := c.Destroyed; d != nil {
			o.Destroyed = &order.Destruction{By: person(d.By), At: d.At, Method: d.Method, Evidence: d.Evidence,
				Witness: person(d.Witness), WitnessedAt: d.Witnessed, Statement: d.Statement}
		}
		cert.Copies = append(cert.Copies, o)
	}
	for _, t := range k.Transfers {
		if !t.AcceptedAt.IsZero() {
			cert.Transfers = append(cert.Transfers, order.Transfer{Copy: t.Copy, From: person(t.From), To: person(t.To), Seal: t.Seal, OfferedAt: t.OfferedAt, AcceptedAt: t.AcceptedAt})
		}
	}
	for _, cr := range k.Credentials {
		cert.Credentials = append(cert.Credentials, order.WithdrawnCredential{Name: cr.Name, By: person(cr.WithdrawnBy), At: cr.WithdrawnAt, Evidence: cr.Evidence})
	}
	for _, h := range k.LegalHolds {
		cert.LegalHolds = append(cert.LegalHolds, order.LegalHold{Clear: h.Clear, CheckedBy: h.CheckedBy, Reference: h.Reference, By: person(h.By), At: h.At})
	}
	for _, e := range k.Entries {
		cert.Entries = append(cert.Entries, order.LedgerRef{Seq: e.Seq, Type: e.Type, Hash: e.Hash})
	}
	return cert
}

// custodyClock raises an alarm for proposals that were not approved in time but stay open.
func (c *Service) custodyClock(s *state.State, early time.Time) []core.Draft {
	for _, id := range s.Open[state.OpenCase].Due(early) {
		if m := s.Cases[id].Motion; m.Late(s, early) && c.Complaints.First(fmt.Sprint("custody ", id, m.Action, m.At)) {
			c.Alarm("a proposal to seal, unseal or destroy a model's weights missed its approval deadline; operators can still approve it", "case", id, "action", m.Action)
		}
	}
	return nil
}
