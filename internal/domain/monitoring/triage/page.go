package triage

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/authority"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// The limit on wakings. The night is that of the roster's time zone.
const (
	WakingsPerNight = 2
	nightFrom       = 22 // hour
	nightUntil      = 8

	// A case is not paged if another case of its incident was within this time, and was as severe.
	samePage = 5 * time.Minute
)

// Duty is who is on call by one roster.
type Duty struct {
	Roster, Team string
	Role         authority.Role
	Zone         *time.Location
	People       []string // names, the deputy last; not empty
	Gap          bool     // no one is on call, and People are the members of the team
}

// morning returns when the night ends; zero if it is day.
func (d *Duty) morning(now time.Time) time.Time {
	local := now.In(d.Zone)
	year, month, day := local.Date()
	switch {
	case local.Hour() >= nightFrom:
		day++
	case local.Hour() >= nightUntil:
		return time.Time{}
	}
	return time.Date(year, month, day, nightUntil, 0, 0, 0, d.Zone).UTC()
}

// Page is a message for one person.
type Page struct {
	Key        string    `json:"key"` // of its alert; each page has its own
	Roster     string    `json:"roster"`
	Team       string    `json:"team"`
	Person     string    `json:"person"`
	Deputy     string    `json:"deputy,omitempty"`     // whom to call if the person does not answer
	InsteadOf  string    `json:"instead_of,omitempty"` // who is on call, and has been woken often enough
	Morning    time.Time `json:"morning,omitzero"`     // when the night ends; zero: it is day
	Held       bool      `json:"held,omitzero"`        // it is not sent, but named in the morning message
	OverBudget bool      `json:"over_budget,omitzero"` // everyone has been woken often enough
}

// Wakes reports whether the page counts towards the limit.
func (p *Page) Wakes() bool { return !p.Morning.IsZero() && !p.Held }

// text says whom the page is for. The ledger does not know whether it was sent, or has arrived.
func (p *Page) text() string {
	switch {
	case p.Held:
		return "the page is postponed to the morning summary for on-call roster " + p.Roster
	case p.InsteadOf != "":
		return "a page is due for " + p.Person + " instead of " + p.InsteadOf + ", who has reached tonight's limit on pages"
	}
	return "a page is due for " + p.Person
}

// addressed puts whom a message is for before it.
func (p *Page) addressed(text string) string {
	to := "Page for " + p.Person
	if p.Deputy != "" {
		to += " (deputy " + p.Deputy + ")"
	}
	if p.InsteadOf != "" {
		to += ", because " + p.InsteadOf + " was already paged twice tonight"
	}
	return to + ": " + text + "."
}

// nightPage is a page that was sent or held in a night.
type nightPage struct {
	Page
	caseID string
	cause  string // the trigger, or else the case
}

// page records a page of a case.
func (s *State) page(w *watch, level incident.Severity, p Page, at time.Time) {
	w.paged, w.lastPage, w.pagedAt, w.pagedLevel = w.paged+1, p, at, level
	n := nightPage{p, w.id, w.id}
	if len(w.kinds) > 0 && w.kinds[0].Trigger() != "" {
		n.cause = "trigger " + w.kinds[0].Trigger()
	}
	if p.Held {
		s.held = append(s.held, n)
		return
	}
	w.pages = append(w.pages, p.Key)
	if p.Wakes() {
		s.wakings = append(slices.DeleteFunc(s.wakings, func(o nightPage) bool { return at.Sub(o.Morning) > staleAfter }), n)
	}
}

// Woken returns how often a person has been woken in the night that it is now.
func (s *State) Woken(person string, now time.Time) (n int) {
	for i := range s.wakings {
		if w := &s.wakings[i]; w.Person == person && now.Before(w.Morning) {
			n++
		}
	}
	return n
}

// round addresses the pages of one call of Due, which count before they are in the ledger.
type round struct {
	*State
	*Situation
	duties    []Duty
	read      bool
	woken     map[string]int
	incidents map[[2]string]incident.Severity // the worst that was paged, by incident and roster
}

