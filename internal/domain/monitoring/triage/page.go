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

// These constants limit how often a person is woken at night. The night is in the roster's time zone.
const (
	WakingsPerNight = 2
	nightStartHour  = 22
	nightEndHour    = 8

	// A case causes no page if an equally severe case of its incident caused one within this time.
	duplicatePageWindow = 5 * time.Minute
)

// Duty says who is on call in one roster.
type Duty struct {
	Roster, Team string
	Role         authority.Role
	Zone         *time.Location
	People       []string // People has at least one name, and the deputy comes last.
	Gap          bool     // Gap means that nobody is on call, so People lists the members of the team.
}

// findNightEnd returns when the current night ends, or the zero time during the day.
func (d *Duty) findNightEnd(now time.Time) time.Time {
	local := now.In(d.Zone)
	year, month, day := local.Date()
	switch {
	case local.Hour() >= nightStartHour:
		day++
	case local.Hour() >= nightEndHour:
		return time.Time{}
	}
	return time.Date(year, month, day, nightEndHour, 0, 0, 0, d.Zone).UTC()
}

// Page is a message for one person.
type Page struct {
	Key        string    `json:"key"` // Key identifies the page's own alert.
	Roster     string    `json:"roster"`
	Team       string    `json:"team"`
	Person     string    `json:"person"`
	Deputy     string    `json:"deputy,omitempty"`     // Deputy is whom to call if Person does not respond.
	InsteadOf  string    `json:"instead_of,omitempty"` // InsteadOf is on call, but has reached tonight's limit.
	Morning    time.Time `json:"morning,omitzero"`     // Morning is when the night ends. It is zero during the day.
	Held       bool      `json:"held,omitzero"`        // Held means that the page is postponed to the morning summary.
	OverBudget bool      `json:"over_budget,omitzero"` // OverBudget means that everyone has reached tonight's limit.
}

// Wakes reports whether the page counts toward WakingsPerNight.
func (p *Page) Wakes() bool { return !p.Morning.IsZero() && !p.Held }

// describeRecipient says whom the page is for. It says that the page is due, because the ledger does not know whether
// it was delivered.
func (p *Page) describeRecipient() string {
	switch {
	case p.Held:
		return "the page is postponed to the morning summary for on-call roster " + p.Roster
	case p.InsteadOf != "":
		return "a page is due for " + p.Person + " instead of " + p.InsteadOf + ", who has reached tonight's limit on pages"
	}
	return "a page is due for " + p.Person
}

// prefixRecipient returns the text of a page, which starts with its recipient.
func (p *Page) prefixRecipient(text string) string {
	to := "Page for " + p.Person
	if p.Deputy != "" {
		to += " (deputy " + p.Deputy + ")"
	}
	if p.InsteadOf != "" {
		to += ", because " + p.InsteadOf + " was already paged twice tonight"
	}
	return to + ": " + text + "."
}

// nightPage is a page that was sent or postponed at night.
type nightPage struct {
	Page
	caseID string
	cause  string // cause names the trigger, or the case if there is no trigger.
}

// recordPage records a page about a case.
func (s *State) recordPage(cs *caseState, level incident.Severity, p Page, at time.Time) {
	cs.pageCount++
	cs.lastPage = p
	cs.pagedAt = at
	cs.pagedLevel = level
	n := nightPage{p, cs.id, cs.id}
	if len(cs.kinds) > 0 && cs.kinds[0].Trigger() != "" {
		n.cause = "trigger " + cs.kinds[0].Trigger()
	}
	if p.Held {
		s.postponed = append(s.postponed, n)
		return
	}
	cs.openPages = append(cs.openPages, p.Key)
	if p.Wakes() {
		s.wakings = append(slices.DeleteFunc(s.wakings, func(o nightPage) bool {
			return at.Sub(o.Morning) > staleAfter
		}), n)
	}
}

// Woken returns how often a person has been woken in the current night.
func (s *State) Woken(person string, now time.Time) (n int) {
	for i := range s.wakings {
		if w := &s.wakings[i]; w.Person == person && now.Before(w.Morning) {
			n++
		}
	}
	return n
}

// pagingRound chooses the recipients of the pages in one call of Due. These pages count toward the limits even though
// they are not in the ledger yet.
type pagingRound struct {
	*State
	*Situation
	duties       []Duty
	dutiesLoaded bool
	woken        map[string]int
	pagedLevels  map[[2]string]incident.Severity // pagedLevels is the highest severity paged, by incident and roster.
	pagedCases   []string                        // pagedCases have a page in this round that is not postponed.
}

