package notices

import (
	"cmp"
	"context"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) actionRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ReleaseNotice, c.releaseNotice),
		core.HandleBody(ops.WithdrawNotice, c.withdrawNotice),
		core.HandleBody(ops.AnswerNotice, c.answerNotice),
		core.HandleBody(ops.ReportBounce, c.reportBounce),
		core.HandleBody(ops.ResumeNotices, c.resumeNotices),
		core.HandleRaw(ops.ShowNoticeToRecipient.Spec, c.showNoticeToRecipient),
		core.HandleRaw(ops.AcknowledgeNotice.Spec, c.acknowledgeNotice),
	}
}

// What operators and recipients do with a notice that exists.

// decide writes an operator's event about a held notice.
func (c *Service) decide(cl *core.Call, event func(*notice.Notice) (notice.Event, error)) (api.Notice, error) {
	n, err := c.seen(cl, cl.R.PathValue("id"))
	if err != nil {
		return api.Notice{}, err
	}
	e, err := event(n)
	if err != nil {
		return api.Notice{}, err
	}
	c.writing.Lock()
	err = c.withdrawIfOutdated(cl.R.Context(), n)
	if err == nil {
		err = c.publish(cl.R.Context(), cl.Op.ID, nil, e)
	}
	c.writing.Unlock()
	if err != nil {
		return api.Notice{}, err
	}
	return c.showNotice(cl, n.ID)
}

func (c *Service) releaseNotice(cl *core.Call) (api.Notice, error) {
	var warnings []string
	v, err := c.decide(cl, func(n *notice.Notice) (_ notice.Event, err error) {
		if err := c.checkRedacted(cl.R.Context(), n); err != nil {
			return nil, err
		}
		warnings, err = c.checkPublicDraft(cl.R.Context(), n)
		if err != nil {
			return nil, err
		}
		return core.ReadPair(c.Core, func(s *state.State) (notice.Event, error) {
			if _, erased := s.Witness.Erased[n.Commitment]; erased {
				return nil, api.NewProblem("out_of_order", "Notice "+n.ID+" cannot be sent because its text was erased. Withdraw the notice and write a new one.")
			}
			act := state.ReleaseOf(n)
			_, whyNot := s.Eligible(act)
			switch why := whyNot(cl.Op); why {
			case "", authority.Twice: // the fold refuses a second release, also if two requests race
			case state.NotEnrolled, state.ForeignToken:
				return nil, cl.Op.OwnHand()
			default:
				return nil, api.NewProblem("forbidden", "You cannot approve notice "+n.ID+": "+strings.TrimSuffix(act.Explain(why), ".")+".")
			}
			return &notice.Release{Ref: n.Ref}, nil
		})
	})
	v.Warnings = warnings
	v.AudienceGap = c.describeAudienceGap(v.Kind, v.Audience, v.Corrections)
	return v, err
}

func (c *Service) withdrawNotice(cl *core.Call, b api.NoticeWithdrawal) (api.Notice, error) {
	return c.decide(cl, func(n *notice.Notice) (notice.Event, error) {
		return &notice.Withdrawal{Ref: n.Ref, Reason: b.Reason}, api.ReasonGiven(b.Reason)
	})
}

func (c *Service) resumeNotices(cl *core.Call, b api.NoticeResumption) (ops.None, error) {
	if err := cmp.Or(c.configured(), api.ReasonGiven(b.Reason)); err != nil {
		return ops.None{}, err
	}
	if c.Cfg.Notices.Paused {
		return ops.None{}, api.NewProblem("out_of_order",
			"Notices are paused in the configuration. Remove control.notices.paused and restart the control plane.")
	}
	if err := c.publish(cl.R.Context(), cl.Op.ID, nil, &notice.Resumed{Reason: b.Reason, Resend: b.Resend}); err != nil {
		return ops.None{}, err
	}
	return ops.None{}, nil
}

// maxAnswersKept is the largest audience whose own answers are entries of the ledger. Of larger ones
// only the outbox has them.
const maxAnswersKept = 100

// answer records that a contact has read a notice, on a channel.
func (c *Service) answer(ctx context.Context, actor string, n *notice.Notice, to *delivery.Status, p delivery.Place, on *thread.Channel, note string) error {
	e := &notice.Acknowledged{Ref: n.Ref, Contact: to.Contact, Note: note}
	if actor == core.System { // by the link in the message; how an operator has heard of it is not known
		e.Channel = on.Kind
	}
	if n.Kind == notice.Test {
		e.Address = c.outbox.Fingerprint(on)
	}
	c.answering.Lock()
	defer c.answering.Unlock()
	known := slices.ContainsFunc(c.notice(n.ID).Answers, func(a notice.Answer) bool {
		return a.Contact == e.Contact && a.Channel == e.Channel && a.Address == e.Address
	})
	if !known && (n.Count <= maxAnswersKept || n.Kind == notice.Test || actor != core.System) {
		if err := c.write(ctx, actor, e); err != nil {
			return err
		}
		if n.Kind == notice.Test && on.Kind == channel.PagerDuty {
			c.Background("resolving a test alert", func() { c.resolveTest(n, to.Recipient, on) })
		}
	}
	return c.outbox.Acknowledge(n, p)
}

