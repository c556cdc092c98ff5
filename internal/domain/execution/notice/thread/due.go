package thread

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// AutoReleaseAfter is how long a message to customers waits if a playbook releases it. Callers learn
// of a stop from the refusal, so one that is soon taken back need not alarm anyone.
const AutoReleaseAfter = 2 * time.Minute

// Heard is where a contact stands in a thread.
type Heard struct {
	Party
	Notice      *notice.Notice   // the latest that it got
	Index       int              // among that notice's recipients
	Corrections []string         // that it has heard of since its first message
	situation   string           // of the latest message that Andon wrote; "": an operator's was later
	named       []string         // the models that its messages have named
	got         []*notice.Notice // the newest first, back to the latest that Andon wrote

	requests []*incident.PartnerRequest // what it was asked to stop, if it is a partner
}

// listing returns the latest message that has described any of the restrictions to the contact, or nil.
func (h *Heard) listing(all []*Restriction) *notice.Notice {
	return slicesx.Find(h.got, func(n *notice.Notice) bool { return n.Situation != "" || lists(n, all) })
}

// Over reports whether the contact has got the last message.
func (h *Heard) Over() bool { return h.Notice.Kind == notice.Last }

// Told has what the contacts have heard, by contact and Party.Thread. The status page is the
// contact "".
type Told map[[2]string]*Heard

// Add adds a released notice. Notices must be added in the order of their release.
func (t Told) Add(n *notice.Notice, recipients []Party) {
	if n.Public {
		recipients = append(slices.Clip(recipients), Party{Audience: notice.Public, Thread: n.Thread})
	}
	for i, p := range recipients {
		key := [2]string{p.Contact, p.Thread}
		h := &Heard{p, n, i, n.Corrections, n.Situation, n.Models, []*notice.Notice{n}, nil}
		if n.Request != nil {
			h.requests = append(h.requests, n.Request)
		}
		if was := t[key]; was != nil && !was.Over() {
			h.requests = slices.Concat(was.requests, h.requests)
			h.named = slicesx.Union(was.named, h.named)
			if n.Situation == "" {
				h.got = append(h.got, was.got...)
			}
			if was.Follows && !p.Follows {
				h.Party, h.Corrections = was.Party, nil
			}
			if n.Situation == "" && h.Audience != notice.Customers {
				h.situation = was.situation
			}
			if !slices.Equal(h.Corrections, was.Corrections) {
				h.Corrections = slicesx.Union(was.Corrections, h.Corrections)
			}
		}
		t[key] = h
	}
}

// Open returns those who have not got the last message, by name.
func (t Told) Open() []*Heard {
	return slices.SortedFunc(func(yield func(*Heard) bool) {
		for _, h := range t {
			if !h.Over() && !yield(h) {
				return
			}
		}
	}, func(a, b *Heard) int {
		return cmp.Or(cmp.Compare(a.Contact, b.Contact), cmp.Compare(a.Thread, b.Thread))
	})
}

// Message is a notice that is due.
type Message struct {
	Audience, Kind string
	Parties        []Party // none for the status page
	Restrictions   []*Restriction
	Before         *notice.Notice // what an update is compared with; nil: nothing
	Situation      string         // digest of what it says about them
	Needs          int            // operators who have to release it
	Unlisted       bool           // a last message that does not list the restrictions, since no earlier one did
	Timed          bool           // it is released after AutoReleaseAfter without them
	Resumes        []string       // the models that a partner may serve again
}

