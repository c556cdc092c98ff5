package notices

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

func (c *Service) composeRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.SendNotice, c.sendNotice),
		core.HandleBody(ops.PreviewNotice, c.previewNotice),
	}
}

// Notices that an operator or a playbook addresses.

const (
	maxNamed  = 20 // names in a ledger entry
	maxListed = 50 // contacts and channels in a preview

	// nextMark stands for the time of the next update until the preview's digest is computed, so that
	// the digest does not change with the clock.
	nextMark = "{next update}"
)

// addressees are the recipients of a notice.
type addressees struct {
	parties []thread.Party
	public  bool
}

// resolve returns whom names mean. Without names these are all who were told, except outside audiences.
func (t *topic) resolve(names []string) (to addressees, err error) {
	open := map[string][]*thread.Heard{}
	for _, h := range t.told.Open() {
		open[h.Contact] = append(open[h.Contact], h)
	}
	seen := map[string]bool{"": true}
	add := func(p thread.Party) {
		if seen[p.Contact] {
			return
		}
		seen[p.Contact], p.Thread = true, t.Thread
		for _, h := range open[p.Contact] { // it stays in the threads that it has
			p.Thread = h.Thread
			to.parties = append(to.parties, p)
		}
		if len(open[p.Contact]) == 0 {
			to.parties = append(to.parties, p)
		}
	}
	for _, name := range names {
		contacts, known := t.contactsNamed(name)
		if !known && !slices.Contains(notice.Addressable, name) {
			return to, t.unknownName(name)
		}
		for _, contact := range contacts {
			add(thread.Party{Contact: contact, Audience: t.dir.audiences[contact]})
		}
		if !known {
			to.public = to.public || name == notice.Public
			for _, p := range t.audience(name) {
				add(p)
			}
		}
	}
	for _, h := range t.told.Open() {
		if len(names) == 0 && !notice.Outside(h.Audience) {
			add(h.Party)
		}
	}
	if len(to.parties) == 0 && !to.public {
		p := api.NewProblem("invalid_field", "The notice has no recipients. Name contacts from the plan, or an audience that has contacts.")
		p.Field, p.Hint = "to", "The customers audience includes only contacts whose organization is affected. To see all contacts: andon plan contacts list"
		if slices.ContainsFunc(t.Restrictions, func(r *thread.Restriction) bool { return r.Unapplied && !r.Ended }) {
			p.Hint = "A correction affects nobody while no gateway applies it, as in observe mode. To see why none does: andon status"
		}
		return to, p
	}
	return to, nil
}

// contactsNamed returns the contacts that the name of a contact, a dependant or a partner means.
func (t *topic) contactsNamed(name string) (contacts []string, known bool) {
	if t.dir.contacts[name] != nil {
		return []string{name}, true
	}
	if d := t.Plan.Dependant(name); d != nil {
		return d.Contacts, true
	}
	if p := t.Plan.Partner(name); p != nil {
		return p.Contacts, true
	}
	return nil, false
}

func (t *topic) unknownName(name string) error {
	names := slices.Concat(slices.Sorted(maps.Keys(t.dir.contacts)), notice.Addressable)
	p := api.NewProblem("invalid_field", words.QuoteInput(name)+" is not an audience, and the active plan has no contact, dependent system or partner with that name.")
	if near := plan.Near(name, names); near != "" {
		p.Detail += " Did you mean " + words.QuoteInput(near) + "?"
	}
	p.Field, p.Allowed, p.Hint = "to", names[max(0, len(names)-maxListed):], "andon plan contacts list"
	return p
}

