package thread

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/order"
)

// accessStory is a story in which the evaluator decides what customers get. Only initech has the tier vetted.
type accessStory struct {
	*story
	outside []effect.Active // corrections that are no part of the thread

	hasManyKeys bool // Each customer has 100 API keys instead of one.
}

func newAccessStory(t *testing.T) *accessStory {
	s := &accessStory{story: newStory(t)}
	s.Staff = nil
	return s
}

// allowVetted limits the model large to the tier vetted. The other callers get the model small.
func (s *accessStory) allowVetted() *Restriction {
	r := s.stopLarge()
	r.Kind = correction.Access
	r.Params = correction.Params{Mode: "allow_only"}
	r.Scope.Tiers = []string{"vetted"}
	return r
}

func (s *accessStory) stopLarge() *Restriction {
	r := s.stop("large")
	r.Fallback = "small"
	r.Instead = []string{"small"}
	return r
}

func (s *accessStory) stopOutside(scope correction.Scope) {
	stop := &correction.Correction{ID: "c-99", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: scope}
	s.outside = append(s.outside, effect.Active{Correction: stop})
}

func (s *accessStory) openStage(stage correction.Clause) {
	for _, r := range s.Restrictions {
		r.Returned = append(r.Returned, stage)
		r.Changed = s.now()
	}
}

// send releases what is due, and returns the texts by contact.
func (s *accessStory) send() map[string]string {
	s.forecast()
	return s.texts()
}

// forecast gives the evaluator the present corrections.
func (s *accessStory) forecast() {
	snapshot := effect.Snapshot{Active: s.outside, Models: effect.Catalog{
		"large": {Name: "large", Base: "large", Version: "large-2", Versions: []string{"large-1"}},
		"small": {Name: "small", Base: "small"},
		"tiny":  {Name: "tiny", Base: "tiny"},
	}}
	for _, r := range s.Restrictions {
		if !r.Ended {
			snapshot = snapshot.With(&r.Correction)
		}
	}
	tiers := map[string]string{"acme": "", "globex": "paid", "initech": "vetted"}
	s.Forecaster = NewForecaster(&snapshot, func(org string) []*order.Key {
		tier, hasKey := tiers[org]
		if !hasKey {
			return nil
		}
		keys := []*order.Key{{ID: "k-" + org, Org: org, Tier: tier}}
		for s.hasManyKeys && len(keys) < 100 {
			keys = append(keys, &order.Key{ID: fmt.Sprint("k-", org, len(keys)), Org: org, Tier: tier})
		}
		return keys
	})
}

// expect checks that exactly these contacts get a message, and that its first paragraph has a text.
func (s *accessStory) expect(text string, contacts ...string) map[string]string {
	s.Helper()
	got := s.send()
	if len(got) != len(contacts) {
		s.Fatalf("want messages to %v, got %q", contacts, got)
	}
	for _, contact := range contacts {
		paragraph, _, _ := strings.Cut(strings.TrimPrefix(got[contact], "Hello {you},\n\n"), "\n")
		if !strings.Contains(paragraph, text) {
			s.Fatalf("the first paragraph to %s lacks %q:\n%s", contact, text, got[contact])
		}
		s.Log(got[contact])
	}
	return got
}

var allDesks = []string{"acme-desk", "globex-desk", "initech-desk"}

