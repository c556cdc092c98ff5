package notices

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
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
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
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
	maxNamed  = 20  // names in a ledger entry
	maxListed = 50  // contacts and channels in a preview
	maxReason = 500 // bytes of a public reason

	// nextMark stands for the time of the next update until the preview's digest is computed, so that
	// the digest does not change with the clock.
	nextMark = "{next update}"
)

// draftEach returns the notices for some recipients. A template gives one for each group that other restrictions
// affect, so that no customer reads about another.
func (c *Service) draftEach(t *topic, b *api.NewNotice, to addressees) (drafts []*draft, err error) {
	if slicesx.Overlap(b.Redact, []string{"Since", "Instead", "Differences"}) {
		t.Forecaster = nil // The paragraph about a model would repeat these fields.
	}
	groups := []addressees{to}
	if b.Text == "" {
		groups = t.splitByRestrictions(to)
	}
	for _, group := range groups {
		d, err := c.draftOwn(t, b, group)
		if err != nil {
			return nil, err
		}
		drafts = append(drafts, d)
	}
	return drafts, nil
}

// draftOwn returns a notice that waits for the operators whom its audience needs.
func (c *Service) draftOwn(t *topic, b *api.NewNotice, to addressees) (*draft, error) {
	audience, kind := "", notice.Update
	all := t.listReaders(to)
	for _, p := range all {
		if h := t.told[[2]string{p.Contact, p.Thread}]; h == nil || h.Over() {
			kind = notice.First
		}
		audience = notice.Stricter(audience, p.Audience)
	}
	about := t.listRestrictionsFor(all)
	for i := range all {
		all[i].Orgs = t.listOrgs(all[i])
	}
	offered := t.Offered(about, all...)
	about = t.Narrow(offered, t.told, all...)
	if t.Thread != "" && t.Closed && !slices.ContainsFunc(about, func(r *thread.Restriction) bool { return !r.Ended }) {
		kind = notice.Last // nothing can follow
	}
	d, err := c.newDraft(t, audience, cmp.Or(b.Kind, kind), to.parties, about)
	if err != nil {
		return nil, err
	}
	t.attachAddresses(d)
	d.To = hideEmails(b.To[:min(len(b.To), maxNamed)])
	d.Public = to.public
	d.reason = strings.TrimSpace(b.PublicReason)
	d.Needs = 1
	if audience == notice.Authorities {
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
			about = t.Narrow(t.AsApplied(offered, all...), t.told, all...)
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
	case slicesx.Count(b.To, isEmail) > notice.MaxAddresses:
		return api.BadField("to", fmt.Sprintf("A notice can name at most %d email addresses. Add contacts for your customers, and send it to the audience customers.", notice.MaxAddresses))
	case len(b.To) == 0 && b.Incident == "" && b.Replaces == "":
		return api.BadField("to", "The notice needs recipients. Name an email address, a contact or an audience.", notice.Addressable...)
	case slices.Contains(b.To, notice.AnyAddress):
		return api.BadField("to", "The notice was not sent, because "+notice.AnyAddress+" is only a placeholder. Replace it with the customer's email address.")
	case b.Org != "" && !slices.ContainsFunc(b.To, isEmail):
		return api.BadField("org", "An organization says whose email address the notice goes to, so name an address too.")
	case strings.TrimSpace(b.Text) == "" && (b.Incident == "" || b.Text != ""):
		return api.BadField("text", "The notice needs text. Write your own, or name an incident so that Andon can fill in a template.")
	case b.Kind != "" && !slices.Contains(notice.Kinds, b.Kind):
		return api.BadField("kind", words.QuoteInput(b.Kind)+" is not a kind of notice. Use first, update or last.", notice.Kinds...).WithNear(b.Kind)
	case in != 0 && (in < time.Minute || in > 30*24*time.Hour):
		return api.BadField("next_update_in", "The time until the next update must be between 1m and 30d.")
	case in != 0 && b.Kind == notice.Last:
		return api.BadField("next_update_in", "The last notice about an incident cannot promise another update. Remove the time, or send an update instead.")
	case b.PublicReason != "" && b.Text != "":
		return api.BadField("public_reason", "A public reason can be added only to a template. Write the reason in your own text instead.")
	case len(b.Redact) > 0 && b.Text != "":
		return api.BadField("redact", "You can redact fields only from a template. To omit something from your own text, edit the text.")
	}
	for _, name := range b.Redact {
		if !slices.Contains(notice.FieldNames, name) {
			return api.BadField("redact", words.QuoteInput(name)+" is not a field of notice templates, so it cannot be redacted.", notice.FieldNames...).WithNear(name)
		}
	}
	if err := api.CheckLine("public_reason", strings.TrimSpace(b.PublicReason), maxReason); err != nil {
		return err
	}
	if b.Org != "" {
		return checkOrg(b.Org)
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

// namesCustomers reports whether a recipient's restrictions depend on what gateways have recorded.
func namesCustomers(name string) bool {
	return name == notice.Customers || isEmail(name) || notice.IsAddressee(name) || strings.HasPrefix(name, kinds.CustomerContact.Prefix)
}

// compose calls use with the notices that a request describes, while no other notice can be written.
func (c *Service) compose(cl *core.Call, b *api.NewNotice, preview bool, use func(t *topic, drafts []*draft, digest string) error) error {
	if err := cmp.Or(c.configured(), checkNew(b)); err != nil {
		return err
	}
	root, err := c.threadFor(cl, b.Incident)
	var old *notice.Notice
	if b.Replaces != "" {
		old, root, err = c.findReplaced(cl, b)
	}
	if err == nil && slices.ContainsFunc(b.To, namesCustomers) {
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
	drafts, err := c.draftRequested(t, b, old)
	if err != nil {
		return err
	}
	c.Priority.Yield(cl.R.Context())
	digest := digestDrafts(drafts)
	for _, d := range drafts {
		if err := c.checkTrue(t, b, d); err != nil {
			return err
		}
		refusal := c.checkPublic(&d.Written).Refuse("text", "The notice", "Write the notice without those details, or send it only to those who need them.")
		if refusal != nil && (!preview || b.Text != "") { // The preview of a template is where an operator starts to edit.
			return refusal
		}
		if b.NextUpdateIn > 0 {
			d.promiseUpdate(c.Cfg.Now().Add(time.Duration(b.NextUpdateIn)))
		}
	}
	return use(t, drafts, digest)
}

// digestDrafts identifies the texts and the recipients that a preview shows.
func digestDrafts(drafts []*draft) string {
	h := sha256.New()
	for _, d := range drafts {
		fmt.Fprintln(h, d.Subject, d.Text, d.Public, d.Kind)
		for _, r := range d.to {
			if notice.IsAddressee(r.Contact) { // A new address gets its name only when the notice is written.
				fmt.Fprintln(h, r.Channels[0].Address, r.Orgs)
			} else {
				fmt.Fprintln(h, r.Contact)
			}
		}
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// promiseUpdate fills in the time of the next update, rounded up to a minute.
func (d *draft) promiseUpdate(by time.Time) {
	d.NextUpdate = by.UTC().Add(time.Minute - 1).Truncate(time.Minute)
	fill := strings.NewReplacer(nextMark, thread.Clock(d.NextUpdate))
	d.Subject = fill.Replace(d.Subject)
	d.Text = fill.Replace(d.Text)
	d.Shown.Promise = thread.PromisePrefix + thread.Clock(d.NextUpdate)
}

// draftRequested returns the notices that a request describes. old is the draft that it replaces, or nil.
func (c *Service) draftRequested(t *topic, b *api.NewNotice, old *notice.Notice) ([]*draft, error) {
	if old != nil {
		d, err := c.draftReplacement(t, *b, old)
		return []*draft{d}, err
	}
	to, err := c.resolveRecipients(t, b.To, b.Org)
	if err != nil {
		return nil, err
	}
	if err := c.checkOrgIsKnown(t, b.Org); err != nil {
		return nil, err
	}
	return c.draftEach(t, b, to)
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

// checkTrue refuses an operator's notice that would announce an end that has not come, reveal a confidential
// incident, or link to a page that does not exist.
func (c *Service) checkTrue(t *topic, b *api.NewNotice, d *draft) error {
	if ids := t.stillInForce(d); len(ids) > 0 && b.Text == "" {
		p := api.NewProblem("invalid_field", "The notice would say that the restrictions have ended, but these corrections are still active: "+strings.Join(ids, ", ")+".")
		p.Field, p.Hint = "kind", "Wait for Andon to write the last notice when the corrections end, or write your own text."
		return p
	}
	if err := t.checkConfidential(d); err != nil && b.Text == "" {
		return err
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
	var written []*draft
	var warnings []string
	err := c.compose(cl, &b, false, func(t *topic, drafts []*draft, digest string) error {
		if b.Digest != "" && b.Digest != digest {
			return api.NewProblem("changed_since", "The notice was not sent because its text or recipients changed after the preview. Preview the notice again.")
		}
		for _, d := range drafts {
			d.Agreed = !b.Hold
			d.typed = b.Text != "" || b.Subject != "" || b.PublicReason != ""
			if b.Text == "" {
				warnings = append(warnings, t.warnOfUnknownCustomers(d)...)
			}
			warnings = append(warnings, c.checkPublic(&d.Written).Warnings...)
		}
		written = drafts
		return c.publish(cl.R.Context(), cl.Op.ID, drafts)
	})
	if err != nil {
		return api.Notice{}, err
	}
	v, err := c.showNotice(cl, written[0].ID)
	v.Warnings = warnings
	if slices.Contains(b.To, notice.Customers) {
		v.AudienceGap = c.describeAudienceGap(v.Kind, notice.Customers, v.Corrections)
	}
	for _, d := range written[1:] {
		v.Others = append(v.Others, d.ID)
	}
	return v, err
}

func (c *Service) previewNotice(cl *core.Call, b api.NewNotice) (api.NoticePreview, error) {
	var v api.NoticePreview
	err := c.compose(cl, &b, true, func(t *topic, drafts []*draft, digest string) error {
		previews := slicesx.Map(drafts, func(d *draft) api.NoticePreview {
			p := c.previewDraft(t, d)
			p.Digest = digest
			if b.Text == "" {
				p.Warnings = append(t.warnOfUnknownCustomers(d), askForReason(&d.Written)...)
			}
			p.Warnings = append(p.Warnings, c.checkPublic(&d.Written).List("The notice")...)
			return p
		})
		v = previews[0]
		v.Others = previews[1:]
		if slices.Contains(b.To, notice.Customers) {
			v.Untold = c.records.untold(t.dir, thread.IDs(t.Restrictions), slicesx.Map(t.addresses, func(a *addressee) string { return a.Org }))
			v.AudienceGap = c.describeAudienceGap(v.Kind, notice.Customers, thread.IDs(t.Restrictions))
		}
		return nil
	})
	return v, err
}

func (c *Service) previewDraft(t *topic, d *draft) api.NoticePreview {
	v := api.NoticePreview{
		Kind:       d.Kind,
		Audience:   d.Audience,
		Public:     d.Public,
		Exercise:   d.Exercise,
		Recipients: d.Count,
		ByAudience: map[string]int{},
		Addresses:  map[string]string{},
		Needs:      d.Needs,
		Questions:  questions(&d.Written),
	}
	v.Subject, v.Text = c.shown(&d.Written, d.to)
	if ids := t.stillInForce(d); len(ids) > 0 {
		v.Questions = append(v.Questions, "These corrections are still active: "+strings.Join(ids, ", ")+". Are you sure that the recipients need no notice when they end?")
	}
	for i, r := range d.to {
		v.ByAudience[r.Audience]++
		if i < maxListed {
			v.Contacts = append(v.Contacts, r.Contact)
		}
		if i < maxListed && notice.IsAddressee(r.Contact) {
			v.Addresses[r.Contact] = r.Channels[0].Address
		}
		if !d.Exercise && c.awaitsMailServer(d.Kind, &r) {
			v.NeedsMailServer = true
		} else {
			v.Trouble = append(v.Trouble, c.listTroubles(t, d, &r)...)
		}
	}
	v.Trouble = v.Trouble[:min(len(v.Trouble), maxListed)]
	return v
}

// listTroubles returns the channels on which a draft would probably not reach a recipient.
func (c *Service) listTroubles(t *topic, d *draft, r *thread.Recipient) (troubles []api.NoticeDelivery) {
	for _, ch := range r.Channels {
		x := api.NoticeDelivery{Contact: r.Contact, Audience: r.Audience, Channel: ch.Kind, State: notice.Failed, Cause: c.trouble(r.Contact, &ch)}
		if d.Exercise && !ch.Exercise {
			x.State = notice.Held
			x.Cause = "the notice is part of an exercise, and this channel does not have exercise: true in the plan"
		}
		if ch.Personal != "" {
			x.Address = ch.Address
		}
		if x.Cause != "" {
			x.Phone = t.dir.phone(r.Contact)
			troubles = append(troubles, x)
		}
	}
	return troubles
}

// questions returns what an operator has to consider before a notice is released.
func questions(n *notice.Written) []string {
	if !notice.Outside(n.Audience) || n.Audience == notice.Authorities && !n.Public {
		return nil
	}
	return []string{"Are you sure that the text does not teach a reader how to repeat the attack?"}
}

// askForReason returns a warning if an unsent notice does not tell a customer why its users are blocked.
func askForReason(n *notice.Written) []string {
	if n.Shown == nil || !n.Shown.LacksReason {
		return nil
	}
	return []string{"The notice does not say why these users are blocked. Edit its text, or send it with a public reason."}
}
