package integration

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

func TestBudget_WarnsRefusesAndIsRaised(t *testing.T) {
	runSpendSite(t, apptest.Options{Gateways: 2, AlertDetails: true}, func(t *testing.T, s *spendSite) {
		s.spend(s.acme, 100, http.StatusOK)
		s.run("limit org=acme --spend 2/month --reason budget")
		if gauge := s.readGauge("c-1"); math.Abs(gauge.Used-1) > 0.01 || gauge.Limit != 2 || !gauge.ResetsAt.Equal(correction.FindMonthEnd(time.Now())) {
			t.Errorf("The new budget has %+v.", gauge)
		}
		time.Sleep(time.Minute)
		status := s.run("status")
		expectTexts(t, status, "Budget c-1", "of $2 used (50%)")
		if strings.Count(status, "c-1") != 1 || len(s.listChat("c-1")) > 0 {
			t.Errorf("A healthy budget takes more than a line:\n%s", status)
		}

		s.spend(s.acme, 70, http.StatusOK)
		time.Sleep(30 * time.Second)
		expectTexts(t, strings.Join(s.listChat("c-1"), ""), "85% of budget c-1", "acme: $1.70 of $2", "andon limit --spend 4/month --instead-of c-1")

		refusal := s.spend(s.acme, 50, http.StatusTooManyRequests)
		expectTexts(t, refusal, "$2 per month", "The budget starts again at "+correction.FindMonthEnd(time.Now()).Format(time.DateOnly))
		if strings.Contains(refusal, "reviewed") {
			t.Errorf("The refusal promises a review: %s", refusal)
		}
		s.spend(s.globex, 300, http.StatusOK)
		time.Sleep(30 * time.Second)
		s.spend(s.acme, 50, http.StatusTooManyRequests)
		time.Sleep(30 * time.Second)
		if messages := s.listChat("c-1"); len(messages) != 2 || !strings.Contains(messages[1], "has used up budget c-1") {
			t.Errorf("The chat has %q.", messages)
		}
		status, _ = s.RunCommand("status")
		expectTexts(t, status, "Limit c-1 is used up", "next: andon limit --spend 4/month --instead-of c-1")

		s.run("limit --spend 4/month --instead-of c-1 --reason more")
		s.spend(s.acme, 50, http.StatusOK)
		s.spend(s.acme, 200, http.StatusTooManyRequests)
		s.spend(s.globex, 300, http.StatusOK)
		raised := runForJSON[api.Correction](s, "corrections show c-2")
		if gauge := s.readGauge("c-2"); math.Abs(gauge.Used-2.2) > 0.02 || !raised.ReviewBy.IsZero() {
			t.Errorf("The raised budget has %+v, and a reminder at %v.", gauge, raised.ReviewBy)
		}
	})
}

func TestBudget_ThatIsUsedUpIsAMistake(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		s.spend(s.acme, 300, http.StatusOK)
		output, code := s.RunCommand(strings.Fields("limit --all --per org --spend 2/month --reason budget")...)
		if code == 0 || !strings.Contains(output, "already used up by acme") {
			t.Errorf("The command exits with %d and says: %s", code, output)
		}
		s.spend(s.acme, 1, http.StatusOK)
		s.run("limit --all --per org --spend 2/month --reason budget --yes")
		s.spend(s.acme, 1, http.StatusTooManyRequests)
		s.spend(s.globex, 1, http.StatusOK)
	})
}

func TestBudget_SaysWhatItDoesNotKnow(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		s.run("limit --all --per user --requests 2/month --reason budget")
		for _, user := range []string{"u-1", "u-1", "u-2"} {
			s.send(s.acme, spendRequest{user: user, tokens: 1})
		}
		if gauge := s.readGauge("c-1"); gauge.Used != 2 || gauge.Callers != 2 || gauge.Exhausted != 1 || len(gauge.Fullest) > 0 || gauge.Incomplete == "" {
			t.Errorf("The gauge is %+v.", gauge)
		}
	})
}

func TestBudget_InShadowModeAlertsWithoutRefusing(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		s.run("limit org=acme --spend 1/month --shadow --reason budget")
		for range 4 {
			s.spend(s.acme, 40, http.StatusOK)
		}
		time.Sleep(30 * time.Second)
		expectTexts(t, strings.Join(s.listChat("c-1"), ""), "used up budget c-1", "refuses nothing")
		if gauge := s.readGauge("c-1"); math.Abs(gauge.Used-1.6) > 0.02 {
			t.Errorf("The gauge is %+v.", gauge)
		}
	})
}