func (c *Service) answerNotice(cl *core.Call, b api.NoticeAnswer) (api.Notice, error) {
	n, err := c.seen(cl, cl.R.PathValue("id"))
	if err != nil {
		return api.Notice{}, err
	}
	all, err := c.status(n)
	if err != nil {
		return api.Notice{}, err
	}
	dir, err := c.directory()
	if err != nil {
		return api.Notice{}, err
	}
	var names []string
	found := false
	for i := range all {
		s := &all[i]
		names = append(names, s.Contact)
		if s.Contact != b.Contact && !isAddressOf(s, b.Contact) {
			continue
		}
		p := s.Best().Place
		own := dir.channels(s.Contact)
		on := &s.Channels[p.Channel]
		if j := slices.IndexFunc(own, func(x thread.Channel) bool { return x.Kind == channel.Phone }); j >= 0 {
			on = &own[j]
		} else if n.Kind == notice.Test && !s.Reached() { // the answer would verify an address that does not work
			problem := api.NewProblem("out_of_order", "The test notice was not delivered to contact "+s.Contact+", so an acknowledgment cannot verify the contact's address.")
			problem.Hint = "Correct the address in the plan, then send another test: andon plan contacts test " + s.Contact
			return api.Notice{}, problem
		}
		if err := c.answer(cl.R.Context(), cl.Op.ID, n, s, p, on, b.Note); err != nil {
			return api.Notice{}, err
		}
		found = true
	}
	if !found {
		return api.Notice{}, api.BadField("contact",
			words.QuoteInput(b.Contact)+" is not a recipient of notice "+n.ID+".", names[:min(len(names), maxListed)]...).WithNear(b.Contact)
	}
	return c.showNotice(cl, n.ID)
}

// isAddressOf reports whether a text is the email address of a recipient outside the plan.
func isAddressOf(s *delivery.Status, text string) bool {
	return notice.IsAddressee(s.Contact) && text != "" && strings.EqualFold(s.Channels[0].Address, text)
}

// find returns the delivery that a token names; n is nil if there is none.
func (c *Service) find(use, token string) (n *notice.Notice, to *delivery.Status, p delivery.Place, err error) {
	if c.outbox != nil {
		n, p = c.outbox.Find(use, token, c.notice)
	}
	if n == nil {
		return nil, nil, p, nil
	}
	all, err := c.status(n)
	if err != nil || p.Recipient >= len(all) {
		return nil, nil, p, err
	}
	return n, &all[p.Recipient], p, nil
}

func (c *Service) reportBounce(cl *core.Call, b api.Bounce) (api.Notice, error) {
	id, cause, err := channel.ReadBounce(b.Mail)
	if err != nil {
		return api.Notice{}, api.BadField("mail", "Andon cannot process the bounce: "+err.Error()+".")
	}
	if id == "" {
		cl.Status = http.StatusNoContent
		return api.Notice{}, nil
	}
	c.settling.Lock()
	defer c.settling.Unlock()
	n, to, p, err := c.find(delivery.MessageID, id)
	if n == nil {
		return api.Notice{}, cmp.Or[error](err, api.BadField("mail", "The Message-ID of the bounced email does not match any notice that this Andon installation sent."))
	}
	if state := to.Results[p.Channel].State; state == notice.Sent || state == notice.Queued {
		if err := c.write(cl.R.Context(), cl.Op.ID, &notice.Bounced{Ref: n.Ref, Contact: to.Contact}); err != nil {
			return api.Notice{}, err
		}
		if err := c.outbox.Bounce(n, p, cause); err != nil {
			return api.Notice{}, err
		}
	}
	return c.showNotice(cl, n.ID)
}

var ackPage = template.Must(template.New("ack").Parse(`<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><meta name="color-scheme" content="light dark">
<title>{{.Subject}}</title>
<style>body{font:1rem/1.5 system-ui,sans-serif;max-width:40rem;margin:2rem auto;padding:0 1rem}h1{font-size:1.4rem}p{white-space:pre-wrap;overflow-wrap:anywhere}button{font:inherit;padding:.7rem 1.4rem}</style>
<main><h1>{{.Subject}}</h1><p>{{.Text}}</p>
{{if .Answered}}<p role="status"><strong>Thank you. We have recorded that you read this notice.</strong></p>
{{else if not .Invalid}}<form method="post"><button>I have read this</button></form>{{end}}</main></html>
`))

// showNoticeToRecipient changes nothing, since mail scanners open every link.
func (c *Service) showNoticeToRecipient(cl *core.Call) error { return c.ack(cl, false) }

func (c *Service) acknowledgeNotice(cl *core.Call) error { return c.ack(cl, true) }

func (c *Service) ack(cl *core.Call, answers bool) error {
	n, to, p, err := c.find(delivery.AckLink, cl.R.PathValue("token"))
	if n == nil && err == nil && strings.Contains(cl.R.Header.Get("Accept"), "text/html") {
		showAck(cl.W, http.StatusNotFound, map[string]any{"Subject": "Notice not found", "Text": "This link is not valid. Check that you copied the whole link from the message you received.", "Invalid": true})
		return nil
	} else if n == nil {
		return cmp.Or[error](err, api.NewProblem("not_found", "This link is not valid. Check that you copied the whole link from the message you received."))
	}
	answered := to.Results[p.Channel].State == notice.Answered
	if answers && (!answered || n.Kind == notice.Test) { // the link proves more than an answer that an operator has recorded
		if err := c.answer(cl.R.Context(), core.System, n, to, p, &to.Channels[p.Channel], ""); err != nil {
			return err
		}
	}
	written, _, err := c.withWords(cl.R.Context(), n)
	if err != nil {
		return err
	}
	subject, text := c.filled(written, &to.Party)
	showAck(cl.W, http.StatusOK, map[string]any{"Subject": subject, "Text": text, "Answered": answered || answers})
	return nil
}

func showAck(w http.ResponseWriter, status int, page map[string]any) {
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'")
	h.Set("Referrer-Policy", "no-referrer")
	w.WriteHeader(status)
	_ = ackPage.Execute(w, page) // the reader may have gone
}
