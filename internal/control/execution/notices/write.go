package notices

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/internalmodel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// write writes events that do not depend on each other, as one command. It gives new notices their
// ids.
func (c *Service) write(ctx context.Context, actor string, events ...notice.Event) error {
	if len(events) == 0 {
		return nil
	}
	c.Priority.Yield(ctx)
	_, err := c.Execute(ctx, actor, func(s *state.State, now time.Time) (out []core.Draft, err error) {
		written := 0
		for _, e := range events {
			var body any = e
			if p, ok := e.(personalNotice); ok {
				e, body = p.Written, core.Private{Body: p.Written, Values: p.values}
			}
			if w, ok := e.(*notice.Written); ok {
				w.ID = s.Notices.NextID(written)
				written++
			}
			if _, err := s.Notices.Fold(incident.Meta{Seq: s.Size, At: now, Actor: actor}, e); err != nil {
				return nil, casework.IncidentProblem(err)
			}
			out = append(out, core.Draft{Kind: e.Type(), Body: body})
		}
		return out, nil
	})
	return err
}

// draft is a notice that is not written yet.
type draft struct {
	notice.Written
	to       []thread.Recipient
	unlisted bool           // see thread.Message
	typed    bool           // an operator wrote its subject or its text
	reason   string         // that an operator gives in place of the corrections' public reasons
	replaces *notice.Notice // the earlier draft that is withdrawn when this one is written

	personal map[string][]byte // sealed values by commitment
}

// publish stores the recipients of drafts, writes them after the other events, and queues what is
// released.
func (c *Service) publish(ctx context.Context, actor string, drafts []*draft, events ...notice.Event) error {
	for _, d := range drafts {
		if _, err := c.outbox.Save(d.to); err != nil {
			return err
		}
		if d.replaces != nil {
			events = append(events, &notice.Withdrawal{Ref: d.replaces.Ref, Reason: "an edited notice replaced this draft"})
		}
		events = append(events, d.event())
	}
	if len(events) == 0 {
		return nil
	}
	if err := c.write(ctx, actor, events...); err != nil {
		return err
	}
	c.queue(context.WithoutCancel(ctx))
	return nil
}

// newDraft returns a notice about a topic, without a text.
func (c *Service) newDraft(t *topic, audience, kind string, parties []thread.Party, about []*thread.Restriction) (*draft, error) {
	d := &draft{Incident: t.Incident, Thread: t.Thread, Kind: kind, Audience: audience, Exercise: t.Exercise, Corrections: thread.IDs(about)}
	for _, r := range about {
		d.Models = append(d.Models, r.NamedModels()...)
	}
	statuses := map[string][]delivery.Status{}
	for _, p := range parties {
		var before *delivery.Status
		if h := t.told[[2]string{p.Contact, p.Thread}]; h != nil && !h.Over() {
			if statuses[h.Notice.ID] == nil {
				var err error
				if statuses[h.Notice.ID], err = c.outbox.Status(h.Notice); err != nil {
					return nil, err
				}
			}
			before = &statuses[h.Notice.ID][h.Index]
		}
		d.to = append(d.to, thread.Recipient{Party: p, Channels: route(t.listChannels(p.Contact), before, t.Exercise)})
		d.Orgs = append(d.Orgs, t.listOrgs(p)...)
	}
	d.Models, d.Orgs = slicesx.Union(d.Models), slicesx.Union(d.Orgs)
	d.address()
	return d, nil
}

// address makes the notice refer to its recipients.
func (d *draft) address() {
	d.Recipients, _ = delivery.Digest(d.to)
	d.Count = len(d.to)
}

// route returns the channels for a contact whose previous message in the thread has a status, or nil.
func route(now []thread.Channel, before *delivery.Status, exercise bool) []thread.Channel {
	if before == nil {
		return thread.Route(now, nil, exercise)
	}
	var earlier []thread.Channel
	for i, ch := range before.Channels {
		if r := before.Results[i]; ch.Sendable() && (ch.Earlier || r.State == notice.Queued || r.State == notice.Sent || r.State == notice.Answered) {
			earlier = append(earlier, ch)
		}
	}
	if len(now) == 0 { // it has left the plan
		now = before.Channels
	}
	return thread.Route(now, earlier, exercise)
}

// render gives a draft the text of its template.
func (c *Service) render(t *topic, d *draft, about []*thread.Restriction, before *notice.Notice, nextUpdate string, redact []string) {
	f := t.Fields(d.Audience, d.Kind, about, before)
	if d.unlisted {
		f = t.Unlisted(about)
	}
	if f.NextUpdate = nextUpdate; !d.Public && len(d.to) > 0 && c.page(&d.Written, &d.to[0].Party) != "" {
		f.Page = notice.PageMark
	}
	if c.AppealURL != nil {
		f.Appeal = c.AppealURL()
	}
	if d.mayDescribeIncident(t) {
		f.Title, f.Severity, f.Harms = t.facts.title, t.facts.severity, t.facts.harms
	}
	f.Reason = cmp.Or(d.reason, f.Reason)
	f = f.Without(redact...)
	if d.Audience == notice.Staff && slices.Contains(redact, "What") {
		f.Changes = nil // They include the new restrictions.
	}
	if slices.Contains(redact, "Model") {
		d.Models = nil // Webhooks list the models beside the text.
	}
	if set := selectRedactions(t.facts.redactions, d.to); len(set) > 0 {
		redactFields(&f, set)
	}
	d.Subject, d.Text = thread.Write(t.Plan, d.Audience, d.Kind, &f)
	d.Shown = thread.Show(d.Audience, about, &f, d.Text)
	isUnexplained := func(r *thread.Restriction) bool { return r.BlocksUsers() && r.PublicReason == "" }
	d.Shown.LacksReason = thread.IsCaller(d.Audience) && d.Kind == notice.First && d.reason == "" && slices.ContainsFunc(about, isUnexplained)
	if !t.ReadsAllModels(d.Audience) { // A title, a public reason or a quoted message can name a model, too.
		allowed := slices.Clone(f.Instead)
		for _, r := range about {
			allowed = append(allowed, r.NamedModels()...)
			allowed = append(allowed, r.Instead...)
		}
		d.Subject = internalmodel.Hide(t.Plan, d.Subject, allowed...)
		d.Text = internalmodel.Hide(t.Plan, d.Text, allowed...)
	}
}

// label puts first what a reader must not miss: that it is an exercise, and how far it may be passed on.
func (d *draft) label(t *topic) {
	if d.Exercise { // an edited draft has its labels already
		d.Subject, d.Text = strings.TrimPrefix(d.Subject, "EXERCISE: "), strings.TrimPrefix(d.Text, "EXERCISE\n\n")
	}
	if t.Incident != "" && (d.Audience == notice.Partners || d.Audience == notice.Peers) {
		tlp := "TLP:" + string(cmp.Or(t.tlp, incident.DefaultTLP))
		d.Subject, d.Text = tlp+" "+strings.TrimPrefix(d.Subject, tlp+" "), tlp+"\n\n"+strings.TrimPrefix(d.Text, tlp+"\n\n")
	}
	if d.Exercise {
		d.Subject, d.Text = "EXERCISE: "+d.Subject, "EXERCISE\n\n"+d.Text
	}
	d.Subject = thread.Shorten(d.Subject, notice.MaxSubject, true)
}
