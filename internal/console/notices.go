package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func noticeRoutes() []route {
	return []route{
		{"GET /incidents/{id}/notices", (*visit).incidentNotices},
		{"GET /notices/new", (*visit).newNotice},
		{"GET /notices", noticesPage},
		{"POST /notices", postNotice},
		{"GET /notices/{id}", noticePage},
		{"POST /notices/{id}", postNoticeAct},
	}
}

// contactsShown is how many contacts or deliveries a page lists.
const contactsShown = 50

// noticeChoices provides the labels and options that the pages about notices share.
type noticeChoices struct{}

// Promises returns the times within which a notice can promise an update.
func (noticeChoices) Promises() []choice {
	return []choice{{"", "None"}, {"30m", "In 30 minutes"}, {"1h", "In 1 hour"}, {"4h", "In 4 hours"}, {"24h", "In 24 hours"}}
}

// AudienceLabel returns an audience as a sentence names it.
func (noticeChoices) AudienceLabel(audience string) string {
	return notice.DescribeAudience(audience)
}

// noticesData is the list of all notices, or the Notices tab of an incident.
type noticesData struct {
	noticeChoices
	api.NoticeList        // without drafts
	Incident       string // or a correction; "": all notices
	Unanswered     api.UnansweredList
	Drafts         api.NoticeList
	Shown          *noticeData // the draft that is open for editing
}

func (v *visit) readNotices(about string) (d *noticesData, err error) {
	d = &noticesData{Incident: about}
	d.Unanswered, err = fetch(v, ops.Call(ops.ListUnanswered).With("incident", about))
	if err != nil {
		return nil, err
	}
	if unanswered := &d.Unanswered; len(unanswered.Contacts) > contactsShown {
		unanswered.More += len(unanswered.Contacts) - contactsShown
		unanswered.Contacts = unanswered.Contacts[:contactsShown]
	}
	notices := ops.Call(ops.ListNotices).With("incident", about).With("limit", "20")
	d.Drafts, err = fetch(v, notices.With("waiting", "true"))
	if err != nil {
		return nil, err
	}
	d.NoticeList, err = fetch(v, notices.With("after", v.pageCursor()))
	d.Notices = slices.DeleteFunc(d.Notices, func(n api.Notice) bool {
		return n.Needs > 0 && slices.ContainsFunc(d.Drafts.Notices, func(draft api.Notice) bool { return draft.ID == n.ID })
	})
	return d, err
}

func noticesPage(v *visit) error {
	d, err := v.readNotices(v.r.URL.Query().Get("incident"))
	if err != nil {
		return err
	}
	return v.show("notices", "incidents", "Notices", d)
}

func (v *visit) incidentNotices() error {
	in, err := fetch(v, ops.Call(ops.GetIncident, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d, err := v.readNotices(in.ID)
	if err != nil {
		return err
	}
	if drafts := d.Drafts.Notices; len(drafts) > 0 {
		i := max(0, slices.IndexFunc(drafts, func(n api.Notice) bool { return n.Audience == notice.Customers }))
		if d.Shown, err = v.readNotice(drafts[i].ID); err != nil {
			return err
		}
		d.Drafts.Notices = slices.Delete(drafts, i, i+1)
	}
	return v.showIncidentTab("incident-notices", "notices", &in, d)
}

// normalizeTextArea undoes what a browser does to the line breaks of a text area.
func normalizeTextArea(text string) string {
	return strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n"))
}

// parseNotice reads the fields that a new notice and an edited draft share.
func parseNotice(value func(string) string) (b api.NewNotice, err error) {
	b.Subject, b.Text = strings.TrimSpace(value("subject")), normalizeTextArea(value("text"))
	b.PublicReason = value("public_reason")
	if next := value("next"); next != "" {
		if b.NextUpdateIn, err = correction.ParseDuration(next); err != nil {
			return b, problem("invalid_field", "Choose the time of the next update from the list.")
		}
	}
	return b, nil
}

// pageAfterSending returns the incident's summary, unless the notice still needs an approval or a mail server.
func pageAfterSending(n *api.Notice) string {
	if n.Incident != "" && n.Needs == 0 && !n.NeedsMailServer {
		return kinds.Incident.Link(n.Incident)
	}
	return kinds.Notice.Link(n.ID)
}

// noticeData is one notice.
type noticeData struct {
	noticeChoices
	api.Notice
	More int // deliveries that are not listed
	Form incidentForm
}

func (d *noticeData) exercise() bool { return d.Exercise }

// NameOperator returns an operator's name as a sentence has it.
func (*noticeData) NameOperator(label string) string { return api.LabelInSentences(label) }

// Shown returns the notice, so that its page can use the same parts as the Notices tab.
func (d *noticeData) Shown() *noticeData { return d }

// readNotice reads a notice, with the deliveries that have a problem first.
func (v *visit) readNotice(id string) (*noticeData, error) {
	n, err := fetch(v, ops.Call(ops.GetNotice, id))
	if err != nil {
		return nil, err
	}
	var troubled, others []api.NoticeDelivery
	for _, x := range n.Deliveries {
		if x.Cause != "" && x.State != notice.Answered {
			troubled = append(troubled, x)
		} else {
			others = append(others, x)
		}
	}
	d := &noticeData{Notice: n, More: max(0, len(n.Deliveries)-contactsShown)}
	d.Deliveries = append(troubled, others...)[:len(n.Deliveries)-d.More]
	return d, nil
}

func noticePage(v *visit) error { return showNotice(v, incidentForm{}) }

func showNotice(v *visit, form incidentForm) error {
	d, err := v.readNotice(v.r.PathValue("id"))
	if err != nil {
		return err
	}
	d.Form = form
	return v.show("notice", "incidents", "Notice "+d.ID, d)
}

// sendDraft approves a draft, or replaces it if the reader has edited it.
func (v *visit) sendDraft(id string) (api.Notice, error) {
	draft, err := fetch(v, ops.Call(ops.GetNotice, id))
	if err != nil {
		return draft, err
	}
	b, err := parseNotice(v.r.PostFormValue)
	if err != nil {
		return draft, err
	}
	unchanged := b.Subject == strings.TrimSpace(draft.DraftSubject) && b.Text == normalizeTextArea(draft.DraftText) && b.NextUpdateIn == 0
	if unchanged || !v.r.PostForm.Has("text") {
		return send(v, ops.Call(ops.ReleaseNotice, id))
	}
	b.Replaces = draft.ID
	return send(v, ops.Send(ops.SendNotice, b))
}

func postNoticeAct(v *visit) (err error) {
	id := v.r.PathValue("id")
	value := v.r.PostFormValue
	next := kinds.Notice.Link(id)
	switch value("do") {
	case "release":
		var sent api.Notice
		sent, err = v.sendDraft(id)
		next = pageAfterSending(&sent)
	case "withdraw":
		_, err = send(v, ops.Send(ops.WithdrawNotice, api.NoticeWithdrawal{Reason: value("reason")}, id))
	default:
		_, err = send(v, ops.Send(ops.AnswerNotice, api.NoticeAnswer{Contact: value("contact")}, id))
		if about := value("list"); strings.HasPrefix(about, kinds.Incident.Prefix) {
			next = kinds.Incident.Link(about) + "/notices"
		} else if v.r.PostForm.Has("list") {
			next = "/notices?incident=" + url.QueryEscape(about)
		}
	}
	if p := correctable(err); p != nil {
		return showNotice(v, incidentForm{value("do"), v.r.PostForm, explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(next)
}
