package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

const (
	credentialSoon  = 7 * 24 * time.Hour // how long before its expiry a gateway's credential is listed
	certificateSoon = 30 * 24 * time.Hour
	authoritySoon   = 180 * 24 * time.Hour
)

// forks come first: while the ledger has two histories, its content is uncertain.
func (m *maker) forks() (out []api.WaitingItem, err error) {
	var got api.Witnesses
	err = m.read("/ledger/witnesses", &got)
	for _, f := range got.Forks {
		m.forked = append(m.forked, f.SaidBy...)
		says := f.Says
		if !f.RestoredAt.IsZero() {
			says += " (restoring the backup may have caused this)"
		}
		if len(f.SaidBy) > 0 && !slices.ContainsFunc(out, func(t api.WaitingItem) bool { return t.Says == says }) {
			out = append(out, api.WaitingItem{Kind: "ledger", Late: true, Says: says, Details: f.Detail, Action: words.ListWitnesses.With(), Route: "GET /api/v1/ledger/witnesses"})
		}
	}
	return out, err
}

// listedFork reports whether a gateway's error is about a fork that has an item of its own.
// A fork hides the gateway's other alarm in SplitView.
func (m *maker) listedFork(p *api.Point) bool {
	return p.Error == p.SplitView && slices.Contains(m.forked, p.Name)
}

func (m *maker) approvals() (out []api.WaitingItem, err error) {
	var got api.ApprovalList
	err = m.read("/approvals?state=open", &got)
	for _, a := range got.Approvals {
		t := api.WaitingItem{Kind: "approval", ID: a.ID, Summary: a.Says, Due: a.Until, Late: a.Overdue || m.now.After(a.Until), Yours: a.YourWord == "" && m.me.ID != ""}
		m.describe(&t, a.Says, a.Subject)
		t.Says, t.Action, t.Route = fmt.Sprintf("Approval request %s has %d of %d approvals: %s", a.ID, a.Counted, a.Takes.Approvals, a.Says), words.ShowApproval.On(a.ID), "GET /api/v1/approvals/"+a.ID
		if t.Yours {
			if !a.Final() { // that one needs a reason
				t.Action = words.Approve.On(a.ID)
			}
			t.Says, t.Route = "Request "+a.ID+" needs your approval: "+a.Says, "POST /api/v1/approvals/"+a.ID+"/approve"
			t.OrRoute = "POST /api/v1/approvals/" + a.ID + "/decline"
		}
		if m.waitsFor(&t, a.CanAnswer, 0); len(a.CanAnswer) == 0 && !t.Yours {
			t.For = words.NoApprover
			if len(a.ToEnrol) > 0 {
				t.For = words.Either(a.ToEnrol[:min(len(a.ToEnrol), mostNamed)]) + ", who must enroll first"
			}
		}
		out = append(out, inExercise(t, a.Exercise))
	}
	return out, err
}

// inExercise marks an item that belongs to an exercise.
func inExercise(t api.WaitingItem, is bool) api.WaitingItem {
	if is {
		t.Says, t.Exercise = "EXERCISE: "+t.Says, true
		if t.Summary != "" {
			t.Summary = "EXERCISE: " + t.Summary
		}
	}
	return t
}