func TestBudget_ManyCallersGetOneQuietLine(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		s.run("limit --all --per key --requests 2/1d --remind-in never --reason tier")
		for i := range 8 {
			key := s.CreateKey(fmt.Sprint("initech-", i))
			for _, want := range []int{http.StatusOK, http.StatusOK, http.StatusTooManyRequests} {
				s.spend(key, 1, want)
			}
			time.Sleep(20 * time.Second)
		}
		if messages := s.listChat("c-1"); len(messages) > 2 || strings.Contains(strings.Join(messages, ""), "initech") {
			t.Errorf("The chat has %q.", messages)
		}
		shown := runForJSON[api.Correction](s, "corrections show c-1")
		if u := shown.Usage; u.Callers != 8 || u.Exhausted != 8 || len(u.Fullest) != 5 || !shown.ReviewBy.IsZero() {
			t.Errorf("The limit has %+v, and a reminder at %v.", u, shown.ReviewBy)
		}
		items := runForJSON[api.Overview](s, "status").Waiting
		for _, item := range items {
			if item.ID == "c-1" && (!item.Chore || item.Says != "Limit c-1 is used up for 8 of 8 callers") {
				t.Errorf("The status has %+v.", item)
			}
		}
		expectTexts(t, s.run("status --all"), "used up for 8 of 8 callers")
	})
}

func TestLimit_WithAShortWindowShowsItsUse(t *testing.T) {
	runSpendSite(t, apptest.Options{Gateways: 2}, func(t *testing.T, s *spendSite) {
		s.run("limit org=acme --requests 10/5s --reason load")
		for range 3 {
			s.spend(s.acme, 1, http.StatusOK)
		}
		shown := s.run("corrections show c-1")
		expectTexts(t, shown, "3 of 10 requests used")
		if strings.Contains(shown, api.NoMatchYetText) {
			t.Errorf("The limit has counted requests, but says:\n%s", shown)
		}
		bubble.Hosts(t).Cut("gateway-2", apptest.ControlHost)
		expectTexts(t, s.run("corrections show c-1"), "may have used more", "gateway-2")
	})
}

func TestBudget_OutlastsAllGatewaysAndRenewsWithoutAControlPlane(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		monthEnd := correction.FindMonthEnd(time.Now())
		time.Sleep(time.Until(monthEnd) - 10*time.Minute)
		s := startSpendSite(t, apptest.Options{Gateways: 2})
		s.spend(s.acme, 40, http.StatusOK)
		s.run("limit org=acme --spend 1/month --reason budget")
		s.spend(s.acme, 40, http.StatusOK)
		for _, gateway := range s.ListGateways() {
			s.RemoveGateway(gateway)
		}
		s.RestartControl()
		s.AddGateway()
		s.AddGateway()
		if gauge := s.readGauge("c-1"); math.Abs(gauge.Used-0.8) > 0.02 {
			t.Errorf("After the replacement, the gauge is %+v.", gauge)
		}
		s.StopControl()
		time.Sleep(time.Until(monthEnd) - 5*time.Second)
		s.spend(s.acme, 40, http.StatusTooManyRequests)
		s.spend(s.acme, 40, http.StatusTooManyRequests)
		time.Sleep(10 * time.Second)
		s.spend(s.acme, 40, http.StatusOK)
		time.Sleep(time.Second)
		s.StartControl(0)
		time.Sleep(time.Minute)
		s.spend(s.acme, 40, http.StatusOK)
		s.spend(s.acme, 40, http.StatusTooManyRequests)
		if gauge := s.readGauge("c-1"); math.Abs(gauge.Used-0.8) > 0.02 {
			t.Errorf("In the new month, the gauge is %+v.", gauge)
		}
		for _, month := range []time.Time{monthEnd.Add(-time.Hour), monthEnd} {
			if total := runForJSON[api.CustomerUsage](s, "callers usage --month "+correction.NameMonth(month)).Total; total.Served != 2 {
				t.Errorf("%s has the total %+v.", month.Month(), total)
			}
		}
	})
}

func TestRefusal_PromisesOnlyAReviewThatWasSet(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		promises := func() bool { return strings.Contains(s.spend(s.acme, 1, http.StatusForbidden), "will be reviewed by") }
		s.run("block org=acme --reason test")
		if promises() || runForJSON[api.Correction](s, "corrections show c-1").ReviewBy.IsZero() {
			t.Error("The default reminder is missing, or is promised to the caller.")
		}
		s.run("corrections extend c-1 --remind-in 2h --reason test")
		if !promises() {
			t.Error("The operator's review is not told.")
		}
		s.run("corrections extend c-1 --remind-in never --reason test")
		s.RestartControl()
		if promises() || !runForJSON[api.Correction](s, "corrections show c-1").ReviewBy.IsZero() {
			t.Error("The correction still has a reminder.")
		}
	})
}
