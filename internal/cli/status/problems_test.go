package status

import (
	"context"
	"encoding/json/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/testx/bubble"
)

const (
	listedOrder  = "The control plane reports order e-1"
	derivedOrder = "Emergency order e-1 is enforced by gw-1"
	clearScreen  = "\x1b[H\x1b[2J"
)

// gatewaysWithOrder would give a warning of their own if the CLI looked for problems in them.
var gatewaysWithOrder = []api.Point{{Name: "gw-1", State: "synced", Emergencies: []string{"e-1"}}}

// newCurrentOverview returns the overview of a control plane that lists every problem itself.
func newCurrentOverview(items ...api.WaitingItem) *api.Overview {
	return &api.Overview{Points: gatewaysWithOrder, Waiting: items, Recent: &api.RecentRequests{}}
}

// fakeControl is a control plane with gatewaysWithOrder and no corrections.
type fakeControl struct {
	overview any           // the response to GET /overview, which can be an *api.Problem
	delay    time.Duration // of that response
}

func (f fakeControl) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var response any = api.NewProblem("not_found", "There is no such route.")
	switch strings.TrimPrefix(r.URL.Path, "/api/v1") {
	case "/points":
		response = api.PointList{Points: gatewaysWithOrder}
	case "/corrections":
		response = api.CorrectionList{}
	case "/overview":
		time.Sleep(f.delay)
		response = f.overview
	case "/events":
		<-r.Context().Done()
		return
	}
	if p, isError := response.(*api.Problem); isError {
		w.WriteHeader(p.Status)
	}
	_ = json.MarshalWrite(w, response)
}

// runAgainst runs a command for at most a second, and returns its last screen.
func runAgainst(t *testing.T, control fakeControl, newCommand func(*command) *cobra.Command) string {
	t.Helper()
	server := bubble.NewServer(t, control)
	defer server.Close()
	var out strings.Builder
	settings := map[string]string{"ANDON_SERVER": server.URL, "ANDON_TOKEN": "op_test", "NO_COLOR": "1"}
	c := &command{&term.Command{
		Stdout: &out, Stderr: &out, Terminal: true, Now: time.Now, Network: bubble.Network(t),
		Lookup: func(name string) (string, bool) { return settings[name], settings[name] != "" }}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	cmd := newCommand(c)
	cmd.SetContext(ctx)
	if err := cmd.RunE(cmd, nil); err != nil && ctx.Err() == nil {
		t.Errorf("andon %s failed: %v", cmd.Name(), err)
	}
	screens := strings.Split(out.String(), clearScreen)
	return screens[len(screens)-1]
}

var commandsWithProblems = map[string]func(*command) *cobra.Command{
	"status":   (*command).statusCmd,
	"gateways": (*command).gatewaysCmd,
	"watch":    newWatchCommand,
}

func TestProblems_ComeFromTheControlPlane(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		listed := fakeControl{overview: newCurrentOverview(api.WaitingItem{Kind: problem.Emergency.Name, Says: listedOrder})}
		unlisted := fakeControl{overview: newCurrentOverview()}
		for name, newCommand := range commandsWithProblems {
			if out := runAgainst(t, listed, newCommand); !strings.Contains(out, listedOrder) {
				t.Errorf("andon %s lacks the listed problem:\n%s", name, out)
			}
			if out := runAgainst(t, unlisted, newCommand); strings.Contains(out, "e-1") {
				t.Errorf("andon %s has found a problem by itself:\n%s", name, out)
			}
		}
	})
}

func TestProblems_GatewaysWarnATokenThatMayNotReadThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		control := fakeControl{overview: api.NewProblem("forbidden", "This token may not read corrections.")}
		if out := runAgainst(t, control, (*command).gatewaysCmd); !strings.Contains(out, derivedOrder) {
			t.Errorf("the warning is missing:\n%s", out)
		}
	})
}

func TestProblems_WatchSaysWhenItDoesNotKnowThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for want, control := range map[string]fakeControl{
			"Checking for problems.":              {overview: newCurrentOverview(), delay: 1500 * time.Millisecond},
			"Could not read the list of problems": {overview: api.NewProblem("internal", "The disk has failed.")},
		} {
			out := runAgainst(t, control, newWatchCommand)
			if !strings.Contains(out, want) || !strings.Contains(out, "gw-1") {
				t.Errorf("want the table of gateways and %q in:\n%s", want, out)
			}
		}
	})
}

// newWatchCommand returns "status" as if it had been given --watch.
func newWatchCommand(c *command) *cobra.Command {
	cmd := c.statusCmd()
	_ = cmd.Flags().Set("watch", "true") // The tests fail without that flag.
	return cmd
}
