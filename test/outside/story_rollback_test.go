//go:build slow

package outside

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
)

// The stories share one provider, so a prompt says how it behaves.
const (
	earlierRelease = storyModel + "-2026-04-23"
	newRelease     = storyModel + "-2026-11-05"

	beforeReleasePrompt = "Answer before the release."
	afterReleasePrompt  = "Answer after the release."
	afterRetiringPrompt = "Answer after the earlier version was retired."
)

// chooseRelease returns the name with which the provider answers a request.
func chooseRelease(body string) string {
	switch {
	case strings.Contains(body, afterRetiringPrompt):
		return newRelease
	case strings.Contains(body, earlierRelease), strings.Contains(body, beforeReleasePrompt):
		return earlierRelease
	case strings.Contains(body, afterReleasePrompt):
		return newRelease
	}
	return storyModel
}

// expectRelease checks which version answers a prompt on every gateway.
func (s *scene) expectRelease(prompt, want string) error {
	for _, g := range s.in.gateways {
		status, received, err := s.ask(g, prompt)
		if err != nil {
			return err
		}
		if status != http.StatusOK || !strings.Contains(received, want) {
			return fmt.Errorf("%s did not serve %s: %d %s", g.name, want, status, received)
		}
	}
	return nil
}

// TestOutside_Rollback checks property 7 for a rollback. Its gateways have no hooks, because those cannot enforce a pin.
func TestOutside_Rollback(t *testing.T) {
	if *plainPrices {
		t.Skip("older programs have no rollbacks")
	}
	buildProgram(t)
	model := httptest.NewServer(http.HandlerFunc(serveStoryModel))
	defer model.Close()
	own := &endpoint{name: "proxy", configure: func(_ *installation, _ *gateway, settings object) error {
		settings["upstreams"] = list{object{"name": "own", "wire": "openai", "base_url": model.URL, "key": "a-provider-key"}}
		return nil
	}}
	in := &installation{
		deployment: &deployment{own.name, []*endpoint{own}}, gatewayCount: 2, backgroundProbes: true,
		dir:    t.TempDir(),
		models: []object{{"name": storyModel, "upstream": "own"}},
	}
	defer in.close()
	if err := playStory(story{play: (*scene).playRollback}, in); err != nil {
		t.Errorf("FAILED: 7: a provider ignores a rollback: %v", err)
	}
}

// playRollback rolls back to a version that no gateway has in its configuration. Later, the provider ignores the pin.
func (s *scene) playRollback() error {
	if err := watch(func() error { return s.expectRelease(beforeReleasePrompt, earlierRelease) }); err != nil {
		return err
	}
	request := object{"change": storyModel}
	err := await("the new version to be noticed", func() error {
		return errors.Join(s.expectRelease(afterReleasePrompt, newRelease), s.in.operator.call("POST", "/rollbacks/preview", request, &object{}))
	})
	if err != nil {
		return err
	}
	var rollback struct{ Corrections []shownCorrection }
	if err := s.in.operator.call("POST", "/rollbacks", request, &rollback); err != nil {
		return err
	}
	id := rollback.Corrections[0].ID
	if err := s.awaitVerified(id); err != nil {
		return err
	}
	isRolledBack := func() error { return s.expectRelease(afterReleasePrompt, earlierRelease) }
	control := s.in.controls[0]
	err = errors.Join(isRolledBack(), control.stop(syscall.SIGTERM), isRolledBack(), s.in.startControlPlane(control))
	if err != nil {
		return err
	}
	if err := errors.Join(s.awaitVerified(id), isRolledBack()); err != nil {
		return err
	}
	if err := s.expectRelease(afterRetiringPrompt, newRelease); err != nil {
		return err
	}
	return s.awaitDoubt(id, "pin_mismatch")
}