// duty returns the roster that fits best: one of the team, with a person on call, for responders. It
// is nil if there is none.
func (r *round) duty(team string) (best *Duty) {
	if !r.read {
		r.duties, r.read = r.Duties(), true
	}
	most := -1
	for i := range r.duties {
		d, fit := &r.duties[i], 0
		for _, has := range []bool{!d.Gap, d.Team == team, d.Role == authority.Responder} {
			if fit *= 2; has {
				fit++
			}
		}
		if fit > most {
			best, most = d, fit
		}
	}
	return best
}

// candidate is a person who can be paged.
type candidate struct {
	name string
	duty *Duty
}

func peopleOf(d *Duty) (out []candidate) {
	return slicesx.Map(d.People, func(name string) candidate { return candidate{name, d} })
}

func (r *round) commanders() (out []candidate) {
	for i := range r.duties {
		if d := &r.duties[i]; d.Role == authority.Commander {
			out = append(out, peopleOf(d)...)
		}
	}
	return out
}

func without(all []candidate, name string) []candidate {
	return slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return c.name == name })
}

// address adds the pages to a message, and reports whether there is a roster to page.
func (r *round) address(t *Told) bool {
	w := paged.Get(&r.cases, t.Case)
	d := r.duty(w.owner(r.Plan))
	if d == nil {
		return false
	}
	if (!t.grown() || t.onlyAgain()) && r.pagedAlready(t, d) {
		return true
	}
	urgent := !incident.Sev2.Worse(t.Level)
	if _, threat := w.deadline(r.Plan); t.Deadline != nil && !w.public() { // strangers must not decide who is woken
		urgent = urgent || threat.Severity <= 2
	}
	add := func(order []candidate) {
		if len(order) > 0 {
			p := r.pick(order, urgent)
			p.Key = t.Case + "/" + strconv.Itoa(w.paged+len(t.Pages)+1)
			t.Pages = append(t.Pages, p)
		}
	}
	onCall := peopleOf(d)
	if !t.has(WhyOverdue) {
		add(slices.Concat(onCall, r.commanders()))
		return true
	}
	// Who was paged has not answered: the next one is, and a commander. A case that is overdue when it
	// opens goes to the one on call first.
	if next := without(onCall, w.lastPage.Person); len(next) > 0 {
		onCall = next
	}
	add(onCall)
	add(without(r.commanders(), t.Pages[0].Person))
	return true
}

// public reports whether anyone could have sent all signals of the case.
func (w *watch) public() bool {
	return !slices.ContainsFunc(w.kinds, func(k Kind) bool {
		t, _ := signaltype.Find(k.Type)
		return !t.Public
	})
}

// pagedAlready reports whether the roster has just been paged about the incident of a case.
func (r *round) pagedAlready(t *Told, d *Duty) bool {
	in := r.Book.Root(r.Book.Case(t.Case).Incident)
	if in == nil {
		return false
	}
	key := [2]string{in.ID, d.Roster}
	if level := r.incidents[key]; level != "" && !t.Level.Worse(level) {
		return true
	}
	r.incidents[key] = t.Level
	return slices.ContainsFunc(in.Cases, func(id string) bool {
		w := paged.Get(&r.cases, id)
		return w != nil && id != t.Case && w.lastPage.Roster == d.Roster && r.Now.Sub(w.pagedAt) < samePage && !t.Level.Worse(w.pagedLevel)
	})
}

// pick returns the page for the first person in order who may be disturbed. If no one may, it is for
// the first.
func (r *round) pick(order []candidate, urgent bool) Page {
	at := 0
	if urgent {
		at = slices.IndexFunc(order, func(c candidate) bool {
			return c.duty.morning(r.Now).IsZero() || r.Woken(c.name, r.Now)+r.woken[c.name] < WakingsPerNight
		})
	}
	to := order[max(at, 0)]
	p := Page{Roster: to.duty.Roster, Team: to.duty.Team, Person: to.name, Morning: to.duty.morning(r.Now), OverBudget: at < 0}
	p.Held = !urgent && !p.Morning.IsZero()
	if at > 0 {
		p.InsteadOf = order[0].name
	}
	if last := to.duty.People[len(to.duty.People)-1]; last != to.name {
		p.Deputy = last
	} else if others := without(without(r.commanders(), to.name), p.InsteadOf); len(others) > 0 {
		p.Deputy = others[0].name
	}
	if p.Wakes() {
		r.woken[to.name]++
	}
	return p
}

