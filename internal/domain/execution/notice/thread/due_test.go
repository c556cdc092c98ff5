package thread

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/plan"
)

// story plays an incident, and releases what is due.
type story struct {
	*testing.T
	Situation
	told  Told
	clock int64
	kinds map[string][]string // by contact
}

func newStory(t *testing.T) *story {
	p := &plan.Plan{
		Dependants: []plan.Dependant{{Orgs: []string{"globex"}, Models: []string{"large"}, HoldDown: true, Contacts: []string{"globex-desk"}}},
		Contacts: []plan.Contact{{Name: "ann"}, {Name: "globex-desk"}, {Name: "acme-desk", Orgs: []string{"acme"}}, {Name: "initech-desk", Orgs: []string{"initech"}},
			{Name: "idle-desk", Orgs: []string{"idle"}}},
		Fallbacks: []plan.Fallback{{Model: "small", For: []string{"large"}, Differences: "Shorter answers."}},
	}
	return &story{T: t, Thread: "i-1", Incident: "i-1", Plan: p, Staff: []string{"ann"}, told: Told{}, kinds: map[string][]string{}}
}

func (s *story) now() time.Time {
	s.clock++
	return time.Unix(1_800_000_000+60*s.clock, 0)
}

// stop stops a model for some orgs, or for all. Every org but idle has recorded calls.
func (s *story) stop(model string, orgs ...string) *Restriction {
	r := &Restriction{Changed: s.now(), Seen: func(org string) bool { return org != "idle" }, Reaches: func(org string) bool { return orgs == nil || slices.Contains(orgs, org) },
		ID: fmt.Sprint("c-", len(s.Restrictions)+1), Kind: correction.Stop, Params: correction.Params{Level: "L3"},
		Scope: correction.Scope{Models: []string{model}, Orgs: orgs}, Reason: "internal", PublicReason: "maintenance"}
	r.AppliedTo = func(string) *effect.Applied {
		p := effect.Period{From: cmp.Or(r.StartsAt, r.AppliedAt)}
		if r.Ended {
			p.Until = r.Changed
		}
		return &effect.Applied{Periods: []effect.Period{p}}
	}
	r.AppliedAt, s.Restrictions = r.Changed, append(s.Restrictions, r)
	return r
}

func (s *story) lift(r *Restriction) { r.Ended, r.Changed = true, s.now() }

func (s *story) release(m Message) {
	s.told.Add(&notice.Notice{WrittenAt: s.now(), Order: uint64(s.clock),
		Thread: s.Thread, Kind: m.Kind, Situation: m.Situation, Corrections: IDs(m.Restrictions), Public: m.Audience == notice.Public}, m.Parties)
	for _, p := range m.Parties {
		s.kinds[p.Contact] = append(s.kinds[p.Contact], m.Kind)
	}
}

