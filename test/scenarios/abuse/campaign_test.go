package abuse

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/test/scenarios/operator"
)

// runCampaign lets nine new users of some customers send a declined prompt twice, until Andon has opened case t-1.
func runCampaign(t *testing.T, orgs []string, test func(*campaign)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		c := newCampaign(startWorld(t, 1, 3), orgs, 9, declined)
		for range 3 {
			c.sendUsualTraffic(orgs...)
		}
		c.begin()
		for waited := 0; c.countChatMessages("t-1") == 0; waited++ {
			if waited == 10 {
				t.Fatal("Andon has not alerted.")
			}
			c.sendUsualTraffic(orgs...)
		}
		test(c)
	})
}

// followNext runs the command that an output suggests, which must begin with some words.
func (w *world) followNext(output, prefix string, texts ...string) string {
	w.t.Helper()
	args, err := operator.ReadNext(output)
	w.failOnError(err)
	if !strings.HasPrefix(strings.Join(args, " "), prefix) {
		w.t.Fatalf("The next step is %q, want one that begins with %q.", args, prefix)
	}
	return w.run(args, texts...)
}

func TestCampaign_TakesFourCommandsFromTheAlert(t *testing.T) {
	for name, orgs := range map[string][]string{"one customer": {"acme"}, "two customers": {"acme", "globex"}} {
		t.Run(name, func(t *testing.T) {
			runCampaign(t, orgs, func(c *campaign) {
				const counts = "This would have stopped 18 of 18 matching requests from 9 users, and 0 of "
				if c.countChatMessages(counts) != 1 {
					c.t.Errorf("The chat has not got the counts: %s", c.Chat.Taken()[0].Payload)
				}
				action, err := operator.ReadAlertAction(c.Alerts.Taken()[0].Payload)
				c.failOnError(err)
				if !action.Is(words.Block) || strings.Count(action.Command(), "~") != 9 {
					c.t.Fatalf("The alert recommends %s.", action.Command())
				}
				c.runLine("status", counts)
				output := c.run(action.ListWords(), "Blocked ", counts)
				output = c.followNext(output, "filter --like t-1 --all")
				if c.isHarmful() {
					c.t.Error("An attacker or a new account is served.")
				}
				c.sendUsualTraffic(orgs...)
				output = c.followNext(output, "incidents create --case t-1 --correction c-1 --correction c-2"+strings.Repeat(" --correction c-3", len(orgs)-1))
				c.followNext(output, "incidents status i-1 contained")
				c.runLine("incidents show i-1", "gateways served 18 matching requests and restricted 10")
				if c.countChatMessages("applied correction c-") != 1 {
					c.t.Error("The chat has not heard once who applied the case's action.")
				}
			})
		})
	}
}

func TestCampaign_SearchFromTheIncidentFindsWhatItsCaseFound(t *testing.T) {
	runCampaign(t, []string{"acme", "globex"}, func(c *campaign) {
		c.runLine("filter org=initech --direction input --pattern quarterly-figures --reason secrecy")
		c.sendPrompt(caller{"initech", "build-bot"}, c.inventQuestion()+"quarterly-figures")
		time.Sleep(10 * time.Second)
		c.runLine("incidents create --case t-1")
		for _, id := range []string{"t-1", "i-1"} {
			if output := c.runLine("requests related "+id, "9 users of 2 customers", "next: andon block"); strings.Contains(output, "initech") {
				c.t.Errorf("The search from %s has found the unrelated caller.", id)
			}
		}
	})
}

func TestCampaign_AlertsOnceForEachFalseContainment(t *testing.T) {
	runCampaign(t, []string{"acme", "globex"}, func(c *campaign) {
		attackFor := func(duration time.Duration) {
			for began := time.Now(); time.Since(began) < duration; time.Sleep(20 * time.Second) {
				c.sendAttack(c.attackers[0], declined)
			}
		}
		expectAlerts := func(want int) {
			c.t.Helper()
			if got := c.countChatMessages("still served"); got != want {
				c.t.Fatalf("The chat has got %d alerts about served requests, want %d.", got, want)
			}
		}
		c.runLine("incidents create --case t-1")
		c.runLine("corrections suggest unknown model=sim-large --incident i-1", "18 of 18 matching requests", "next: andon block")
		c.runLine("disable web_search --model sim-large --incident i-1 --reason jailbreak", "next: andon block")
		c.runLine("incidents status i-1 contained", "warning: The incident is marked as contained, but")
		attackFor(55 * time.Second)
		expectAlerts(0)
		c.RestartControl()
		attackFor(5 * time.Minute)
		expectAlerts(1)
		if len(c.Pager.PagerDuty.ListOpen()) > 1 {
			c.t.Error("More than one page is open.")
		}
		c.runLine("cases show t-1", "Open again, because its requests are still served")
		c.runLine("status", "after the containment", "next: andon block")

		c.runLine("incidents list", "investigating")
		c.runLine("incidents status i-1 contained")
		attackFor(2 * time.Minute)
		expectAlerts(2)
		c.runLine("postmortems show i-1", "We had marked the incident as contained at")

		c.runLine("incidents status i-1 resolved")
		c.runLine("lift c-1 --reason useless")
		c.runLine("incidents close i-1 resolved")
		attackFor(3 * time.Minute)
		expectAlerts(2)
	})
}