// Morning records the message at the end of a roster's night.
type Morning struct {
	Roster string    `json:"roster"`
	Until  time.Time `json:"until"`           // the end of that night
	Cases  []string  `json:"cases,omitempty"` // whose pages were held, and that are still being worked on
	UsedUp []UsedUp  `json:"used_up,omitempty"`
	Page   *Page     `json:"page,omitempty"` // missing: there is nothing to say, or no roster
}

// UsedUp says what has used up the wakings of a person.
type UsedUp struct {
	Person string   `json:"person"`
	Causes []string `json:"causes"` // for each waking: "trigger NAME", or the id of the case
}

// Kind returns the entry's type.
func (*Morning) Kind() string { return "paging.morning" }

func (x *Morning) fold(s *State, _ *incident.Book, _ incident.Meta) (func(), error) {
	return func() {
		over := func(p nightPage) bool { return p.Roster == x.Roster && !p.Morning.After(x.Until) }
		s.held, s.wakings = slices.DeleteFunc(s.held, over), slices.DeleteFunc(s.wakings, over)
	}, nil
}

// Text describes what happened.
func (x *Morning) Text() string {
	var parts []string
	if len(x.Cases) > 0 {
		parts = append(parts, "pages about "+words.Plural(int64(len(x.Cases)), "case")+" were postponed until morning ("+someOf(x.Cases)+")")
	}
	for _, u := range x.UsedUp {
		parts = append(parts, u.Person+" was paged "+strconv.Itoa(len(u.Causes))+" times by "+someOf(slices.Compact(slices.Sorted(slices.Values(u.Causes)))))
	}
	return "overnight summary for on-call roster " + x.Roster + ": " + cmp.Or(strings.Join(parts, "; "), "none of the postponed cases still needs triage")
}

// Messages returns the morning message.
func (x *Morning) Messages(*incident.Book) []Message {
	if x.Page == nil {
		return nil
	}
	return []Message{{Event: EventPage, Key: x.Page.Key, Text: x.Page.addressed(x.Text()), Page: x.Page}}
}

// mornings returns an event for each roster whose night is over, if pages were held or a person's
// wakings used up.
func (r *round) mornings() (out []Event) {
	nights := map[string]*Morning{}
	teams := map[string]string{}
	of := func(p *nightPage) *Morning {
		if nights[p.Roster] == nil {
			nights[p.Roster], teams[p.Roster] = &Morning{Roster: p.Roster}, p.Team
		}
		m := nights[p.Roster]
		m.Until = timex.Later(m.Until, p.Morning)
		return m
	}
	for i := range r.held {
		if p := &r.held[i]; !r.Now.Before(p.Morning) {
			if m := of(p); r.open[p.caseID] != nil && !slices.Contains(m.Cases, p.caseID) {
				m.Cases = append(m.Cases, p.caseID)
			}
		}
	}
	type night struct {
		person string
		ends   int64
	}
	causes := map[night][]string{}
	var usedUp []*nightPage
	for i := range r.wakings {
		if p := &r.wakings[i]; !r.Now.Before(p.Morning) {
			n := night{p.Person, p.Morning.Unix()}
			if causes[n] = append(causes[n], p.cause); len(causes[n]) == WakingsPerNight {
				usedUp = append(usedUp, p)
			}
		}
	}
	for _, p := range usedUp {
		m := of(p)
		m.UsedUp = append(m.UsedUp, UsedUp{p.Person, causes[night{p.Person, p.Morning.Unix()}]})
	}
	for _, roster := range slices.Sorted(maps.Keys(nights)) {
		m, d := nights[roster], r.duty(teams[roster])
		if i := slices.IndexFunc(r.duties, func(d Duty) bool { return d.Roster == roster }); i >= 0 {
			d = &r.duties[i]
		}
		if d != nil && len(m.Cases)+len(m.UsedUp) > 0 {
			if !d.morning(r.Now).IsZero() {
				continue // the control plane was away all day, and this wakes no one
			}
			p := r.pick(peopleOf(d), false)
			p.Key, m.Page = "morning/"+roster+"/"+m.Until.Format(time.DateOnly), &p
		}
		out = append(out, m)
	}
	return out
}
