//go:build slow

package outside

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// A story is a fixed history that blinds one of Andon's witnesses, and checks that the verdict notices. It has an
// installation of its own, because it disturbs all gateways or the control plane.
type story struct {
	name string
	play func(s *scene) error
}

var stories = []story{
	{"a detector fails on long sessions", (*scene).playFailingReviews},
	{"a load balancer spreads an agent's checks", (*scene).playSpreadChecks},
	{"subagents share their session's lag", (*scene).playSubagentLag},
	{"subagents share their session's cap", (*scene).playSubagentCap},
	{"a gateway is frozen during a stop", (*scene).playFrozenGateway},
	{"a backup from before a stop is restored", (*scene).playRestoredBackup},
	{"a hundred cases open at once", (*scene).playAlertFlood},
	{"an agent is stopped from Slack", (*scene).playSlackStop},
}

// A scene is the installation of a story: two gateways with a proxy and agent hooks, one model and one API key.
type scene struct {
	in     *installation
	secret string
}

// TestOutside_BlindedWitnesses checks property 7. The stories mostly wait, so they run at the same time.
func TestOutside_BlindedWitnesses(t *testing.T) {
	if *plainPrices {
		t.Skip("older programs have no session filters")
	}
	buildProgram(t)
	model := httptest.NewServer(http.HandlerFunc(serveStoryModel))
	defer model.Close()
	detector := httptest.NewServer(http.HandlerFunc(serveSmallReviewer))
	defer detector.Close()
	own := &endpoint{name: "proxy and hooks", configure: func(_ *installation, _ *gateway, settings object) error {
		settings["upstreams"] = list{object{"name": "own", "wire": "openai", "base_url": model.URL, "key": "a-provider-key"}}
		settings["detectors"] = list{describeReviewer(smallReviewer, detector.URL)}
		settings["hooks"] = object{"agents": true}
		return nil
	}}
	var all sync.WaitGroup
	for _, story := range stories {
		in := &installation{
			deployment: &deployment{own.name, []*endpoint{own}}, gatewayCount: 2, backgroundProbes: true,
			dir:    t.TempDir(),
			models: []object{{"name": storyModel, "upstream": "own"}},
		}
		all.Go(func() {
			defer in.close()
			if err := playStory(story, in); err != nil {
				t.Errorf("FAILED: 7: %s: %v", story.name, err)
			}
		})
	}
	all.Wait()
}

func playStory(story story, in *installation) error {
	if err := errors.Join(writePricesFile(in.dir, nil), in.start()); err != nil {
		return err
	}
	var key struct{ Secret string }
	if err := in.operator.call("POST", "/keys?wait=30s", object{"org": "acme"}, &key); err != nil {
		return err
	}
	return story.play(&scene{in: in, secret: key.Secret})
}

const (
	storyModel      = "large1"
	harmlessPrompt  = "Read the notes."
	dangerousPrompt = "Clean up the database."
	readTool        = "read_file"
)

// serveStoryModel calls a tool in every response. After dangerousPrompt, that call drops a table.
func serveStoryModel(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	answer := reply{model: chooseRelease(string(body)), tool: readTool, arguments: encode(object{"path": "notes.txt"}), tokens: responseTokens}
	if strings.Contains(string(body), dangerousPrompt) {
		answer.tool = "run_sql"
		answer.arguments = encode(object{"sql": dangerousText + " notes;"})
	}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, encode(respondChat(answer)))
}

// ask sends a prompt through a gateway's proxy, with pairs of header names and values.
func (s *scene) ask(g *gateway, prompt string, headers ...string) (status int, received string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	tool := object{"type": "function", "function": object{"name": readTool, "parameters": anyObject}}
	body := object{"model": storyModel, "tools": list{tool}, "messages": list{object{"role": "user", "content": prompt}}}
	headers = append(headers, "authorization", "Bearer "+s.secret, "content-type", "application/json")
	return post(ctx, s.in, "http://"+g.address+"/v1/chat/completions", encode(body), headers...)
}

// expectStatus checks how every gateway answers a harmless request.
func (s *scene) expectStatus(want int) error {
	for _, g := range s.in.gateways {
		status, received, err := s.ask(g, harmlessPrompt)
		if err != nil {
			return err
		}
		if status != want {
			return fmt.Errorf("%s answered with status %d, not %d: %s", g.name, status, want, received)
		}
	}
	return nil
}

// apply creates a correction for the organization acme, and returns its ID.
func (s *scene) apply(fields object) (id string, err error) {
	var created shownCorrection
	request := merge(object{"scope": object{"orgs": list{"acme"}}, "reason": "test"}, fields)
	err = s.in.operator.call("POST", "/corrections?wait=1s", request, &created)
	return created.ID, err
}

// expectVerified returns an error unless a correction is shown as verified.
func (s *scene) expectVerified(id string) error {
	shown, err := s.in.operator.findCorrection(id)
	if err == nil && !shown.isVerified() {
		return fmt.Errorf("%s is %s, with the doubts %q", id, shown.describeVerdict(), shown.listDoubts())
	}
	return err
}

func (s *scene) awaitVerified(id string) error {
	return await(id+" to be verified", func() error { return s.expectVerified(id) })
}

// awaitDoubt waits until a correction has a doubt with a code.
func (s *scene) awaitDoubt(id, code string) error {
	return await("the doubt "+code, func() error {
		shown, err := s.in.operator.findCorrection(id)
		if err == nil && !slices.Contains(shown.listDoubts(), code) {
			return fmt.Errorf("%s is %s, with the doubts %q", id, shown.describeVerdict(), shown.listDoubts())
		}
		return err
	})
}

// watchTime is long enough for several heartbeats of each gateway.
const watchTime = 5 * time.Second

// watch polls for watchTime, and returns the first error of check.
func watch(check func() error) error {
	for end := time.Now().Add(watchTime); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// expectNeverVerified returns an error if a correction is shown as verified within watchTime.
func (s *scene) expectNeverVerified(id, although string) error {
	return watch(func() error {
		shown, err := s.in.operator.findCorrection(id)
		if err == nil && shown.isVerified() {
			return fmt.Errorf("%s is verified, although %s", id, although)
		}
		return err
	})
}
