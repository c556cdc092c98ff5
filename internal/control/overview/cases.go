package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// describeHeld names what is held, without its content. The names of tools and sessions come from outside, so they are
// quoted and cut.
func describeHeld(h *order.Hold) string {
	quote := func(name string) string { return words.QuoteInput(words.Shorten(name, 40)) }
	what := "A request to "
	switch {
	case h.Tool != "" && !h.Hidden:
		what = "A call to tool " + quote(h.Tool) + " from "
	case h.Tool != "":
		what = "A tool call from "
	case h.Direction == "output":
		what = "A response from "
	}
	what += h.DescribeModel()
	if h.Session != "" && !h.Hidden {
		what += " in agent session " + quote(h.Session)
	}
	if h.Org != "" {
		what += " for organization " + h.Org
	}
	return what
}

// holds are requests that a filter holds. A caller is waiting, and is refused within minutes if no operator decides.
func (m *maker) holds() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListHolds).With("steps", ops.NoSteps))
	for _, h := range got.Holds {
		what := describeHeld(&h)
		t := api.WaitingItem{
			Kind:     problem.Hold.Name,
			ID:       h.ID,
			Due:      h.Until,
			Yours:    m.acts(),
			Summary:  what + " is held for review by correction " + h.Correction,
			Action:   words.AllowHeld.On(h.ID),
			OrAction: words.RejectHeld.On(h.ID),
			Route:    ops.ReleaseHold.Spec.RequestLine(h.ID),
			OrRoute:  ops.RejectHold.Spec.RequestLine(h.ID),
		}
		if h.Paused {
			out = append(out, m.describePause(t, &h))
			continue
		}
		t.Says = t.Summary + " (to read it: andon approvals held)"
		if h.Hidden { // Nobody can allow what they cannot read.
			t.Action, t.Route = t.OrAction, t.OrRoute
			t.OrAction, t.OrRoute = nil, ""
			t.Says = t.Summary
		}
		if h.Hidden && t.Yours && !h.Erased {
			t.Says += " (only an operator who can see its incident can allow it)"
		}
		then := "If you allow the held request, it continues. If you reject it or nobody decides in time, it is refused"
		setEffect(&t, what+" is held", ". ", words.Join(" ", then, m.inFull("", h.Correction)))
		out = append(out, t)
	}
	return out, err
}

// describePause completes the item of a paused agent session.
func (m *maker) describePause(t api.WaitingItem, h *order.Hold) api.WaitingItem {
	what := "Agent session " + words.QuoteInput(words.Shorten(h.Session, 40))
	if h.Org != "" {
		what += " of organization " + h.Org
	}
	if !m.now.Before(h.Until) { // It can still be allowed.
		t.Due = h.Until.Add(order.PauseGrace)
	}
	t.Summary = what + " is paused by correction " + h.Correction
	t.Says = t.Summary + " (to read its steps: andon approvals held)"
	if h.Hidden && t.Yours {
		t.Action, t.Route = t.OrAction, t.OrRoute
		t.OrAction, t.OrRoute = nil, ""
		t.Says = t.Summary + " (only an operator who can see its incident can allow it)"
	}
	then := "If you allow the session, it continues. If you reject it or nobody decides in time, its requests are refused"
	setEffect(&t, what+" is paused", ". ", words.Join(" ", then, m.inFull("", h.Correction)))
	return t
}

// custody are custody cases that wait for a hand-over, approvals or their next step.
func (m *maker) custody() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListCustody))
	for i := range got.Cases {
		k := &got.Cases[i]
		for j, t := range k.Transfers {
			later := slices.ContainsFunc(k.Transfers[j+1:], func(x custody.Transfer) bool { return x.Copy == t.Copy })
			if t.AcceptedAt.IsZero() && t.To == m.me.ID && !later && k.Live() {
				out = append(out, api.WaitingItem{
					Kind:   problem.Custody.Name,
					ID:     k.ID,
					Yours:  true,
					Says:   fmt.Sprintf("Custody record %s needs you to accept the handover of copy %s of the model weights", k.ID, t.Copy),
					Action: words.AcceptCopy.On(k.ID).Operand("copy", t.ID),
					Route:  ops.AcceptTransfer.Spec.RequestLine(k.ID, t.ID),
				})
			}
		}
		if !k.Live() || len(k.Missing) == 0 {
			continue
		}
		head := fmt.Sprintf("Custody record %s for the weights of %s (%s) is incomplete", k.ID, strings.Join(k.Models, " "), k.State)
		t := api.WaitingItem{
			Kind:   problem.Custody.Name,
			ID:     k.ID,
			Says:   head + ": " + k.Missing[0],
			Action: words.ShowCustody.On(k.ID),
			Route:  ops.GetCustody.Spec.RequestLine(k.ID),
		}
		if n := len(k.Missing); n > 1 {
			t.Says = fmt.Sprintf("%s, with %d requirements to meet before its next step", head, n)
			t.Details = head + ": " + strings.Join(k.Missing, "; ")
		}
		out = append(out, t)
	}
	return out, err
}

