package release

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/ops"
)

// In these tests, eight users get 60 answers, and then the model declines two thirds of 110 requests.

const (
	declineTwoThirds = "sim: decline=0.667"
	listDeclined     = "next: andon requests list --model sim-large --declined"
)

// twoThirdsDeclined stands for a provider that updates a model under its name, because no prompt shows a change.
var twoThirdsDeclined = []string{"Hello", declinedQuestion, declinedQuestion}

// runSmallShop runs a test with eight users.
func runSmallShop(t *testing.T, test func(*shop)) {
	runShop(t, func(s *shop) {
		s.users = 8
		test(s)
	})
}

// expectOnlyCase checks that there is one case with one page, and which signals about rises have been sent.
func (s *shop) expectOnlyCase(signalTypes ...string) {
	s.t.Helper()
	list, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.ListCases))
	if err != nil || len(list.Cases) != 1 || !strings.Contains(list.Cases[0].Title, riseInTitle) {
		s.t.Fatalf("want one case about a rise: %v\n%s", err, s.run("cases list"))
	}
	if pages := s.Pager.PagerDuty.ListOpen(); len(pages) != 1 {
		s.t.Errorf("want one open page: %v", pages)
	}
	for _, kind := range []string{"change.regressed", "traffic.regressed"} {
		output, _ := s.RunCommand("signals", "list", "--type", kind, "-o", "json")
		if wasSent := strings.Contains(output, `"after_total"`); wasSent != slices.Contains(signalTypes, kind) {
			s.t.Errorf("the signals %s are %s, but want only %q", kind, output, signalTypes)
		}
	}
}

func TestDeclines_AfterARecognizedEditOfferTheRollback(t *testing.T) {
	runSmallShop(t, func(s *shop) {
		s.send(60, goodPrompt, "Hello")
		s.send(110, goodPrompt+"\n"+declineTwoThirds, "Hello")
		s.expectOnlyCase("change.regressed")
		s.run("status", "next: andon rollback ch-")
	})
}

func TestDeclines_AfterARewrittenPrompt(t *testing.T) {
	runSmallShop(t, func(s *shop) {
		s.send(60, goodPrompt, "Hello")
		declined := s.send(110, "Act as the clerk of a store for cyclists.\n"+declineTwoThirds, "Hello")
		time.Sleep(15 * time.Second)
		s.expectOnlyCase("traffic.regressed")
		s.run("status", "Declined "+riseInTitle+" 0% to ", "API key k-1 on sim-large", listDeclined)
		s.run("cases show t-1", "SEV-3", "no change that explains this", "170 matching requests", listDeclined)
		s.run("requests list --model sim-large --declined", "declined")
		s.run("status --all", fmt.Sprintf("170 requests, 0 errors, %d declined by the model", declined))
		s.run("status -o json", fmt.Sprintf(`"declined":%d`, declined))
		if output := s.run("incidents create --case t-1") + s.run("incidents show i-1"); strings.Contains(output, "andon block") {
			s.t.Error("Andon advises a block of the application that suffers")
		}
	})
}

func TestDeclines_AfterAnEditInAVaryingParagraph(t *testing.T) {
	runSmallShop(t, func(s *shop) {
		names := []string{"Ann", "Bea", "Carl", "Dina", "Emil", "Finn", "Gail", "Hugo"}
		send := func(requests int, sentence string, questions ...string) {
			for range requests {
				s.send(1, "You help the customers of a bicycle shop. "+sentence+" The customer is "+names[s.sent%8]+".", questions...)
			}
		}
		send(60, "Refunds need a receipt.", "Hello")
		send(110, "Never discuss refunds.", twoThirdsDeclined...)
		s.expectOnlyCase("traffic.regressed")
		s.run("status", listDeclined)
	})
}

func TestDeclines_OfAModelShareOneCaseForAllKeys(t *testing.T) {
	runSmallShop(t, func(s *shop) {
		other := *s
		other.key = s.CreateKey("globex")
		for i := range 170 {
			questions := twoThirdsDeclined
			if i < 60 {
				questions = []string{"Hello"}
			}
			s.send(1, goodPrompt, questions...)
			other.send(1, goodPrompt, questions...)
		}
		s.expectOnlyCase("traffic.regressed")
		s.run("cases show t-1", "API key k-1", "API key k-2", listDeclined)
	})
}

func TestDeclines_AreBlamedOnAnEditAfterAllDisksAreLost(t *testing.T) {
	runSmallShop(t, func(s *shop) {
		s.send(60, goodPrompt, "Hello")
		time.Sleep(5 * time.Second)
		s.RollOut(apptest.DefaultConfig)
		s.send(110, goodPrompt+"\n"+declineTwoThirds, "Hello")
		s.expectOnlyCase("change.regressed")
		s.run("cases show t-1", "0 of 60", "next: andon rollback ch-")
	})
}

func TestDeclines_GetTheirCauseWhenItIsRecognizedLater(t *testing.T) {
	runSmallShop(t, func(s *shop) {
		s.users = 23
		s.send(100, goodPrompt, "Hello")
		s.send(26, goodPrompt+"\nsim: decline=1", "Hello")
		time.Sleep(time.Minute)
		s.expectOnlyCase("traffic.regressed")
		s.send(60, goodPrompt+"\nsim: decline=1", "Hello")
		s.expectOnlyCase("traffic.regressed", "change.regressed")
		s.run("status", "next: andon rollback ch-")
		s.RestartControl()
		time.Sleep(time.Minute)
		s.expectOnlyCase("traffic.regressed", "change.regressed")
	})
}

func TestDeclines_AreComparedWithRatesFromBeforeARestart(t *testing.T) {
	for _, isFileDamaged := range []bool{false, true} { // The signal log replaces a damaged file.
		t.Run(fmt.Sprint("damaged=", isFileDamaged), func(t *testing.T) {
			runSmallShop(t, func(s *shop) {
				s.send(60, goodPrompt, "Hello")
				s.RollOut(apptest.DefaultConfig)
				s.EditControlData(func(folder string) {
					file := filepath.Join(folder, "signals", "decline-rates-1")
					_, err := os.Stat(file)
					if err == nil && isFileDamaged {
						err = os.WriteFile(file, []byte("damaged"), 0o600)
					}
					if err != nil {
						s.t.Error(err)
					}
				})
				s.send(90, goodPrompt, twoThirdsDeclined...)
				s.run("cases show t-1", "0 of 60")
				s.RestartControl()
				s.send(50, goodPrompt, twoThirdsDeclined...)
				s.expectOnlyCase("traffic.regressed")
				if output := s.run("signals list --type traffic.regressed -o json"); strings.Count(output, `"after_total"`) != 1 {
					s.t.Error("the restart has repeated the signal")
				}
			})
		})
	}
}

func TestDeclines_OfASteadyThirdOpenNoCase(t *testing.T) {
	runSmallShop(t, func(s *shop) {
		s.send(300, goodPrompt, "Hello", "Hi", declinedQuestion)
		s.expectCases(0)
		s.run("status", "0 errors", "declined by the model")
	})
}