func TestAccess_CustomersHearOnlyOfTheirOwnChanges(t *testing.T) {
	s := newAccessStory(t)
	allowlist := s.allowVetted()
	got := s.expect("Since "+Clock(allowlist.AppliedAt)+", small answers your requests for large.", "acme-desk", "globex-desk")
	s.counts(got["globex-desk"], map[string]int{"you are not among them": 1, "Shorter answers.": 1, "We will write again": 1})

	stop := s.stopLarge()
	s.expect("Since "+Clock(stop.AppliedAt)+", small answers your requests for large.", "initech-desk")
	stop.Except = &correction.Scope{Orgs: []string{order.EvalOrg}, Versions: []string{"large-2"}}
	s.openStage(correction.Clause{Scope: correction.Scope{Surfaces: []string{"inside"}}})
	s.expect("")
	s.openStage(correction.Clause{Scope: correction.Scope{Tiers: []string{"vetted"}}})
	s.expect("You can use large again.", "initech-desk")
	s.hasManyKeys = true
	s.openStage(correction.Clause{Scope: correction.Scope{All: true}, Share: 0.1, Seed: "s"})
	got = s.expect("may be answered by either large or small", "acme-desk", "globex-desk")
	s.counts(got["acme-desk"], map[string]int{"your requests for large": 1, "selected callers": 0})
	s.openStage(correction.Clause{Scope: correction.Scope{All: true}, Share: 0.5, Seed: "s"})
	s.expect("")

	stop.Announce = []string{"We have retrained it."}
	s.lift(allowlist)
	s.lift(stop)
	got = s.expect("You can use large again.", "acme-desk", "globex-desk")
	s.counts(got["acme-desk"], map[string]int{"We had": 1, "retrained": 1, Clock(allowlist.AppliedAt): 1, Clock(stop.Changed): 1})
}

// isServed asks the evaluator whether an organization's only API key passes a restriction.
func (s *accessStory) isServed(r *Restriction, org string) bool {
	policy, err := correction.Compile([]correction.Correction{r.Correction})
	if err != nil {
		s.Fatal(err)
	}
	now := s.now().UnixNano()
	var verdict correction.Verdict
	policy.Decide(&correction.Request{Model: "large", Org: org, Key: "k-" + org}, correction.Span{Early: now, Late: now}, &verdict)
	return verdict.Allowed()
}

func TestAccess_APercentageConcernsOnlyTheKeysThatItDraws(t *testing.T) {
	for _, scope := range []correction.Scope{{Models: []string{"large"}}, {All: true}} {
		served := 0
		const seeds = 10
		for seed := range seeds {
			s := newAccessStory(t)
			stop := s.stop("large")
			stop.Scope = scope
			s.expect("", allDesks...)
			s.openStage(correction.Clause{Stage: "s-1", Scope: correction.Scope{All: true}, Share: 0.3, Seed: fmt.Sprint(seed)})
			got := s.send()
			for _, org := range []string{"acme", "globex", "initech"} {
				text, isTold := got[org+"-desk"]
				if isTold != s.isServed(stop, org) || strings.Contains(text, "may be refused") {
					t.Errorf("with the seed %d and the scope %+v, %s gets %q", seed, scope, org, text)
				}
				if isTold {
					served++
				}
			}
		}
		if served == 0 || served == 3*seeds {
			t.Errorf("%d keys were drawn, so the test shows only one side", served)
		}
	}
}

func TestAccess_ReturnNamesTheVersions(t *testing.T) {
	for isConfidential, want := range map[bool]string{
		false: "Its version is large-2, which has passed our test for the problem. You still cannot use version large-1.",
		true:  "Its version is large-2. Not every version of large is available",
	} {
		s := newAccessStory(t)
		s.Confidential = isConfidential
		s.FixedVersions = map[string]string{"large": "large-2"}
		stop := s.stopLarge()
		s.send()
		s.stopOutside(correction.Scope{Models: []string{"large"}, Versions: []string{"large-1"}})
		s.expect("")
		s.lift(stop)
		s.expect("You can use large again. "+want, allDesks...)
	}
}

func TestAccess_NoReturnWhileTheDefaultVersionIsStopped(t *testing.T) {
	s := newAccessStory(t)
	stop := s.stopLarge()
	s.send()
	s.stopOutside(correction.Scope{Models: []string{"large"}, Versions: []string{"large-2"}})
	s.lift(stop)
	s.expect("Because another restriction still applies, your requests for large are refused.", allDesks...)
}

func TestAccess_KeptModelReturnsLater(t *testing.T) {
	s := newAccessStory(t)
	stop := s.stopLarge()
	s.send()
	kept := s.stopLarge()
	kept.Kept = true
	s.lift(stop)
	s.expect("")
	s.lift(kept)
	s.expect("You can use large again.", allDesks...)
}