// audience returns the members of an audience: those who were told, and those whom the restrictions
// affect. Without restrictions in force to choose by, and before any message, these are all of the plan.
func (t *topic) audience(name string) (out []thread.Party) {
	for _, h := range t.told.Open() {
		if h.Audience == name {
			out = append(out, h.Party)
		}
	}
	if t.Thread != "" && !notice.Outside(name) && (len(t.Restrictions) > 0 || name == notice.Staff) {
		if out = append(out, t.Affected(name)...); len(out) == 0 { // all is over: those who were told then
			for _, key := range slices.SortedFunc(maps.Keys(t.told), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
				if h := t.told[key]; h.Audience == name {
					out = append(out, thread.Party{Contact: h.Contact, Audience: name})
				}
			}
		}
		return out
	}
	for _, contact := range slices.Sorted(maps.Keys(t.dir.contacts)) {
		if t.dir.audiences[contact] == name {
			out = append(out, thread.Party{Contact: contact, Audience: name, Orgs: t.dir.orgs[contact], Follows: name == notice.Customers})
		}
	}
	return out
}

// draftOwn returns a notice that waits for the operators whom its audience needs.
func (c *Service) draftOwn(t *topic, b *api.NewNotice, to addressees) (*draft, error) {
	audience, kind := "", notice.Update
	all := slices.Clone(to.parties)
	if to.public {
		all = append(all, thread.Party{Audience: notice.Public, Thread: t.Thread})
	}
	for _, p := range all {
		if h := t.told[[2]string{p.Contact, p.Thread}]; h == nil || h.Over() {
			kind = notice.First
		}
		audience = notice.Stricter(audience, p.Audience)
	}
	about := t.Concerning(all)
	for i := range all {
		if p := &all[i]; len(p.Orgs) == 0 && (p.Audience == notice.Customers || p.Audience == notice.Dependants) {
			p.Orgs = t.dir.orgs[p.Contact]
		}
	}
	about = t.Offered(about, all...)
	if t.Thread != "" && t.Closed && !slices.ContainsFunc(about, func(r *thread.Restriction) bool { return !r.Ended }) {
		kind = notice.Last // nothing can follow
	}
	d, err := c.newDraft(t, audience, cmp.Or(b.Kind, kind), to.parties, about)
	if err != nil {
		return nil, err
	}
	if d.To, d.Public, d.Needs = b.To[:min(len(b.To), maxNamed)], to.public, 1; audience == notice.Authorities {
		d.Needs = 2
	}
	next := ""
	if b.NextUpdateIn > 0 {
		next = nextMark
	}
	redactions := selectRedactions(t.facts.redactions, d.to)
	if b.Text == "" {
		var before *notice.Notice
		if d.Kind == notice.Last {
			about = thread.AsApplied(about, all...)
		}
		if d.Kind == notice.Update && len(b.Redact) == 0 { // the changes would repeat what is left out
			before = t.Before(t.told, all, about)
		}
		c.render(t, d, about, before, next, b.Redact)
	} else {
		d.Text = redactions.Apply(strings.TrimSpace(b.Text))
		d.Subject = thread.Subject(d.Text)
		d.Shown = thread.Show(d.Audience, about, new(t.Fields(d.Audience, d.Kind, about, nil)), d.Text) // it may be an edited template
	}
	if d.Subject = cmp.Or(redactions.Apply(b.Subject), d.Subject); next != "" && !strings.Contains(d.Text, next) {
		d.Text += "\n\n" + thread.PromisePrefix + next
	}
	if err := d.Check(); err != nil {
		return nil, casework.IncidentProblem(err)
	}
	d.label(t)
	return d, nil
}