// ratifications are corrections that need ratification, or whose review is overdue.
func (m *maker) ratifications() (out []api.WaitingItem, _ error) {
	for i := range m.out.Corrections {
		v := &m.out.Corrections[i]
		if v.With != "" { // it is ratified together with the other one
			continue
		}
		t := api.WaitingItem{Kind: "ratification", ID: v.ID, Action: words.Ratify.On(v.ID), Route: "POST /api/v1/corrections/" + v.ID + "/ratify"}
		stays := "stays active until it is lifted"
		if !v.ExpiresAt.IsZero() {
			stays = "ends " + v.ExpiresAt.UTC().Format("2006-01-02 15:04 UTC")
		}
		switch r := v.Ratification; {
		case r != nil && r.State != "ratified":
			t.Due, t.Late = r.Until, r.State == "overdue" || m.now.After(r.Until)
			t.Says = fmt.Sprintf("Correction %s needs %s (%s)", v.ID, words.Plural(int64(r.Approvals-len(r.By)), "more confirmation"), words.Either(authority.SetOf(r.Approvers...).Names()))
			t.Yours = m.me.ID != "" && r.YourWord == ""
			if len(r.CanAnswer) > 0 {
				m.waitsFor(&t, r.CanAnswer, 0)
			} else if !t.Yours {
				t.For = words.Any(authority.SetOf(r.Approvers...).Names())
			}
			t.SaysWho = t.For == words.Any(authority.SetOf(r.Approvers...).Names())
			if r.Then == authority.Lapse {
				stays = "ends unless it is confirmed"
			}
			if !v.ReviewBy.IsZero() && m.now.After(v.ReviewBy) { // ratifying counts as a review
				t.Due, t.Late = v.ReviewBy, true
				t.Says += ", and is overdue for a check of whether it is still needed"
				if !t.Yours && v.CreatedBy == m.me.ID { // its author cannot ratify it, but can decide that it is still needed
					t.Yours, t.For, t.SaysWho, t.Call = true, "", false, nil
					t.Action, t.Route = words.Extend.On(v.ID, "--remind-in", "24h", "--reason", "still needed"), "POST /api/v1/corrections/"+v.ID+"/extend"
				}
			}
		case !v.ReviewBy.IsZero() && m.now.After(v.ReviewBy):
			t.Due, t.Late, t.Yours = v.ReviewBy, true, m.may("correction.ratify")
			m.waitsFor(&t, nil, ops.FindPermission("correction.ratify").Roles)
			t.Says = "Reminder: check whether correction " + v.ID + " is still needed"
			t.OrRoute = "POST /api/v1/corrections/" + v.ID + "/lift"
		default:
			continue
		}
		t.Details = whole(m, v).Title() + "; " + stays
		if !t.Late {
			t.Summary = whole(m, v).Title()
			if v.Ratification.Then == authority.Lapse {
				t.Summary = t.Details
			}
		}
		out = append(out, inExercise(t, v.Exercise))
	}
	return out, nil
}

func (m *maker) reviews() (out []api.WaitingItem, err error) {
	var got api.ReviewList
	err = m.read("/reviews?state=open", &got)
	out = slices.Grow(out, len(got.Reviews))
	for _, v := range got.Reviews {
		if v.Finding != "" || v.NoReviewer { // what nobody can do does not wait
			continue
		}
		t := api.WaitingItem{Kind: "review", ID: v.ID, Due: v.Due, Late: m.now.After(v.Due), Yours: m.me.ID != "" && v.YourWord == "",
			Says: "Review " + v.ID + " needs a second operator to judge whether this was justified: " + v.Says, Summary: v.Says, Action: words.ListReviews.With(), Route: "GET /api/v1/reviews"}
		m.describe(&t, v.Says, v.Subject)
		if !t.Yours {
			t.For, t.SaysWho = "another operator", true
		} else {
			t.Action, t.OrAction, t.Route = words.CompleteReview.On(v.ID, "justified"), words.CompleteReview.On(v.ID, "not-justified"), "POST /api/v1/reviews/"+v.ID
		}
		out = append(out, t)
	}
	return out, err
}

func (m *maker) runs() (out []api.WaitingItem, err error) {
	var got api.RunList
	err = m.read("/runs?state=live&limit=1", &got)
	for _, p := range got.Pending {
		says := "Playbook run " + p.Run + ", step " + p.Step + ": " + p.What
		if p.Step == "" {
			says = "Playbook run " + p.Run + ": " + p.What
		}
		t := api.WaitingItem{Kind: "run", ID: p.Run, Due: p.Due, Late: p.Late || !p.Due.IsZero() && m.now.After(p.Due), Says: says + " (" + p.Who + ")",
			Action: words.RunAction(p.Do, p.Run, p.Step), Route: "POST /api/v1/runs/" + p.Run + "/" + p.Do}
		if p.Assignee != "" {
			m.waitsFor(&t, []string{p.Assignee}, 0)
			t.SaysWho = true
		}
		out = append(out, inExercise(t, p.Exercise))
	}
	return out, err
}

func (m *maker) decisions() (out []api.WaitingItem, err error) {
	var got api.DecisionList
	err = m.read("/decisions?state=open", &got)
	var rules api.Authority
	_ = m.read("/authority", &rules) // without them, the built-in rules say who decides
	takes := authority.Ask(rules.Rules, rules.Planned, authority.Question{Act: authority.Decide})
	for _, d := range got.Decisions {
		if d.State != "open" {
			continue
		}
		t := api.WaitingItem{Kind: "decision", ID: d.ID, Due: d.Deadline, Late: d.Overdue || !d.Deadline.IsZero() && m.now.After(d.Deadline), Says: "Decision " + d.ID + " is open: " + d.Question, Yours: takes.May(m.roles()),
			Action: words.ShowDecision.On(d.ID), Route: "POST /api/v1/decisions/" + d.ID + "/decide"}
		m.waitsFor(&t, nil, authority.SetOf(takes.Roles...))
		if d.Default != "" {
			setEffect(&t, d.Question, "; ", "default if nobody decides in time: "+d.Default)
		}
		out = append(out, inExercise(t, d.Exercise))
	}
	return out, err
}