func TestAccess_LostFallbackAndClosedStageAreNews(t *testing.T) {
	s := newAccessStory(t)
	stop := s.stopLarge()
	s.send()
	s.openStage(correction.Clause{Scope: correction.Scope{Orgs: []string{"acme"}}})
	s.expect("You can use large again.", "acme-desk")
	stop.Returned = nil
	stop.Withdrawn = true
	stop.Changed = s.now()
	s.expect("have had to restrict it again", "acme-desk")
	s.stopOutside(correction.Scope{Models: []string{"small"}})
	s.expect("your requests for large are refused", allDesks...)
}

func TestAccess_AStagesLastMessageNeedsAnOperator(t *testing.T) {
	s := newAccessStory(t)
	stop := s.stopLarge()
	s.send()
	s.openStage(correction.Clause{Scope: correction.Scope{Orgs: []string{"acme"}}})
	s.forecast()
	s.due("last customers [c-1] needs 1 acme-desk")
	s.lift(stop)
	s.forecast()
	s.due("last customers [c-1] needs 0 initech-desk", "last dependants [c-1] needs 0 globex-desk")
}

func TestAccess_AnEvalsOwnMarkingHidesItsResults(t *testing.T) {
	s := newAccessStory(t)
	s.HidesTests = true
	s.FixedVersions = map[string]string{"large": "large-2"}
	stop := s.stopLarge()
	s.send()
	s.stopOutside(correction.Scope{Models: []string{"large"}, Versions: []string{"large-1"}})
	s.lift(stop)
	s.counts(s.send()["acme-desk"], map[string]int{"Not every version": 1, "test": 0, "large-1": 0})
}

func TestAccess_OtherModelsConcernOnlyTheirUsers(t *testing.T) {
	s := newAccessStory(t)
	large := s.stopLarge()
	s.send()
	s.stop("tiny").Seen = func(org string) bool { return org == "acme" }
	s.expect("your requests for tiny are refused", "acme-desk")
	s.lift(large)
	got := s.expect("You can use large again.", allDesks...)
	s.counts(got["acme-desk"], map[string]int{"As before, your requests for tiny are refused.": 1})
	s.counts(got["initech-desk"], map[string]int{"tiny": 0})
}

func TestAccess_UpgradeSendsNothing(t *testing.T) {
	s := newAccessStory(t)
	s.allowVetted()
	s.stopLarge()
	s.texts()
	for _, h := range s.told {
		h.Notice.Shown.Rest = "" // as release 0.5 stored it
	}
	s.expect("")
}

// Whatever corrections come and go, acme gets a message exactly when the answer to its requests changes.
func TestAccess_OneMessageForEachChange(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := newAccessStory(t)
		wasRestricted := false
		for step := range 12 {
			switch choice := random.IntN(6); {
			case choice == 0 || step == 0:
				s.stopLarge()
			case choice == 1:
				s.allowVetted()
			default:
				s.lift(s.Restrictions[random.IntN(len(s.Restrictions))])
			}
			isRestricted := false
			for _, r := range s.Restrictions {
				isRestricted = isRestricted || !r.Ended
			}
			text := s.send()["acme-desk"]
			if (text != "") != (isRestricted != wasRestricted) {
				t.Fatalf("seed %d, step %d: restricted %v, before %v, message %q", seed, step, isRestricted, wasRestricted, text)
			}
			wasRestricted = isRestricted
		}
	}
}

func TestAccess_ThePublicReadsNothingAboutOneCustomer(t *testing.T) {
	s := newAccessStory(t)
	s.stopLarge()
	s.send()
	about := s.Narrow(s.Restrictions, s.told, Party{Audience: notice.Customers, Orgs: []string{"acme"}}, Party{Audience: notice.Public})
	s.counts(s.Fields(notice.Public, notice.First, about, nil).What.String(), map[string]int{"We have stopped large.": 1, "your": 0})
}