func checkNew(b *api.NewNotice) error {
	switch in := time.Duration(b.NextUpdateIn); {
	case len(b.To) > 2*plan.MaxEntries:
		return api.BadField("to", fmt.Sprintf("The notice names %d recipients, but the limit is %d. Use an audience such as customers instead.", len(b.To), 2*plan.MaxEntries))
	case len(b.To) == 0 && b.Incident == "" && b.Replaces == "":
		return api.BadField("to", "The notice needs recipients. Name contacts from the plan, or an audience.", notice.Addressable...)
	case strings.TrimSpace(b.Text) == "" && (b.Incident == "" || b.Text != ""):
		return api.BadField("text", "The notice needs text. Write your own, or name an incident so that Andon can fill in a template.")
	case b.Kind != "" && !slices.Contains(notice.Kinds, b.Kind):
		return api.BadField("kind", words.QuoteInput(b.Kind)+" is not a kind of notice. Use first, update or last.", notice.Kinds...).WithNear(b.Kind)
	case in != 0 && (in < time.Minute || in > 30*24*time.Hour):
		return api.BadField("next_update_in", "The time until the next update must be between 1m and 30d.")
	case in != 0 && b.Kind == notice.Last:
		return api.BadField("next_update_in", "The last notice about an incident cannot promise another update. Remove the time, or send an update instead.")
	case len(b.Redact) > 0 && b.Text != "":
		return api.BadField("redact", "You can redact fields only from a template. To omit something from your own text, edit the text.")
	}
	for _, name := range b.Redact {
		if !slices.Contains(notice.FieldNames, name) {
			return api.BadField("redact", words.QuoteInput(name)+" is not a field of notice templates, so it cannot be redacted.", notice.FieldNames...).WithNear(name)
		}
	}
	return nil
}

// threadFor returns the thread of an incident or a correction that the caller may see; "" for "".
func (c *Service) threadFor(cl *core.Call, id string) (string, error) {
	if id == "" {
		return "", nil
	}
	return core.ReadPair(c.Core, func(s *state.State) (string, error) {
		root := rootOf(s, id)
		if s.Correction(root) != nil {
			return root, nil
		}
		_, err := correct.Seen(s, cl.Op, root)
		return root, err
	})
}

// compose calls use with the notice that a request describes, while no other notice can be written.
func (c *Service) compose(cl *core.Call, b *api.NewNotice, preview bool, use func(t *topic, d *draft, digest string) error) error {
	if err := cmp.Or(c.configured(), checkNew(b)); err != nil {
		return err
	}
	root, err := c.threadFor(cl, b.Incident)
	var old *notice.Notice
	if b.Replaces != "" {
		old, root, err = c.findReplaced(cl, b)
	}
	if err == nil && slices.Contains(b.To, notice.Customers) {
		err = c.askNow(cl.R.Context(), root, b.Digest == "" || preview)
	}
	if err != nil {
		return err
	}
	c.Priority.Yield(cl.R.Context())
	c.writing.Lock()
	defer c.writing.Unlock()
	if old != nil && !preview {
		if err := c.withdrawIfOutdated(cl.R.Context(), old); err != nil {
			return err
		}
	}
	t, err := c.topic(root)
	if err != nil {
		return err
	}
	d, err := c.draftRequested(t, b, old)
	if err != nil {
		return err
	}
	c.Priority.Yield(cl.R.Context())
	if err := c.checkTrue(t, b, d); err != nil {
		return err
	}
	h := sha256.New()
	fmt.Fprintln(h, d.Subject, d.Text, d.Public, d.Kind)
	for _, r := range d.to {
		fmt.Fprintln(h, r.Contact)
	}
	if b.NextUpdateIn > 0 {
		d.NextUpdate = c.Cfg.Now().UTC().Add(time.Duration(b.NextUpdateIn) + time.Minute - 1).Truncate(time.Minute)
		fill := strings.NewReplacer(nextMark, thread.Clock(d.NextUpdate))
		d.Subject, d.Text = fill.Replace(d.Subject), fill.Replace(d.Text)
		d.Shown.Promise = thread.PromisePrefix + thread.Clock(d.NextUpdate)
	}
	return use(t, d, hex.EncodeToString(h.Sum(nil)[:16]))
}

// draftRequested returns the notice that a request describes. old is the draft that it replaces, or nil.
func (c *Service) draftRequested(t *topic, b *api.NewNotice, old *notice.Notice) (*draft, error) {
	if old != nil {
		return c.draftReplacement(t, *b, old)
	}
	to, err := t.resolve(b.To)
	if err != nil {
		return nil, err
	}
	return c.draftOwn(t, b, to)
}