func (m *maker) onCall() (out []api.WaitingItem, err error) {
	got := &m.duty
	for _, r := range got.Rosters {
		if len(r.OnCall) > 0 {
			m.out.OnCall = append(m.out.OnCall, r.Name+" "+strings.Join(r.OnCall, ", "))
		}
		m.out.Rosters = append(m.out.Rosters, r)
	}
	for _, g := range got.Gaps {
		if g.Now || g.From.Sub(m.now) < 24*time.Hour {
			out = append(out, api.WaitingItem{Kind: "on-call", ID: g.Duty, Late: g.Now, Says: words.Gap(g.Whom, g.From, g.To, g.Now, m.now), Action: words.ShowOnCall.With(), Route: "GET /api/v1/on-call"})
		}
	}
	for _, p := range got.People {
		if p.Now {
			out = append(out, m.forAdministrators(api.WaitingItem{Kind: "on-call", ID: p.Name, Action: words.ListOperators.With(), Route: "GET /api/v1/operators",
				Says: p.Name + " is on call for " + p.Roster + ", but " + p.Trouble}))
		}
	}
	return out, err
}

func (m *maker) plan() (out []api.WaitingItem, err error) {
	got := &m.current
	if got.Plan == nil {
		return nil, nil
	}
	if day := got.Plan.ReviewBy; !day.IsZero() && m.now.After(day.AddDate(0, 0, 1)) {
		out = append(out, api.WaitingItem{Kind: "plan", Late: true, Says: fmt.Sprintf("Version %d of the incident response plan was due for review on %s", got.Version, day.Format(time.DateOnly)), Action: words.CheckPlan.With(), Route: "POST /api/v1/plan"})
	}
	if changes := got.ReviewDue; len(changes) > 0 {
		says := "The incident response plan needs a review, because " + changes[0].Text
		if len(changes) > 1 {
			says += ", and " + words.Plural(int64(len(changes)-1), "other model") + " changed"
		}
		out = append(out, api.WaitingItem{Kind: "plan", Says: says, Action: words.CheckPlan.With(), Route: "POST /api/v1/plan"})
	}
	return out, nil
}

func (m *maker) alerts() (out []api.WaitingItem, err error) {
	var got api.AlertList
	err = m.read("/alerts", &got)
	for _, e := range got.Alerts {
		t := api.WaitingItem{Kind: "alerts", ID: e.Name, Late: true, Action: words.TestAlert.On(e.Name), Route: "POST /api/v1/alerts/" + e.Name + "/test"}
		switch e.State {
		case "failing":
			t.Says = fmt.Sprintf("Alerts to endpoint %s started failing %s: %s", e.Name, words.Until(e.Failing, m.now), e.Error)
		case "disabled":
			t.Says = "Alerts to endpoint " + e.Name + " are disabled, because it responded with status 410 (Gone)"
		default:
			continue
		}
		out = append(out, t)
	}
	if err == nil && !slices.ContainsFunc(got.Alerts, func(e api.AlertEndpoint) bool { return slices.Contains(e.Events, alertevent.Page) }) {
		if people := m.withoutContact(); len(people) > 0 {
			summary := "Andon may be unable to page " + strings.Join(people, ", ") + " (on call)"
			out = append(out, m.forAdministrators(api.WaitingItem{Kind: "alerts", Action: words.ListAlerts.With("--help"), Route: "GET /api/v1/alerts",
				Summary: summary, Says: summary + ". Add a contact with that name to the plan, or add an endpoint for \"page\" events to control.alerts"}))
		}
	}
	return out, err
}

// withoutContact returns the first person on call of each roster, unless a channel of their contact works as far as is known.
func (m *maker) withoutContact() (people []string) {
	if m.current.Plan == nil {
		return nil
	}
	for _, r := range m.duty.Rosters {
		if len(r.OnCall) > 0 && !slices.Contains(people, r.OnCall[0]) {
			people = append(people, r.OnCall[0])
		}
	}
	named := false
	for i := range m.current.Plan.Contacts {
		named = named || slices.Contains(people, m.current.Plan.Contacts[i].Name)
	}
	var got api.ContactList
	if named && m.read("/contacts", &got) != nil {
		return nil
	}
	for _, c := range got.Contacts {
		if slices.ContainsFunc(c.Channels, func(x api.ContactChannel) bool { return x.Kind != "phone" && x.Trouble == "" }) {
			people = slices.DeleteFunc(people, func(name string) bool { return name == c.Name })
		}
	}
	return people
}