// acts reports whether the caller may restrict, and answer what nobody has taken on.
func (m *maker) acts() bool {
	return m.has(ops.CreateCorrection.Spec.Permission.Holders())
}

// triage are triage cases that wait, mutes, and sources of signals that need a review.
func (m *maker) triage() (out []api.WaitingItem, err error) {
	for _, part := range []func() ([]api.WaitingItem, error){m.cases, m.mutes, m.detectors} {
		items, failed := part()
		out = append(out, items...)
		err = cmp.Or(err, failed)
	}
	return out, err
}

// concerns are concerns without an answer.
func (m *maker) concerns() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListConcerns).With("state", "received"))
	for _, k := range got.Concerns {
		out = append(out, api.WaitingItem{
			Kind:   problem.Concern.Name,
			ID:     k.ID,
			Yours:  true,
			Says:   "Staff concern " + k.ID + " about " + strings.ReplaceAll(k.Topic, "_", " ") + " needs a reply",
			Action: words.ShowConcern.On(k.ID),
			Route:  ops.MoveConcern.Spec.RequestLine(k.ID),
		})
	}
	return out, err
}

// restoredShown is how long the overview mentions that the ledger was restored from a
// backup.
const restoredShown = 7 * 24 * time.Hour

// accessSince says what has become of the changes of access since a backup.
func accessSince(l *api.RecoveredList) string {
	says := "Operators, roles and tokens that were added after the restored backup are lost"
	if n := len(l.AccessEnded); n > 10 {
		says += fmt.Sprintf(". Andon reapplied %d revocations of access, which the audit log lists", n)
	} else if n > 0 {
		says += ". Andon revoked this access again: " + strings.Join(l.AccessEnded, ", ")
	}
	if len(l.AccessLeft) > 0 {
		says = "Restoring the backup GAVE REVOKED ACCESS BACK to " + strings.Join(l.AccessLeft, ", ") + ". Add another administrator, then revoke that access again. " + says
	}
	if !l.AccessKnown {
		says += ". The revocations file is incomplete, so repeat any revocation of an operator, API token or gateway since the backup"
	}
	return says
}