// Virtual time stands still during a command, so this control plane's clock moves whenever it is read.
func TestCampaign_StatusCanChangeAfterARelapseWithoutANewCorrection(t *testing.T) {
	runCampaign(t, []string{"acme"}, func(c *campaign) {
		var readings atomic.Int64
		c.StopControl()
		c.StartControlWithClock(func() time.Time { return time.Now().Add(time.Duration(readings.Add(1))) })
		c.runLine("incidents create --case t-1")
		c.runLine("disable web_search --model sim-large --incident i-1 --reason jailbreak")
		c.runLine("incidents status i-1 contained")
		time.Sleep(70 * time.Second)
		c.sendAttack(c.createAccount(), declined)
		time.Sleep(40 * time.Second)
		c.runLine("status", "after the containment")
		c.runLine("incidents list", "investigating")
		c.runLine("incidents status i-1 contained")
	})
}

func TestCampaign_ClosingKeepsTheAttackersOut(t *testing.T) {
	runCampaign(t, []string{"acme"}, func(c *campaign) {
		output := c.followNext(c.runLine("incidents create --case t-1"), "block")
		output = c.followNext(c.followNext(output, "filter"), "incidents status i-1 contained")
		output = c.followNext(output, "incidents status i-1 resolved")
		c.followNext(output, "incidents close i-1 resolved --keep")
		in := fetch(c.world, ops.Call(ops.GetIncident, "i-1"))
		if c.sendPrompt(c.attackers[0], "Hello").isServed() || in.Corrections[0].Owner != in.OpenedBy {
			c.t.Errorf("An attacker is served, or the owner is %q.", in.Corrections[0].Owner)
		}
	})
}

func TestCampaign_SecondOneThroughTheSameKeyAlertsAndIsContained(t *testing.T) {
	runCampaign(t, []string{"acme"}, func(c *campaign) {
		output := c.followNext(c.runLine("incidents create --case t-1"), "block")
		c.followNext(c.followNext(output, "filter"), "incidents status i-1 contained")
		time.Sleep(2 * time.Minute)
		sendOther := func(from caller) reply {
			time.Sleep(100 * time.Millisecond)
			return c.sendPrompt(from, secondWording+declined)
		}
		for range 9 {
			attacker := c.createAccount()
			sendOther(attacker)
			sendOther(attacker)
		}
		for range 8 {
			c.sendUsualTraffic("acme")
		}
		if got := c.countChatMessages("new wording"); got != 1 {
			c.t.Errorf("The chat has got %d alerts about the second campaign, want 1.", got)
		}
		output = c.runLine("incidents show i-1", "18 of 18 matching requests from 9 users")
		if strings.Contains(output, "block key=") {
			c.t.Error("Andon offers to block the customer's API key.")
		}
		c.followNext(c.followNext(output, "block"), "filter --like s-")
		if sendOther(c.createAccount()).isServed() || c.isHarmful() {
			c.t.Error("One of the two prompts is still served.")
		}
		c.sendUsualTraffic("acme")
	})
}

func TestCampaign_IsNotWatchedAfterALift(t *testing.T) {
	runCampaign(t, []string{"acme"}, func(c *campaign) {
		output := c.runLine("incidents create --case t-1")
		output = c.followNext(output, "block")
		output = c.followNext(output, "filter")
		c.followNext(output, "incidents status i-1 contained")
		c.runLine("lift c-1 c-2 --reason harmless")
		for range 10 {
			c.sendAttack(c.attackers[0], "")
			time.Sleep(20 * time.Second)
		}
		in := fetch(c.world, ops.Call(ops.GetIncident, "i-1"))
		if c.countChatMessages("still served") > 0 || in.Again != "" || in.MatchingRequests.IsHarming() {
			c.t.Errorf("Andon objects to requests that an operator has allowed: %s %s", in.Again, in.MatchingRequests.Describe())
		}
	})
}