// Due returns the messages that bring every contact up to date. Contacts that get the same text
// share one.
func Due(s *Situation, told Told) []Message {
	d := &drafts{Situation: s, told: told, byText: map[string]*Message{}, digests: map[string]string{}, news: map[comparison]string{}}
	planned, open, latest := s.parties(), map[string]bool{}, map[string]*Heard{}
	byName := map[string]*Party{}
	for i := range planned {
		byName[planned[i].Contact] = &planned[i]
	}
	for _, h := range told {
		if was := latest[h.Contact]; was == nil || was.Notice.Order < h.Notice.Order {
			latest[h.Contact] = h
		}
	}
	staffKnows := false // someone who comes on call later joins with the next message
	for _, h := range told.Open() {
		open[h.Contact] = true
		if !d.follow(h, byName[h.Contact]) && h.Audience == notice.Staff && h.situation != "" {
			staffKnows = true
		}
	}
	for _, p := range planned {
		if s.Quiet || open[p.Contact] || staffKnows && p.Audience == notice.Staff {
			continue
		}
		hits := s.ListAffecting(p, told)
		over := latest[p.Contact]
		if len(hits) > 0 && (over == nil || changedSince(hits, over)) {
			d.add(notice.First, p, s.Offered(hits, p), nil, false)
		}
	}
	out := make([]Message, 0, len(d.byText))
	for _, key := range slices.Sorted(maps.Keys(d.byText)) {
		out = append(out, *d.byText[key])
	}
	return out
}

func changedSince(all []*Restriction, h *Heard) bool {
	return slices.ContainsFunc(all, func(r *Restriction) bool { return r.Changed.After(h.Notice.WrittenAt) })
}

// drafts collects the messages that are due.
type drafts struct {
	*Situation
	told    Told
	byText  map[string]*Message
	digests map[string]string     // by the ids and fallbacks of restrictions
	news    map[comparison]string // what an update says has changed
}

// comparison is an earlier message, and the key of the one that follows it.
type comparison struct {
	before *notice.Notice
	next   string
}

// follow adds what is due for a contact that has been told, and reports whether anything is. planned
// is the contact as the plan has it now, or nil.
func (d *drafts) follow(h *Heard, planned *Party) bool {
	if len(h.requests) > 0 && !h.Follows {
		return d.followPartner(h)
	}
	p, known := h.Party, h.Corrections
	before := h.listing(d.Restrictions)
	knowsAccess := len(listShownAccess(before)) > 0
	if !p.Follows && !d.Quiet && planned != nil && len(d.hits(planned, nil)) > 0 {
		p, known = *planned, nil
		p.Thread = h.Thread
	} else if len(p.Orgs) == 0 && planned != nil && knowsAccess { // an operator named it
		p.Orgs = planned.Orgs
		p.Models = planned.Models
	}
	p.Follows = p.Follows && !d.Removed[p.Contact]
	hits := slices.DeleteFunc(d.hits(&p, known), func(r *Restriction) bool { return knowsAccess && h.isOfUnusedModels(r, p) })
	hits = d.Narrow(d.Offered(hits, p), d.told, p)
	switch {
	case len(hits) == 0 && !d.Closed && d.awaitsGateway(&p, len(known) > 0):
		return false // A last message would be wrong as soon as a gateway applies that restriction.
	case len(hits) == 0 && (d.Closed || h.situation != "" || changedSince(d.Restrictions, h)):
		reader := p
		if len(p.Orgs) == 0 && planned != nil && IsCaller(p.Audience) { // an operator named it
			reader = *planned
		}
		about := d.listExperienced(p, known, before)
		about = slices.DeleteFunc(about, func(r *Restriction) bool { return r.isAboutOthers(reader) }) // an operator wrote to several orgs at once
		d.add(notice.Last, p, d.AsApplied(about, reader), nil, len(about) > 0 && p.Audience != notice.Staff && p.Audience != notice.Public && h.listing(about) == nil)
	case len(hits) > 0 && p.Audience == notice.Public:
		hits = asAnnounced(hits, h)
		if !d.outdated(h, hits) {
			return false
		}
		d.add(notice.Update, p, hits, cmp.Or(before, h.Notice), false)
	case len(hits) == 0 || !p.Follows:
		return false
	case len(d.listChangedAccess(before, hits)) > 0 && (h.situation != "" || changedSince(d.Restrictions, h)):
		d.addChange(p, planned, known, hits, before)
	case hasNothingElseToSay(before, p.Audience, hits) || d.digest(hits) == h.situation || d.repeats(h.Notice, p.Audience, hits):
		return false
	case h.situation == "" && p.Audience == notice.Customers && !changedSince(d.Restrictions, h): // an operator has told them
		return false
	case p.Audience == notice.Customers && h.Notice.Kind == notice.First && !changedSince(d.Restrictions, h) &&
		d.digest(d.Offered(d.hits(&p, nil), p)) == h.situation:
		return false // The first notice is still current. Restrictions that affected none of their requests wait for the next update.
	default:
		d.addChange(p, planned, known, hits, before)
	}
	return true
}