// due checks what is due, and releases it.
func (s *story) due(want ...string) {
	s.Helper()
	var got []string
	for _, m := range Due(&s.Situation, s.told) {
		line := fmt.Sprint(m.Kind, " ", m.Audience, " ", IDs(m.Restrictions), " needs ", m.Needs)
		for _, p := range m.Parties {
			line += " " + p.Contact
		}
		got = append(got, line)
		s.release(m)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.Fatalf("due:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestEachContactHearsOfWhatAffectsIt(t *testing.T) {
	s := newStory(t)
	all := s.stop("large")
	s.due("first customers [c-1] needs 1 acme-desk initech-desk", "first dependants [c-1] needs 0 globex-desk", "first staff [c-1] needs 0 ann")
	s.Staff = []string{"bea"}
	s.due()
	one := s.stop("small", "acme")
	s.due("first staff [c-1 c-2] needs 0 bea", "update customers [c-1 c-2] needs 1 acme-desk", "update staff [c-1 c-2] needs 0 ann")
	s.Plan, s.Staff = nil, nil
	s.lift(all)
	s.due("last customers [c-1] needs 0 initech-desk", "last dependants [c-1] needs 0 globex-desk", "update customers [c-2] needs 1 acme-desk", "update staff [c-2] needs 0 ann bea")
	s.lift(one)
	s.due("last customers [c-1 c-2] needs 0 acme-desk", "last staff [c-1 c-2] needs 0 ann bea")
	s.due()
}

func TestThoseWhomAnOperatorToldGetOnlyTheLastMessage(t *testing.T) {
	s := newStory(t)
	s.Plan, s.Staff = nil, nil
	for _, p := range []Party{{Contact: "regulator", Audience: notice.Authorities}, {Contact: "press", Audience: notice.Named}} {
		s.release(Message{Kind: notice.First, Parties: []Party{p}})
	}
	s.release(Message{Kind: notice.First, Audience: notice.Public})
	s.due()
	r := s.stop("large")
	s.Closed = true
	s.due()
	s.lift(r)
	s.due("last authorities [] needs 2 regulator", "last named [] needs 0 press", "last public [] needs 1")
}

func TestARestrictionOfSomeUsersAlarmsOnlyTheirOrg(t *testing.T) {
	s := newStory(t)
	s.Staff, s.Confidential = nil, true
	r := s.stop("large")
	r.Scope.Users, r.Seen = []string{"u-1"}, nil
	s.due()
	r.Seen = func(org string) bool { return org == "globex" }
	s.due("first dependants [c-1] needs 1 globex-desk")
	r.Foreign, r.Seen = true, nil // the incident was split
	s.due()
}

func TestTakingUsersOutEndsNoThread(t *testing.T) {
	s := newStory(t)
	s.Staff = nil
	own, shared := s.stop("small", "acme"), s.stop("large")
	own.Scope.Users, shared.Scope.Users = []string{"u-1"}, []string{"u-2"}
	shared.Seen = func(org string) bool { return org == "initech" }
	s.due("first customers [c-1] needs 1 acme-desk", "first customers [c-2] needs 1 initech-desk")
	for n := range 2 {
		own.TakenOut, own.Changed = n+1, s.now()
		shared.TakenOut, shared.Changed, shared.Seen = n+1, s.now(), func(string) bool { return false } // its other users may be idle
		s.due("update customers [c-1] needs 1 acme-desk")
	}
}

func TestAMessageSaysThatUsersOrKeysAreMeant(t *testing.T) {
	type scope = correction.Scope
	some := []string{"x-1"}
	for want, r := range map[string]Restriction{
		"for certain end users:":                    {Correction: correction.Correction{Scope: scope{Lists: some}}, Listed: []string{"users"}},
		"for certain API keys:":                     {Correction: correction.Correction{Scope: scope{Keys: some}}},
		"for some requests from certain end users:": {Correction: correction.Correction{Scope: scope{Users: some, Tools: some}}},
		"for some requests:":                        {Correction: correction.Correction{Scope: scope{Lists: some}}, Listed: []string{"users", "ips"}},
	} {
		if got := what(&r); !strings.Contains(got, want) || strings.Contains(got, "x-1") {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestWhoGotTheFirstMessageGetsTheLast(t *testing.T) {
	for seed := range uint64(200) {
		random, s := rand.New(rand.NewPCG(seed, 0)), newStory(t)
		for range 15 {
			switch orgs := [][]string{nil, {"acme"}, {"globex", "idle"}}[random.IntN(3)]; {
			case random.IntN(2) == 0 || len(s.Restrictions) == 0:
				s.stop([]string{"large", "small"}[random.IntN(2)], orgs...)
			case random.IntN(10) == 0:
				s.Plan = &plan.Plan{}
			default:
				s.lift(s.Restrictions[random.IntN(len(s.Restrictions))])
			}
			for _, m := range Due(&s.Situation, s.told) {
				if m.Needs == 0 || random.IntN(2) == 0 {
					s.release(m)
				}
			}
		}
		for _, r := range s.Restrictions {
			s.lift(r)
		}
		for _, m := range Due(&s.Situation, s.told) {
			if m.Needs == 0 {
				s.release(m)
			}
		}
		for contact, kinds := range s.kinds {
			for i, kind := range kinds {
				if begins := i == 0 || kinds[i-1] == notice.Last; begins != (kind == notice.First) || kinds[len(kinds)-1] != notice.Last {
					t.Fatalf("seed %d: %s got %v", seed, contact, kinds)
				}
			}
		}
	}
}

func TestTextsAreInTheReadersWords(t *testing.T) {
	s := newStory(t)
	s.stop("large").Instead = []string{"small"}
	r := s.stop("large", "acme", "initech")
	r.Kind, r.Params = correction.Capability, correction.Params{Disable: []string{"image_input"}}
	r = s.stop("large")
	r.Kind, r.Params = correction.Capability, correction.Params{Filter: &correction.Filter{Direction: "output", Patterns: []string{"needle"}}}
	f := s.Fields(notice.Customers, notice.First, s.Restrictions, nil)
	subject, text := Write(s.Plan, notice.Customers, notice.First, &f)
	const want = `Hello {you},

We have stopped large.

We have turned off image input on large for your organization.

We have started filtering responses on large.

From: 15 Jan 2027, 08:01 UTC (when the first restriction starts; the last starts at 15 Jan 2027, 08:03 UTC)
Until: further notice
Reason: maintenance
Fallback model: small. Shorter answers.
The fallback model serves affected requests instead, unless another restriction refuses them.`
	if subject != "Notice: restricted access to large" || text != want {
		t.Errorf("%s\n%s", subject, text)
	}
	for _, audience := range notice.Audiences {
		if subject, _ := Write(s.Plan, audience, notice.Last, &f); !strings.HasPrefix(subject, "Ended: ") {
			t.Errorf("the subject of the last message to %s is %q", audience, subject)
		}
		for _, kind := range notice.Kinds {
			if b := Builtin(audience, kind); notice.CheckTemplate(b.Subject) != nil || notice.CheckTemplate(b.Text) != nil {
				t.Errorf("%s, %s: %v", audience, kind, notice.CheckTemplate(b.Subject+b.Text))
			}
		}
	}
}

func TestLaterMessagesGoToTheOldAddressAndTheNew(t *testing.T) {
	phone, old, hook, mail := Channel{Kind: "phone"}, Channel{Kind: "email", Address: "old"}, Channel{Kind: "webhook", Address: "hook"}, Channel{Kind: "email", Address: "new"}
	var got []string
	for _, c := range Route([]Channel{phone, mail, hook}, []Channel{old}, false) {
		got = append(got, fmt.Sprint(c.Address, " ", c.Standby))
	}
	if !slices.Equal(got, []string{"new false", "hook true", "old false"}) {
		t.Error(got)
	}
}

func TestAReasonIsNotGivenForRestrictionsThatHaveNone(t *testing.T) {
	s := newStory(t)
	s.stop("large")
	s.stop("small")
	for other, want := range map[string]string{"": "maintenance (this is the reason for only some of the restrictions)", "maintenance": "maintenance"} {
		s.Restrictions[0].PublicReason, s.Restrictions[1].PublicReason = "maintenance", other
		if f := s.Fields(notice.Customers, notice.First, s.Restrictions, nil); f.Reason != want {
			t.Errorf("%q, want %q", f.Reason, want)
		}
	}
}

func TestALastMessageGivesEachRestrictionItsOwnTimes(t *testing.T) {
	s := newStory(t)
	large, small := s.stop("large"), s.stop("small")
	s.lift(small)
	s.lift(large)
	f := s.Fields(notice.Customers, notice.Last, s.Restrictions, nil)
	_, text := Write(s.Plan, notice.Customers, notice.Last, &f)
	for i, r := range s.Restrictions {
		if since, until := Clock(r.AppliedAt), Clock(r.Changed); !strings.Contains(f.What[i], since+" until "+until) || strings.Count(text, since) != 1 || strings.Count(text, until) != 1 {
			t.Errorf("%s: %s", r.ID, text)
		}
	}
}

func TestDue_FirstNoticeNeedsNoUpdate(t *testing.T) {
	s := newStory(t)
	s.Staff = nil
	s.stop("small", "acme")
	unused := s.stop("small")
	unused.Seen = func(string) bool { return false }
	s.due("first customers [c-1] needs 1 acme-desk")
	s.due()
	unused.Seen = func(org string) bool { return org == "acme" }
	s.due("update customers [c-1 c-2] needs 1 acme-desk")
}