// chooseRoster returns the best roster for a team's case, or nil if there is no roster. In order of importance, it
// prefers a roster that has a person on call, that belongs to the team, and that is for responders.
func (r *pagingRound) chooseRoster(team string) (best *Duty) {
	if !r.dutiesLoaded {
		r.duties = r.Duties()
		r.dutiesLoaded = true
	}
	bestScore := -1
	for i := range r.duties {
		d := &r.duties[i]
		score := 0
		for _, has := range []bool{!d.Gap, d.Team == team, d.Role == authority.Responder} {
			score *= 2
			if has {
				score++
			}
		}
		if score > bestScore {
			best = d
			bestScore = score
		}
	}
	return best
}

// candidate is a person who can be paged.
type candidate struct {
	name string
	duty *Duty
}

func listCandidates(d *Duty) (out []candidate) {
	return slicesx.Map(d.People, func(name string) candidate { return candidate{name, d} })
}

func (r *pagingRound) listCommanders() (out []candidate) {
	for i := range r.duties {
		if d := &r.duties[i]; d.Role == authority.Commander {
			out = append(out, listCandidates(d)...)
		}
	}
	return out
}

func excludePerson(all []candidate, name string) []candidate {
	return slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return c.name == name })
}

// addPages adds the pages to an alert, and reports whether there is a roster to page.
func (r *pagingRound) addPages(t *Told) bool {
	cs := paged.Get(&r.cases, t.Case)
	d := r.chooseRoster(cs.findOwner(r.Plan))
	if d == nil {
		return false
	}
	if (!t.needsOwnAlert() || t.isOnlyRecurrence()) && r.wasIncidentPaged(t, d) {
		return true
	}
	if t.isOnlyGrowth() && r.wasProblemPaged(t.Case) {
		return true
	}
	urgent := !incident.Sev2.Worse(t.Level)
	// The public must not be able to wake anybody, so a threat's severity is ignored for a case of public signals.
	if _, threat := cs.findDeadline(r.Plan); t.Deadline != nil && !cs.hasOnlyPublicSignals() {
		urgent = urgent || threat.Severity <= 2
	}
	add := func(candidates []candidate) {
		if len(candidates) > 0 {
			p := r.choosePage(candidates, urgent)
			p.Key = t.Case + "/" + strconv.Itoa(cs.pageCount+len(t.Pages)+1)
			t.Pages = append(t.Pages, p)
			if !p.Held {
				r.pagedCases = append(r.pagedCases, t.Case)
			}
		}
	}
	onCall := listCandidates(d)
	if !t.hasReason(WhyOverdue) {
		add(slices.Concat(onCall, r.listCommanders()))
		return true
	}
	// The person who was paged has not responded, so the next person and a commander are paged. A case that is
	// already overdue when it opens goes to the person on call first.
	if next := excludePerson(onCall, cs.lastPage.Person); len(next) > 0 {
		onCall = next
	}
	add(onCall)
	add(excludePerson(r.listCommanders(), t.Pages[0].Person))
	return true
}

// hasOnlyPublicSignals reports whether anyone could have sent all signals of the case.
func (cs *caseState) hasOnlyPublicSignals() bool {
	return !slices.ContainsFunc(cs.kinds, func(k Kind) bool {
		t, _ := signaltype.Find(k.Type)
		return !t.Public
	})
}

// wasIncidentPaged reports whether the roster has just been paged about the incident of a case. It also remembers
// this page for the rest of the round.
func (r *pagingRound) wasIncidentPaged(t *Told, d *Duty) bool {
	in := r.Book.Root(r.Book.Case(t.Case).Incident)
	if in == nil {
		return false
	}
	key := [2]string{in.ID, d.Roster}
	if level := r.pagedLevels[key]; level != "" && !t.Level.Worse(level) {
		return true
	}
	r.pagedLevels[key] = t.Level
	return slices.ContainsFunc(in.Cases, func(id string) bool {
		cs := paged.Get(&r.cases, id)
		return cs != nil && id != t.Case && cs.lastPage.Roster == d.Roster &&
			r.Now.Sub(cs.pagedAt) < duplicatePageWindow && !t.Level.Worse(cs.pagedLevel)
	})
}

// SameProblemWindow is how long one page stands for further cases about the same problem.
const SameProblemWindow = time.Hour

// wasProblemPaged reports whether someone has recently been paged for another case about the same problem.
func (r *pagingRound) wasProblemPaged(caseID string) bool {
	if r.ListSameProblem == nil {
		return false
	}
	return slices.ContainsFunc(r.ListSameProblem(caseID), func(id string) bool {
		other := paged.Get(&r.cases, id)
		wasPaged := other != nil && !other.lastPage.Held && r.Now.Sub(other.pagedAt) < SameProblemWindow
		return wasPaged || slices.Contains(r.pagedCases, id)
	})
}

