package console

import (
	"net/url"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/notice"
)

// noticesData is the page of notices: who has not answered, the form for a new one, and the list.
type noticesData struct {
	api.NoticeList
	Incident   string // only what is about it; "": all
	Unanswered api.UnansweredList

	Form    url.Values
	Preview *api.NoticePreview // of the form; nil: it was not asked for
	Wrong   string
}

// Audiences returns the names of the audiences.
func (*noticesData) Audiences() []string { return notice.Addressable }

// Promises returns the times within which the form can promise an update.
func (*noticesData) Promises() []string { return []string{"30m", "1h", "4h", "24h"} }

func noticesPage(v *visit) error {
	return showNotices(v, &noticesData{Incident: v.r.URL.Query().Get("incident")})
}

func showNotices(v *visit, d *noticesData) (err error) {
	q := url.Values{"incident": {d.Incident}}
	if d.Unanswered, err = get[api.UnansweredList](v, "/notices/unanswered?"+q.Encode()); err != nil {
		return err
	}
	q.Set("after", v.r.URL.Query().Get("after"))
	if d.NoticeList, err = get[api.NoticeList](v, "/notices?limit=20&"+q.Encode()); err != nil {
		return err
	}
	return v.show("notices", "incidents", "Notices", d)
}

// postNotice shows the preview of the form. It sends only what a preview has shown.
func postNotice(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "the form cannot be read")
	}
	f := v.r.PostForm
	b := api.NewNotice{To: strings.Fields(strings.ReplaceAll(f.Get("to"), ",", " ")), Incident: strings.TrimSpace(f.Get("about")), Kind: f.Get("kind"),
		Text: strings.TrimSpace(strings.ReplaceAll(f.Get("text"), "\r\n", "\n"))}
	if next, err := time.ParseDuration(f.Get("next")); err == nil {
		b.NextUpdateIn = correction.Duration(next)
	}
	d := &noticesData{Incident: v.r.URL.Query().Get("incident"), Form: f}
	if b.Digest = f.Get("digest"); f.Get("do") == "send" && b.Digest != "" {
		n, err := post[api.Notice](v, "/notices", b)
		if err == nil {
			return v.goTo("/notices/" + n.ID)
		}
		if correctable(err) == nil {
			return err
		}
		d.Wrong = explained(correctable(err))
	}
	var err error
	if d.Preview, err = post[*api.NoticePreview](v, "/notices/preview", b); correctable(err) != nil {
		d.Preview, d.Wrong = nil, explained(correctable(err))
	} else if err != nil {
		return err
	}
	return showNotices(v, d)
}

// noticeData is the page of one notice.
type noticeData struct {
	api.Notice
	More  int // deliveries that are not listed
	Wrong string
}

func (d *noticeData) exercise() bool { return d.Exercise }

func noticePage(v *visit) error { return showNotice(v, "") }

func showNotice(v *visit, wrong string) error {
	n, err := get[api.Notice](v, "/notices/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	const most = 200
	var troubled, others []api.NoticeDelivery
	for _, x := range n.Deliveries {
		if x.Cause != "" {
			troubled = append(troubled, x)
		} else {
			others = append(others, x)
		}
	}
	d := &noticeData{Notice: n, More: max(0, len(n.Deliveries)-most), Wrong: wrong}
	d.Deliveries = append(troubled, others...)[:len(n.Deliveries)-d.More]
	return v.show("notice", "incidents", "Notice "+n.ID, d)
}

func postNoticeAct(v *visit) (err error) {
	at := "/notices/" + url.PathEscape(v.r.PathValue("id"))
	do, f, next := v.r.PostFormValue("do"), v.r.PostFormValue, at
	switch do {
	case "release":
		_, err = post[api.Notice](v, at+"/release", nil)
	case "withdraw":
		_, err = post[api.Notice](v, at+"/withdraw", api.NoticeWithdrawal{Reason: f("reason")})
	default:
		_, err = post[api.Notice](v, at+"/answers", api.NoticeAnswer{Contact: f("contact")})
		if v.r.PostForm.Has("list") {
			next = "/notices?incident=" + url.QueryEscape(f("list"))
		}
	}
	if p := correctable(err); p != nil {
		return showNotice(v, explained(p))
	}
	if err != nil {
		return err
	}
	return v.goTo(next)
}