// listExperienced returns the restrictions that a party has heard of, or has met without a message of their own.
func (d *drafts) listExperienced(p Party, known []string, before *notice.Notice) []*Restriction {
	return slicesx.Filter(d.Restrictions, func(r *Restriction) bool { return slices.Contains(known, r.ID) || d.hasAppliedUntold(r, p, before) })
}

// addChange adds an update that is compared with an earlier message, which may be nil. If a stage has restored all of a
// customer's access, it adds the last message instead, provided that a new thread would begin if the stage closed.
func (d *drafts) addChange(p Party, planned *Party, known []string, hits []*Restriction, before *notice.Notice) {
	if areSuspended(hits) && !d.Quiet && planned != nil && len(d.hits(planned, nil)) > 0 {
		about := slicesx.Filter(d.listExperienced(p, known, before), func(r *Restriction) bool { return r.Ended && !r.isAboutOthers(p) })
		for _, r := range hits {
			suspended := *r
			suspended.mayResume = true
			about = append(about, &suspended)
		}
		d.add(notice.Last, p, d.AsApplied(about, p), nil, false)
		return
	}
	if before != nil && before.Situation == "" && d.omits(before, hits) { // an operator wrote to several orgs at once
		before = nil
	}
	d.add(notice.Update, p, hits, before, false)
}

// asAnnounced leaves out that a lifting was taken back if the status page does not speak of one.
func asAnnounced(all []*Restriction, page *Heard) []*Restriction {
	if slices.ContainsFunc(page.got, func(n *notice.Notice) bool {
		return shownBy(n, nil).Stages || n.Situation == "" && page.listing(all) != n // an operator's own words may
	}) {
		return all
	}
	out := slices.Clone(all)
	for i, r := range all {
		if r.Withdrawn && len(r.Returned) == 0 {
			out[i] = new(*r)
			out[i].Withdrawn = false
		}
	}
	return out
}

// outdated reports whether the restrictions in force differ from what the status page says. An operator's own
// words are outdated only when one of their restrictions has ended, or is being lifted in stages.
func (d *drafts) outdated(page *Heard, hits []*Restriction) bool {
	last := page.Notice
	switch {
	case last.Situation != "":
		return last.Situation != d.digest(hits) && !d.repeats(last, notice.Public, hits)
	case page.listing(d.Restrictions) == last:
		return changedSince(d.Restrictions, page) && d.differs(last, notice.Public, hits)
	}
	return slices.ContainsFunc(d.Restrictions, func(r *Restriction) bool {
		return slices.Contains(last.Corrections, r.ID) && r.Changed.After(last.WrittenAt) && (r.Ended || r.Withdrawn || len(r.Returned) > 0)
	})
}

// digest identifies what a message says about restrictions. It is never "".
func (d *drafts) digest(all []*Restriction) string {
	all = slicesx.Map(all, (*Restriction).withAllNames)
	var ids strings.Builder
	ids.WriteString(strings.Join(IDs(all), " "))
	for _, r := range all {
		ids.WriteString("\n" + fmt.Sprint(r.Instead, r.back(), r.widestStage(), len(r.orgs) > 0, r.Withdrawn, r.Ended, r.versionWithheld))
	}
	if d.digests[ids.String()] == "" {
		h := sha256.New()
		for _, r := range all {
			r = r.withoutOthersStages()
			fmt.Fprintln(h, r.ID, legacyWhat(r), r.ExpiresAt.Unix(), r.PublicReason, r.Instead) // The digest is stored, so its wording is frozen.
			if fewer(r) != "" {
				fmt.Fprintln(h, r.TakenOut)
			}
		}
		d.digests[ids.String()] = hex.EncodeToString(h.Sum(nil)[:12])
	}
	return d.digests[ids.String()]
}

