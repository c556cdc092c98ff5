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

	"andon/notice"
)

// AutoReleaseAfter is how long a message to customers waits if a playbook releases it. Callers learn
// of a stop from the refusal, so one that is soon taken back need not alarm anyone.
const AutoReleaseAfter = 2 * time.Minute

// Heard is where a contact stands in a thread.
type Heard struct {
	Party
	Notice      *notice.Notice // the latest that it got
	Index       int            // among that notice's recipients
	Corrections []string       // that it has heard of since its first message
	situation   string         // of the latest message that Andon wrote; "": an operator's was later
	described   *notice.Notice // the latest that Andon wrote, which an update is compared with; nil: none
	texts       []string       // of the messages that operators and playbooks wrote
}

// gotList reports whether a message has described one of the restrictions to the contact.
func (h *Heard) gotList(all []*Restriction) bool {
	return h.described != nil || slices.ContainsFunc(all, func(r *Restriction) bool {
		does := Does(&r.Correction)
		return slices.ContainsFunc(h.texts, func(text string) bool { return strings.Contains(text, does) })
	})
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
		h := &Heard{p, n, i, n.Corrections, n.Situation, nil, nil}
		if n.Situation != "" {
			h.described = n
		} else {
			h.texts = []string{n.Text}
		}
		if was := t[key]; was != nil && !was.Over() {
			h.described, h.texts = cmp.Or(h.described, was.described), append(h.texts, was.texts...)
			if was.Follows && !p.Follows {
				h.Party, h.Corrections = was.Party, nil
			}
			if n.Situation == "" && h.Audience != notice.Customers {
				h.situation = was.situation
			}
			if !slices.Equal(h.Corrections, was.Corrections) {
				h.Corrections = union(was.Corrections, h.Corrections)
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
}

// Due returns the messages that bring every contact up to date. Contacts that get the same text
// share one.
func Due(s *Situation, told Told) []Message {
	d := &drafts{Situation: s, byText: map[string]*Message{}, digests: map[string]string{}, news: map[comparison]string{}}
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
		if hits, over := s.hits(&p, nil), latest[p.Contact]; len(hits) > 0 && (over == nil || changedSince(hits, over)) {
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
	p, known := h.Party, h.Corrections
	if !p.Follows && !d.Quiet && planned != nil && len(d.hits(planned, nil)) > 0 {
		p, known = *planned, nil
		p.Thread = h.Thread
	}
	hits := d.Offered(d.hits(&p, known), p)
	switch {
	case len(hits) == 0 && (d.Closed || h.situation != "" || changedSince(d.Restrictions, h)):
		about := slices.DeleteFunc(slices.Clone(d.Restrictions), func(r *Restriction) bool { return !slices.Contains(known, r.ID) })
		d.add(notice.Last, p, about, nil, len(about) > 0 && p.Audience != notice.Staff && p.Audience != notice.Public && !h.gotList(about))
	case len(hits) == 0 || !p.Follows || d.digest(hits) == h.situation:
		return false
	case h.situation == "" && p.Audience == notice.Customers && !changedSince(d.Restrictions, h): // an operator has told them
		return false
	default:
		d.add(notice.Update, p, hits, h.described, false)
	}
	return true
}

// digest identifies what a message says about restrictions. It is never "".
func (d *drafts) digest(all []*Restriction) string {
	ids := strings.Join(IDs(all), " ")
	for _, r := range all {
		ids += "\n" + strings.Join(r.Instead, " ")
	}
	if d.digests[ids] == "" {
		h := sha256.New()
		for _, r := range all {
			fmt.Fprintln(h, r.ID, what(r), r.ExpiresAt.Unix(), r.PublicReason, r.Instead)
			if fewer(r) != "" {
				fmt.Fprintln(h, r.TakenOut)
			}
		}
		d.digests[ids] = hex.EncodeToString(h.Sum(nil)[:12])
	}
	return d.digests[ids]
}

func (d *drafts) add(kind string, p Party, about []*Restriction, before *notice.Notice, unlisted bool) {
	digest := d.digest(about)
	key := fmt.Sprint(slices.Index(notice.Audiences, p.Audience), kind, digest, unlisted)
	if c := (comparison{before, key}); before != nil {
		if d.news[c] == "" {
			f := d.Fields(p.Audience, kind, about, before)
			d.news[c] = fmt.Sprintf("%q %q", []string(f.What), []string(f.Changes))
		}
		key += d.news[c]
	}
	m := d.byText[key]
	if m == nil {
		m = &Message{Audience: p.Audience, Kind: kind, Restrictions: about, Before: before, Situation: digest, Unlisted: unlisted}
		switch d.byText[key] = m; {
		case p.Audience == notice.Authorities:
			m.Needs = 2
		case p.Audience == notice.Public:
			m.Needs = 1
		case kind == notice.Last, p.Audience == notice.Staff:
		case p.Audience == notice.Customers:
			m.Needs, m.Timed = 1, d.AutoRelease && !d.Confidential
		case d.Confidential:
			m.Needs = 1
		}
	}
	if p.Contact != "" {
		m.Parties = append(m.Parties, p)
	}
}

// Offered returns restrictions without the fallbacks that other corrections withhold from all of the parties.
func (s *Situation) Offered(all []*Restriction, parties ...Party) []*Restriction {
	if s.Withholds == nil {
		return all
	}
	var orgs []string
	for _, p := range parties {
		if orgs = append(orgs, p.Orgs...); len(p.Orgs) == 0 {
			orgs = append(orgs, "")
		}
	}
	out := slices.Clone(all)
	for i, r := range all {
		left := slices.DeleteFunc(slices.Clone(r.Instead), func(model string) bool {
			return !slices.ContainsFunc(orgs, func(org string) bool { return !s.Withholds(&r.Correction, org, model) })
		})
		if len(left) < len(r.Instead) {
			out[i] = new(*r)
			out[i].Instead = left
		}
	}
	return out
}

// IDs returns the ids of restrictions.
func IDs(all []*Restriction) (out []string) {
	for _, r := range all {
		out = append(out, r.ID)
	}
	return out
}
