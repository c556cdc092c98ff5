package overview

import (
	"cmp"
	"fmt"
	"slices"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// notices are notices that wait for their release, contacts that have to be called, promised updates
// that are overdue, and a pause after a restore.
func (m *maker) notices() (out []api.WaitingItem, err error) {
	held, heldErr := read(m, ops.Call(ops.ListNotices).WithFlag("waiting", true))
	open, openErr := read(m, ops.Call(ops.ListUnanswered).WithFlag("call", true))
	err = cmp.Or(heldErr, openErr)
	if held.Paused != "" && m.hasContacts() {
		out = append(out, api.WaitingItem{
			Kind:   problem.Notice.Name,
			Late:   true,
			Yours:  m.acts(),
			Says:   "Sending notices is paused: " + held.Paused,
			Action: words.ResumeNotices.New().Flag("reason", "this is the only installation"),
			Route:  ops.ResumeNotices.Spec.RequestLine(),
		})
	}
	for _, row := range open.Urgent {
		out = append(out, m.newUntoldItem(row, held.Notices))
	}
	for _, n := range held.Notices {
		if slices.ContainsFunc(open.Urgent, func(row api.ToldRow) bool { return row.Draft == n.ID }) {
			continue
		}
		whom := words.Plural(int64(n.Recipients), "contact") + " (" + notice.DescribeAudience(n.Audience) + ")"
		if n.Public && n.Recipients == 0 {
			whom = "the status page"
		}
		out = append(out, api.WaitingItem{
			Kind:    problem.Notice.Name,
			ID:      n.ID,
			Due:     n.ReleaseAt,
			Yours:   m.me.ID != "" && n.YourWord == "",
			Summary: "Draft " + n.ID + " to " + whom,
			Says:    "Draft notice " + n.ID + " to " + whom + " needs approval: " + n.Subject,
			Action:  words.ApproveNotice.On(n.ID),
			Route:   ops.ReleaseNotice.Spec.RequestLine(n.ID),
		})
	}
	const apart = 5
	for _, x := range open.Contacts[:min(len(open.Contacts), apart)] {
		t := api.WaitingItem{
			Kind:   problem.Notice.Name,
			ID:     x.Notice,
			Chore:  true, // A safety-critical customer has an urgent item too.
			Late:   true,
			Yours:  m.acts(),
			Says:   "Notice " + x.Notice + " has not reached " + x.Recipient() + ", and Andon has no phone number for them",
			Action: words.AcknowledgeNotice.On(x.Notice).Operand("contact", x.Contact),
			Route:  ops.AnswerNotice.Spec.RequestLine(x.Notice),
		}
		if x.Phone != "" {
			t.Says = "Notice " + x.Notice + " has not reached " + x.Contact + ", so call " + x.Phone
		}
		setEffect(&t, t.Says, ". ", x.Channel+": "+cmp.Or(x.Cause, "the notice is still queued"))
		out = append(out, t)
	}
	if more := len(open.Contacts) + open.More - apart; more > 0 {
		out = append(out, api.WaitingItem{
			Kind:   problem.Notice.Name,
			Late:   true,
			Yours:  m.acts(),
			Chore:  true,
			Says:   fmt.Sprintf("Notices have not reached %d more contacts", more),
			Action: words.ListUnanswered.With(),
			Route:  ops.ListUnanswered.Spec.RequestLine(),
		})
	}
	for _, n := range open.Overdue {
		out = append(out, api.WaitingItem{
			Kind:   problem.Notice.Name,
			ID:     n.ID,
			Due:    n.NextUpdate,
			Late:   true,
			Yours:  m.acts(),
			Says:   "Notice " + n.ID + " promised an update that is now overdue: " + n.Subject,
			Action: words.ShowNotice.On(n.ID),
			Route:  ops.SendNotice.Spec.RequestLine(),
		})
	}
	return out, err
}

// newUntoldItem returns the item for a safety-critical customer that no notice has reached.
func (m *maker) newUntoldItem(row api.ToldRow, drafts []api.Notice) api.WaitingItem {
	item := api.WaitingItem{
		Kind:   problem.Notice.Name,
		ID:     cmp.Or(row.Draft, row.Message),
		Late:   true,
		Yours:  m.acts(),
		Says:   "Urgent: the safety-critical customer " + row.Name + " has not been told about " + row.Incident,
		Action: row.Action,
		Route:  ops.SendNotice.Spec.RequestLine(),
	}
	switch {
	case row.Draft != "":
		draft := slicesx.Find(drafts, func(n api.Notice) bool { return n.ID == row.Draft })
		item.Yours = m.me.ID != "" && draft.YourWord == ""
		item.Route = ops.ReleaseNotice.Spec.RequestLine(row.Draft)
		setEffect(&item, item.Says, ". ", "Draft notice "+row.Draft+" needs approval")
	case row.State != api.ToldNothing:
		item.Action = words.ShowNotice.On(row.Message)
		item.Route = ops.GetNotice.Spec.RequestLine(row.Message)
		setEffect(&item, item.Says, ". ", "Notice "+row.Message+" has not arrived, so call the customer")
	}
	return item
}

// hasContacts reports whether Andon has anyone to send notices to.
func (m *maker) hasContacts() bool {
	if m.current.Plan != nil && len(m.current.Plan.Contacts) > 0 {
		return true
	}
	customers, _ := read(m, ops.Call(ops.ListCustomerContacts)) // A reader who may not list them cannot resume notices either.
	return len(customers.Contacts) > 0
}