func (d *drafts) add(kind string, p Party, about []*Restriction, before *notice.Notice, unlisted bool) {
	about = d.Narrow(about, d.told, p)
	digest := d.digest(about)
	if mayResume(about) { // If an operator discards this draft, the end of the restoration still sends a last message.
		digest += "-staged"
	}
	key := fmt.Sprint(slices.Index(notice.Audiences, p.Audience), kind, digest, unlisted) + DescribeNames(about)
	for i := 0; kind == notice.Last && i < len(about); i++ {
		key += "\n" + Times(about[i].applied()) + fmt.Sprint(about[i].continues)
	}
	if before != nil {
		c := comparison{before, key + fmt.Sprint(d.listChangedAccess(before, about))}
		if d.news[c] == "" {
			f := d.Fields(p.Audience, kind, about, before)
			d.news[c] = fmt.Sprintf("%q %q", []string(f.What), []string(f.Changes))
		}
		key += d.news[c]
	}
	m := d.byText[key]
	if m == nil {
		m = &Message{Audience: p.Audience, Kind: kind, Restrictions: about, Before: before, Situation: digest, Unlisted: unlisted}
		d.byText[key] = m
		isAllClear := kind == notice.Last && !mayResume(about)
		if !isAllClear || p.Audience == notice.Authorities || p.Audience == notice.Public {
			m.Needs, m.Timed = d.FindRelease(p.Audience)
		}
	}
	if p.Contact != "" {
		m.Parties = append(m.Parties, p)
	}
}

// FindRelease returns how many operators have to approve a message about active restrictions to an audience, and
// whether it is sent after AutoReleaseAfter without them.
func (s *Situation) FindRelease(audience string) (approvals int, isTimed bool) {
	switch {
	case audience == notice.Authorities:
		return 2, false
	case audience == notice.Staff:
		return 0, false
	case audience == notice.Customers:
		return 1, s.AutoRelease && !s.Confidential
	case audience == notice.Public, s.Confidential:
		return 1, false
	}
	return 0, false
}

// Offered returns restrictions as the parties meet them: without the fallbacks that other corrections withhold
// from all of them, and with the stages of a restoration judged for their orgs.
func (s *Situation) Offered(all []*Restriction, parties ...Party) []*Restriction {
	var orgs []string
	for _, p := range parties {
		if orgs = append(orgs, p.Orgs...); len(p.Orgs) == 0 {
			orgs = append(orgs, "")
		}
	}
	out := slices.Clone(all)
	for i, r := range all {
		left := slices.DeleteFunc(slices.Clone(r.Instead), func(model string) bool {
			return s.Withholds != nil && !slices.ContainsFunc(orgs, func(org string) bool { return !s.Withholds(&r.Correction, org, model) })
		})
		var reached []string
		if (len(r.Returned) > 0 || r.Withdrawn) && !slices.Contains(orgs, "") {
			reached = slices.DeleteFunc(slices.Clone(orgs), func(org string) bool { return !r.Reaches(org) })
		}
		withheld := r.Params.Pin != "" && !r.Ended && s.WithholdsVersion != nil &&
			slices.ContainsFunc(orgs, func(org string) bool { return s.WithholdsVersion(&r.Correction, org) })
		if len(left) < len(r.Instead) || len(reached) > 0 || withheld {
			out[i] = new(*r)
			out[i].Instead, out[i].orgs, out[i].versionWithheld = left, reached, withheld
		}
	}
	return out
}

// IDs returns the ids of restrictions.
func IDs(all []*Restriction) (out []string) {
	return slicesx.Map(all, func(r *Restriction) string { return r.ID })
}