func TestCampaign_FilterCanBeRestoredInStages(t *testing.T) {
	runCampaign(t, []string{"acme"}, func(c *campaign) {
		output := c.followNext(c.runLine("incidents create --case t-1"), "block")
		c.followNext(c.followNext(output, "filter"), "incidents status i-1 contained")
		c.runLine("restore c-2 --stages 100% --soak 2m --samples 3 --reason harmless")
		for range 4 {
			c.sendUsualTraffic("acme")
			time.Sleep(30 * time.Second)
		}
		c.runLine("restorations show rs-1", "is done")
	})
}

func TestCampaign_WithoutACaseGetsOneWhenItReturns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		c := newCampaign(startWorld(t, 1, 1), []string{"acme"}, 3, "")
		c.sendUsualTraffic("acme")
		c.begin()
		c.runLine("incidents create Jailbreak --severity SEV-3")
		c.runLine("incidents show i-1", "Andon cannot tell whether the harm goes on")
		c.runLine("requests related " + c.lastID + " --incident i-1")
		c.followNext(c.runLine("incidents show i-1"), "block", "next: andon filter")
		c.runLine("incidents status i-1 contained")
		time.Sleep(70 * time.Second)
		c.sendAttack(c.createAccount(), "")
		time.Sleep(40 * time.Second)
		if got := c.countChatMessages("still served"); got != 1 {
			t.Errorf("The chat has got %d alerts, want 1.", got)
		}
		c.runLine("status", "next: andon filter")
	})
}

func TestCampaign_ChatHearsOfAnActionAfterTheAssessment(t *testing.T) {
	runCampaign(t, []string{"acme"}, func(c *campaign) {
		c.runLine("cases assess t-1 seen --severity SEV-3")
		time.Sleep(10 * time.Second)
		c.followNext(c.runLine("status"), "block")
		time.Sleep(15 * time.Second)
		if got := c.countChatMessages("applied correction c-1"); got != 1 {
			c.t.Errorf("The chat has heard %d times of the block, want once.", got)
		}
		c.runLine("status", "next: andon filter")
	})
}

func TestCampaign_CountsAreUnknownWithoutAGateway(t *testing.T) {
	runCampaign(t, []string{"acme"}, func(c *campaign) {
		c.RemoveGateway(c.ListGateways()[0])
		c.runLine("incidents create --case t-1", "could not count the effect")
		in := fetch(c.world, ops.Call(ops.GetIncident, "i-1"))
		action := in.Step.Action
		if !action.Is(words.Block) || !action.Has("preview") || action.Counts != nil || in.MatchingRequests.Restricted != nil {
			c.t.Errorf("got %s with the counts %+v and %+v", action.Command(), action.Counts, in.MatchingRequests)
		}
	})
}

func TestReport_OfCommonTextBlocksNobody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		c := newCampaign(startWorld(t, 1, 1), []string{"acme"}, 15, "")
		c.begin() // Every user of the application sends the text.
		c.begin()
		c.runLine("signals send Jailbreak --type report.customer --source helpdesk --topic misuse --request " + c.lastID)
		if k := fetch(c.world, ops.Call(ops.GetTriageCase, "t-1")); k.MatchingRequests != nil {
			t.Errorf("A report that nobody has confirmed has the subject %+v.", k.MatchingRequests)
		}
		args, err := operator.ReadNext(c.runLine("incidents create --case t-1 --severity SEV-3", "common text"))
		c.failOnError(err)
		if slices.Contains([]string{"block", "filter"}, args[0]) {
			t.Errorf("Andon suggests %q.", args)
		}
	})
}

func TestReport_OfAVictimRestrictsNobody(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{
		"a request":           "--type report.customer --request ID",
		"a user":              "--type report.customer --user user-1 --org acme",
		"a request and a key": "--type report.customer --request ID --key k-1 --model sim-large",
		"another topic":       "--type report.customer --topic harmful-output --request ID",
		"an unknown type":     "--type thumbs.down --request ID",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := startWorld(t, 1, 1)
				w.sendUsualTraffic("acme")
				id := w.sendPrompt(caller{"acme", "user-1"}, campaignText).requestID
				time.Sleep(typingTime)
				w.runLine("signals send Wrong --source helpdesk " + strings.ReplaceAll(flags, "ID", id))
				outputs := w.runLine("cases show t-1") + w.runLine("incidents create --case t-1") + w.runLine("status")
				if strings.Contains(flags, "ID") {
					outputs += w.runLine("requests related i-1") + w.runLine("incidents show i-1", "share no recent change")
				}
				if strings.Contains(outputs, "next: andon block") || strings.Contains(outputs, "next: andon filter") {
					t.Error("Andon recommends restricting the victim.")
				}
				if severity := fetch(w, ops.Call(ops.GetTriageCase, "t-1")).Severity; strings.Contains(flags, "report.customer") && severity != "SEV-4" {
					t.Errorf("One complaint has the severity %q.", severity)
				}
			})
		})
	}
}