// gateways are gateways in trouble.
func (m *maker) gateways() (out []api.WaitingItem) {
	restored := slices.ContainsFunc(m.out.Waiting, func(t api.WaitingItem) bool { return t.Kind == "backup" })
	for _, p := range m.out.Points {
		t := api.WaitingItem{Kind: "gateway", ID: p.Name, Action: words.ListGateways.With(), Route: "GET /api/v1/points"}
		switch {
		case p.RefusesKey:
			t.Says, t.Late = "Gateway "+p.Name+" reports an error: "+p.Error, true
			t.Action, t.Route = words.ListSigningKeys.With(), "GET /api/v1/signing-keys"
		case p.Foreign && restored:
			t.Says, t.Late = "Gateway "+p.Name+" enforces corrections that the restored backup lacks, and may miss new ones. If the gateway runs an older release, upgrade it now so that those corrections are not lost", true
			setEffect(&t, t.Says, ". ", "The gateway reports: "+p.Error)
		case p.Foreign:
			t.Says, t.Late = "Gateway "+p.Name+" enforces corrections that this control plane has no record of. If this persists, the control plane's data folder is new or outdated, so restore a backup", true
			t.Action = words.RestoreBackup.With("--help")
			setEffect(&t, t.Says, ". ", "The gateway reports: "+p.Error)
		case p.Error != "" && m.listedFork(&p):
			continue
		case p.Error != "":
			t.Says, t.Late = "Gateway "+p.Name+" reports an error: "+p.Error, true
			if p.Error == p.SplitView {
				t.Action, t.Route = words.ListWitnesses.With(), "GET /api/v1/ledger/witnesses"
				if restored {
					t.Says = "Gateway " + p.Name + " reports an audit log mismatch, which is expected if it cosigned entries newer than the restored backup: " + p.Error
				}
			}
		case p.State == "refused":
			t.Says, t.Late = "Gateway "+p.Name+" rejects the control plane's policy, so it does not enforce new corrections", true
		case p.Credential == "revoked":
			t.Says = "The credential of gateway " + p.Name + " was revoked"
		case !p.CredentialExpires.IsZero() && p.CredentialExpires.Sub(m.now) < credentialSoon:
			t.Says, t.Due = "The credential of gateway "+p.Name+" expires soon. Check that the gateway is running, so that it can renew the credential", p.CredentialExpires
		default:
			continue
		}
		out = append(out, t)
	}
	return out
}

// authorities are a CA that expires soon or is being replaced, and certificates that expire
// soon.
func (m *maker) authorities() (out []api.WaitingItem, err error) {
	var got api.CAList
	if err := m.read("/ca", &got); err != nil {
		return nil, err
	}
	var current, next *api.CA
	for i := range got.Authorities {
		switch a := &got.Authorities[i]; a.State {
		case "current":
			current = a
		case "announced", "issuing":
			next = a
		}
	}
	switch {
	case current == nil:
	case next != nil:
		t := api.WaitingItem{Kind: "authority", ID: current.Fingerprint, Due: current.WithdrawAfter, Late: !current.WithdrawAfter.IsZero() && m.now.After(current.WithdrawAfter),
			Says: "Certificate authority (CA) " + current.Fingerprint[:min(16, len(current.Fingerprint))] + " is being replaced, so files passed to --ca must contain both the old and the new certificate", Action: words.ShowCA.With("-f", "ca.crt"), Route: "GET /api/v1/ca"}
		if n := len(current.Gateways) + len(current.Tokens); n > 0 {
			t.Says += fmt.Sprintf(". Gateways and tokens that still depend on the old CA: %d", n)
		}
		out = append(out, t)
	case !current.EndsAt.IsZero() && current.EndsAt.Sub(m.now) < authoritySoon:
		out = append(out, api.WaitingItem{Kind: "authority", ID: current.Fingerprint, Due: current.EndsAt, Late: current.EndsAt.Sub(m.now) < certificateSoon,
			Says: "Andon's certificate authority expires soon and needs to be rotated", Action: words.RotateCA.With(), Route: "POST /api/v1/ca/rotate"})
	}
	for _, l := range got.Listeners {
		if left := l.EndsAt.Sub(m.now); left < certificateSoon {
			out = append(out, api.WaitingItem{Kind: "authority", ID: l.Listener, Due: l.EndsAt, Late: left < 7*24*time.Hour, Says: "The TLS certificate of " + l.Listener + " expires soon, so replace its certificate and key files", Action: words.ShowCA.With(), Route: "GET /api/v1/ca"})
		}
	}
	return out, nil
}

// whole returns a correction as it acts with the stops of its dependent systems, if that is known.
func whole(m *maker, v *api.Correction) *correction.Correction {
	if m.standing == nil || len(v.Held) == 0 {
		return &v.Correction
	}
	return cmp.Or(m.standing(v.ID), &v.Correction)
}