// choosePage returns a page for the first candidate who may be woken. If all have reached their limit, the page is
// for the first candidate.
func (r *pagingRound) choosePage(candidates []candidate, urgent bool) Page {
	at := 0
	if urgent {
		at = slices.IndexFunc(candidates, func(c candidate) bool {
			return c.duty.findNightEnd(r.Now).IsZero() || r.Woken(c.name, r.Now)+r.woken[c.name] < WakingsPerNight
		})
	}
	to := candidates[max(at, 0)]
	p := Page{
		Roster:     to.duty.Roster,
		Team:       to.duty.Team,
		Person:     to.name,
		Morning:    to.duty.findNightEnd(r.Now),
		OverBudget: at < 0,
	}
	p.Held = !urgent && !p.Morning.IsZero()
	if at > 0 {
		p.InsteadOf = candidates[0].name
	}
	if last := to.duty.People[len(to.duty.People)-1]; last != to.name {
		p.Deputy = last
	} else if others := excludePerson(excludePerson(r.listCommanders(), to.name), p.InsteadOf); len(others) > 0 {
		p.Deputy = others[0].name
	}
	if p.Wakes() {
		r.woken[to.name]++
	}
	return p
}

// Morning records the summary at the end of a roster's night.
type Morning struct {
	Roster string    `json:"roster"`
	Until  time.Time `json:"until"`           // Until is the end of that night.
	Cases  []string  `json:"cases,omitempty"` // Cases lists the active cases whose pages were postponed.
	UsedUp []UsedUp  `json:"used_up,omitempty"`
	Page   *Page     `json:"page,omitempty"` // Page is nil if there is nothing to report, or no roster.
}

// UsedUp says why a person reached the limit on pages in a night.
type UsedUp struct {
	Person string   `json:"person"`
	Causes []string `json:"causes"` // Causes has "trigger NAME" or the case's ID for each page.
}

// Kind returns the entry's type.
func (*Morning) Kind() string { return "paging.morning" }

func (e *Morning) prepareChange(s *State, _ *incident.Book, _ incident.Meta) (func(), error) {
	return func() {
		over := func(p nightPage) bool { return p.Roster == e.Roster && !p.Morning.After(e.Until) }
		s.postponed = slices.DeleteFunc(s.postponed, over)
		s.wakings = slices.DeleteFunc(s.wakings, over)
	}, nil
}

// Text describes what happened.
func (e *Morning) Text() string {
	var parts []string
	if len(e.Cases) > 0 {
		parts = append(parts, "pages about "+words.Plural(int64(len(e.Cases)), "case")+" were postponed until morning ("+
			formatIDs(e.Cases)+")")
	}
	for _, u := range e.UsedUp {
		causes := slices.Compact(slices.Sorted(slices.Values(u.Causes)))
		parts = append(parts, u.Person+" was paged "+strconv.Itoa(len(u.Causes))+" times by "+formatIDs(causes))
	}
	return "overnight summary for on-call roster " + e.Roster + ": " +
		cmp.Or(strings.Join(parts, "; "), "none of the postponed cases still needs triage")
}

// Messages returns the page with the morning summary.
func (e *Morning) Messages(*incident.Book) []Message {
	if e.Page == nil {
		return nil
	}
	return []Message{{Event: EventPage, Key: e.Page.Key, Text: e.Page.prefixRecipient(e.Text()), Page: e.Page}}
}

// listMorningSummaries returns an event for each roster whose night is over, if pages were postponed or a person
// reached the limit.
func (r *pagingRound) listMorningSummaries() (out []Event) {
	nights := map[string]*Morning{}
	teams := map[string]string{}
	summaryFor := func(p *nightPage) *Morning {
		if nights[p.Roster] == nil {
			nights[p.Roster] = &Morning{Roster: p.Roster}
			teams[p.Roster] = p.Team
		}
		m := nights[p.Roster]
		m.Until = timex.Later(m.Until, p.Morning)
		return m
	}
	for i := range r.postponed {
		if p := &r.postponed[i]; !r.Now.Before(p.Morning) {
			if m := summaryFor(p); r.open[p.caseID] != nil && !slices.Contains(m.Cases, p.caseID) {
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
			causes[n] = append(causes[n], p.cause)
			if len(causes[n]) == WakingsPerNight {
				usedUp = append(usedUp, p)
			}
		}
	}
	for _, p := range usedUp {
		m := summaryFor(p)
		m.UsedUp = append(m.UsedUp, UsedUp{p.Person, causes[night{p.Person, p.Morning.Unix()}]})
	}
	for _, roster := range slices.Sorted(maps.Keys(nights)) {
		m := nights[roster]
		d := r.chooseRoster(teams[roster])
		if i := slices.IndexFunc(r.duties, func(d Duty) bool { return d.Roster == roster }); i >= 0 {
			d = &r.duties[i]
		}
		if d != nil && len(m.Cases)+len(m.UsedUp) > 0 {
			if !d.findNightEnd(r.Now).IsZero() {
				continue // The control plane was down all day, and a summary must not wake anybody.
			}
			p := r.choosePage(listCandidates(d), false)
			p.Key = "morning/" + roster + "/" + m.Until.Format(time.DateOnly)
			m.Page = &p
		}
		out = append(out, m)
	}
	return out
}