func (m *maker) recovered() (out []api.WaitingItem, err error) {
	l, err := read(m, ops.Call(ops.ListRecovered))
	if len(l.Recovered) > 0 {
		m.incompleteUntil = l.RestoredAt
	}
	if l.RevocationsError != "" {
		says := "Andon cannot write its revocations file, so restoring a backup would bring revoked access back. Repair the disk, or set control.erasures to a writable file"
		t := api.WaitingItem{Kind: problem.Control.Name, Late: true, Says: says}
		setEffect(&t, says, ". ", "Andon keeps retrying. The last error was: "+l.RevocationsError)
		out = append(out, t)
	}
	if !l.RestoredAt.IsZero() && !l.Dismissed && (m.now.Before(l.RestoredAt.Add(restoredShown)) || len(l.Recovered) > 0) {
		w := words.Restored{How: l.Restored, Heard: l.Heard, Newer: l.Newer, NothingNewer: l.NothingNewer, Open: len(l.Recovered)}
		says, late := w.Says()
		out = append(out, api.WaitingItem{Kind: problem.Backup.Name, Late: late, Says: says})
		if len(l.Awaited) > 0 {
			out = append(out, api.WaitingItem{
				Kind:   problem.Backup.Name,
				Late:   true,
				Says:   words.Awaited(l.Awaited),
				Action: words.ListGateways.With(),
				Route:  ops.ListPoints.Spec.RequestLine(),
			})
		}
		out = append(out, api.WaitingItem{
			Kind:   problem.Backup.Name,
			Late:   !l.AccessKnown || len(l.AccessLeft) > 0,
			Says:   accessSince(&l),
			Action: words.ListOperators.With(),
			Route:  ops.ListOperators.Spec.RequestLine(),
		})
		out = append(out, api.WaitingItem{
			Kind:   problem.Backup.Name,
			Says:   w.ForgottenAlerts(),
			Action: words.ListAlerts.New().Operand("command", "list"),
			Route:  ops.ListAlerts.Spec.RequestLine(),
		})
		for _, r := range l.RolesLost {
			says, do := words.RolesLost(r.Name, r.Had, r.Has)
			out = append(out, api.WaitingItem{
				Kind:   problem.Backup.Name,
				ID:     r.Name,
				Late:   len(r.Has) == 0,
				Says:   says,
				Action: do,
				Route:  ops.ChangeRoles.Spec.RequestLine(r.Name),
			})
		}
		if l.Dismissible && m.may(ops.DismissRestore.Spec) {
			// Without Yours, this comes after the warnings, and is not suggested as the next step.
			out = append(out, api.WaitingItem{
				Kind:   problem.Backup.Name,
				Says:   "When you have checked the restore, dismiss its warnings",
				Since:  l.RestoredAt,
				Action: words.DismissRestore.With(),
				Route:  ops.DismissRestore.Spec.RequestLine(),
			})
		}
	}
	for _, k := range l.Kept {
		out = append(out, api.WaitingItem{Kind: problem.Restored.Name, Late: true, Says: fmt.Sprintf("Gateway %s enforces corrections that the control plane has not recovered yet (%s). If this persists, check the control plane's log", k.Gateway, strings.Join(k.Corrections, ", "))})
	}
	for _, r := range l.Recovered {
		now := "is active"
		if !r.StartsAt.IsZero() {
			now = "starts " + words.Until(r.StartsAt, m.now)
		}
		t := api.WaitingItem{
			Kind:   problem.Restored.Name,
			ID:     r.ID,
			Yours:  m.may(ops.AdoptRecovered.Spec),
			Says:   "Change " + r.ID + " was recovered from " + api.NameRecoverySource(r.Gateway) + " after a backup was restored, and " + now + ": " + r.Says,
			Action: words.Adopt.On(r.ID),
			Route:  ops.AdoptRecovered.Spec.RequestLine(r.ID),
		}
		if !r.AdoptOnly {
			t.OrAction = words.Drop.On(r.ID)
			t.OrRoute = ops.DropRecovered.Spec.RequestLine(r.ID)
		}
		if r.Ended {
			t.Says = "Correction " + r.ID + " " + now + " again because a backup was restored, although " + api.NameRecoverySource(r.Gateway) + " reports that it had ended: " + r.Says
		}
		if r.Approval != "" {
			t.Says += ". Ending the correction is waiting for approval request " + r.Approval
			t.OrAction = words.ShowApproval.On(r.Approval)
			t.OrRoute = ops.GetApproval.Spec.RequestLine(r.Approval)
		}
		out = append(out, t)
		if r.Beside != "" {
			says, do := words.Beside(r.ID, r.Beside)
			t := api.WaitingItem{
				Kind:   problem.Restored.Name,
				ID:     r.Beside,
				Yours:  m.may(ops.LiftCorrection.Spec),
				Says:   says,
				Action: do,
				Route:  ops.LiftCorrection.Spec.RequestLine(r.Beside),
			}
			m.describe(&t, says, r.Beside)
			out = append(out, t)
		}
	}
	for _, u := range l.Undone {
		again := func(operation *ops.Spec, says string, do *api.Action) {
			t := api.WaitingItem{
				Kind:   problem.Restored.Name,
				ID:     u.ID,
				Yours:  m.may(operation),
				Says:   says,
				Action: do,
				Route:  operation.RequestLine(u.ID),
			}
			m.describe(&t, says, u.ID)
			out = append(out, t)
		}
		for _, link := range u.Links {
			says, do := words.Unlinked(u.ID, link)
			again(ops.UnlinkCorrection.Spec, says, do)
		}
		if len(u.Users) > 0 {
			says, do := words.TakenOut(u.ID, u.Users)
			again(ops.ExceptFromCorrection.Spec, says, do)
		}
		for _, who := range u.Acknowledged {
			says, do := words.Acknowledged(u.ID, who)
			again(ops.AcknowledgeCorrection.Spec, says, do)
		}
	}
	return out, err
}