// stillInForce returns the corrections that have not ended, although the draft is the last message about them.
func (t *topic) stillInForce(d *draft) (ids []string) {
	for _, r := range t.Restrictions {
		if d.Kind == notice.Last && !r.Ended && slices.Contains(d.Corrections, r.ID) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// checkTrue refuses an operator's notice that would announce an end that has not come, or link to a
// page that does not exist.
func (c *Service) checkTrue(t *topic, b *api.NewNotice, d *draft) error {
	if ids := t.stillInForce(d); len(ids) > 0 && b.Text == "" {
		p := api.NewProblem("invalid_field", "The notice would say that the restrictions have ended, but these corrections are still active: "+strings.Join(ids, ", ")+".")
		p.Field, p.Hint = "kind", "Wait for Andon to write the last notice when the corrections end, or write your own text."
		return p
	}
	name := "text"
	if strings.Contains(b.Subject, notice.PageMark) {
		name = "subject"
	} else if !strings.Contains(b.Text, notice.PageMark) {
		return nil
	}
	for i := range d.to {
		if c.page(&d.Written, &d.to[i].Party) == "" {
			return api.BadField(name, "The notice contains the link placeholder "+notice.PageMark+", but there is no page for "+d.to[i].Contact+". Name an incident and, for recipients other than staff, set control.status_page.url.")
		}
	}
	return nil
}

func (c *Service) sendNotice(cl *core.Call, b api.NewNotice) (api.Notice, error) {
	id := ""
	err := c.compose(cl, &b, false, func(_ *topic, d *draft, digest string) error {
		if b.Digest != "" && b.Digest != digest {
			return api.NewProblem("changed_since", "The notice was not sent because its text or recipients changed after the preview. Preview the notice again.")
		}
		d.Agreed = !b.Hold
		d.typed = b.Text != "" || b.Subject != ""
		err := c.publish(cl.R.Context(), cl.Op.ID, []*draft{d})
		id = d.ID
		return err
	})
	if err != nil {
		return api.Notice{}, err
	}
	return c.showNotice(cl, id)
}

func (c *Service) previewNotice(cl *core.Call, b api.NewNotice) (api.NoticePreview, error) {
	var v api.NoticePreview
	err := c.compose(cl, &b, true, func(t *topic, d *draft, digest string) error {
		v = api.NoticePreview{
			Kind:       d.Kind,
			Audience:   d.Audience,
			Public:     d.Public,
			Exercise:   d.Exercise,
			Recipients: d.Count,
			ByAudience: map[string]int{},
			Needs:      d.Needs,
			Questions:  questions(&d.Written),
			Digest:     digest,
		}
		v.Subject, v.Text = c.shown(&d.Written, d.to)
		if ids := t.stillInForce(d); len(ids) > 0 {
			v.Questions = append(v.Questions, "These corrections are still active: "+strings.Join(ids, ", ")+". Are you sure that the recipients need no notice when they end?")
		}
		for _, r := range d.to {
			v.ByAudience[r.Audience]++
			if len(v.Contacts) < maxListed {
				v.Contacts = append(v.Contacts, r.Contact)
			}
			for _, ch := range r.Channels {
				x := api.NoticeDelivery{
					Contact:  r.Contact,
					Audience: r.Audience,
					Channel:  ch.Kind,
					State:    notice.Failed,
					Cause:    c.trouble(r.Contact, &ch),
				}
				if d.Exercise && !ch.Exercise {
					x.State = notice.Held
					x.Cause = "the notice is part of an exercise, and this channel does not have exercise: true in the plan"
				}
				if x.Cause != "" && len(v.Trouble) < maxListed {
					x.Phone = t.dir.phone(r.Contact)
					v.Trouble = append(v.Trouble, x)
				}
			}
		}
		if slices.Contains(b.To, notice.Customers) {
			v.Untold = c.records.untold(t.dir, thread.IDs(t.Restrictions))
		}
		return nil
	})
	if err != nil {
		return api.NoticePreview{}, err
	}
	return v, nil
}

// questions returns what an operator has to consider before a notice is released.
func questions(n *notice.Written) []string {
	if !notice.Outside(n.Audience) || n.Audience == notice.Authorities && !n.Public {
		return nil
	}
	return []string{"Are you sure that the text does not teach a reader how to repeat the attack?"}
}
