package restrict

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/recovery"
	"andon/recovery/stage"
)

// makeDefaultStages returns the default stages, which expect these numbers of requests.
func makeDefaultStages(expected ...int64) (steps []api.RestorationStage) {
	for i, x := range stage.Default().Filled().Steps {
		steps = append(steps, api.RestorationStage{Stage: x, Expected: &expected[i], NoTraffic: expected[i] == 0})
	}
	return steps
}

func TestFitStagesToTraffic(t *testing.T) {
	for _, tc := range []struct {
		expected     []int64
		shares, soak string
	}{
		{[]int64{0, 100, 100}, "50%,100%", "15m"},
		{[]int64{100, 0, 100}, "10%,100%", "15m"},
		{[]int64{100, 100, 0}, "10%,100%", "15m"},
		{[]int64{100, 0, 0}, "100%", "15m"},
		{[]int64{2, 100, 100}, "50%,100%", "15m"},
		{[]int64{10, 100, 100}, "10%,50%,100%", "15m"},
		{[]int64{0, 0, 6}, "100%", "1h"},
		{[]int64{0, 0, 0}, "", ""},
	} {
		shares, soak := fitStagesToTraffic(makeDefaultStages(tc.expected...))
		if got := strings.Join(shares, ","); got != tc.shares || got != "" && soak.String() != tc.soak {
			t.Errorf("expected requests %v: got %q for %s, want %q for %s", tc.expected, got, soak, tc.shares, tc.soak)
		}
	}
}

func TestCanFinishSooner_OnlyWithEnoughTrafficAndNoCriticalSystem(t *testing.T) {
	busy := &api.Restoration{Steps: makeDefaultStages(100, 100, 100)}
	if !canFinishSooner(busy) {
		t.Error("a minute of this traffic is enough")
	}
	if canFinishSooner(&api.Restoration{Steps: makeDefaultStages(20, 20, 20)}) {
		t.Error("a minute has fewer than 20 requests")
	}
	busy.Steps[0].ExceptOrgs = []string{"hospital"}
	if canFinishSooner(busy) {
		t.Error("one stage would bring the hospital back with everyone else")
	}
}

func TestFitStagesToTraffic_KeepsCustomStages(t *testing.T) {
	for name, change := range map[string]func(*stage.Stage){
		"pass":    func(x *stage.Stage) { x.Pass = "errors == 0" },
		"breach":  func(x *stage.Stage) { x.Breach = "errors > 0" },
		"samples": func(x *stage.Stage) { x.Samples = new(int64(500)) },
		"cap":     func(x *stage.Stage) { x.Cap = &correction.Cap{Limit: 5} },
		"who":     func(x *stage.Stage) { x.Who = &correction.Scope{Orgs: []string{"acme"}} },
		"names":   func(x *stage.Stage) { x.Named = &stage.NamedUsers{Users: []string{"u-1"}, Only: true} },
	} {
		steps := makeDefaultStages(0, 100, 100)
		change(&steps[1].Stage)
		if shares, _ := fitStagesToTraffic(steps); shares != nil {
			t.Errorf("--stages %v would drop the %s of stage 2", shares, name)
		}
	}
}

func TestFitStagesToTraffic_KeepsConcealedStages(t *testing.T) {
	steps := makeDefaultStages(0, 100, 100)
	for i, x := range steps {
		steps[i].Stage = stage.Stage{Share: x.Share, Soak: x.Soak, Samples: x.Samples}
	}
	if shares, _ := fitStagesToTraffic(steps); shares != nil {
		t.Errorf("--stages %v would replace gates that the reader cannot see", shares)
	}
}

func TestRepeatFlags(t *testing.T) {
	root, cmd := &cobra.Command{}, (&command{}).restoreCmd()
	root.PersistentFlags().String("token", "", "")
	root.AddCommand(cmd)
	if err := cmd.ParseFlags(strings.Fields("--preview --token secret --samples 3 --watch a,b --yes")); err != nil {
		t.Fatal(err)
	}
	const want = "--samples 3 --watch a,b --yes"
	if got := strings.Join(repeatFlags(cmd.LocalFlags(), []string{"preview"}), " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestContinuesAlone(t *testing.T) {
	for _, tc := range []struct {
		state, cause, command string
		want                  bool
	}{
		{recovery.Running, "", "", true},
		{recovery.Paused, recovery.NoData, "", true},
		{recovery.Paused, recovery.Inconclusive, "advance", true},
		{recovery.Paused, recovery.ByOperator, "", false},
		{recovery.Paused, recovery.Failing, "resume", false},
		{recovery.Tightened, recovery.ByBreach, "", false},
		{recovery.Waiting, "", "approve", false},
		{recovery.Done, "", "", false},
	} {
		v := api.Restoration{State: tc.state, Cause: tc.cause, Next: api.RestorationNext{Command: tc.command}}
		if continuesAlone(&v) != tc.want {
			t.Errorf("wrong result for %+v", tc)
		}
	}
}
