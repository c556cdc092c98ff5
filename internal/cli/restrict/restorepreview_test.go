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

// makeDefaultStages returns the default stages, of which those numbered in idle get no traffic.
func makeDefaultStages(idle ...int) (steps []api.RestorationStage) {
	for _, x := range stage.Default().Filled().Steps {
		steps = append(steps, api.RestorationStage{Stage: x})
	}
	for _, n := range idle {
		steps[n-1].NoTraffic = true
	}
	return steps
}

func TestMergeIdleStages(t *testing.T) {
	for _, tc := range []struct {
		idle []int
		want string
	}{{nil, ""}, {[]int{1}, "50%,100%"}, {[]int{2}, "10%,100%"}, {[]int{3}, "10%,100%"}, {[]int{2, 3}, "100%"}, {[]int{1, 2, 3}, "100%"}} {
		shares, soak := mergeIdleStages(makeDefaultStages(tc.idle...))
		if got := strings.Join(shares, ","); got != tc.want || got != "" && soak.String() != "15m" {
			t.Errorf("idle stages %v: got %q for %s, want %q for 15m", tc.idle, got, soak, tc.want)
		}
	}
}

func TestMergeIdleStages_KeepsCustomStages(t *testing.T) {
	for name, change := range map[string]func(*stage.Stage){
		"pass":    func(x *stage.Stage) { x.Pass = "errors == 0" },
		"breach":  func(x *stage.Stage) { x.Breach = "errors > 0" },
		"samples": func(x *stage.Stage) { x.Samples = new(int64(500)) },
		"cap":     func(x *stage.Stage) { x.Cap = &correction.Cap{Limit: 5} },
		"who":     func(x *stage.Stage) { x.Who = &correction.Scope{Orgs: []string{"acme"}} },
		"names":   func(x *stage.Stage) { x.Named = &stage.NamedUsers{Users: []string{"u-1"}, Only: true} },
	} {
		steps := makeDefaultStages(1)
		change(&steps[1].Stage)
		if shares, _ := mergeIdleStages(steps); shares != nil {
			t.Errorf("--stages %v would drop the %s of stage 2", shares, name)
		}
	}
}

func TestMergeIdleStages_KeepsConcealedStages(t *testing.T) {
	steps := makeDefaultStages(1)
	for i, x := range steps {
		steps[i].Stage = stage.Stage{Share: x.Share, Soak: x.Soak, Samples: x.Samples}
	}
	if shares, _ := mergeIdleStages(steps); shares != nil {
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
