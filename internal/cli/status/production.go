package status

import (
	"context"
	"os"
	"slices"
	"strings"

	"andon/api"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/domain/preparation/checklist"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// planFolder is where the setup creates the first plan.
const planFolder = "plan"

// fetchSetup returns the setup checklist, if the reader is an administrator and nothing is more urgent. The checklist
// only adds to the status, so it is empty if it cannot be read.
func fetchSetup(ctx context.Context, cl *term.Client, v *status) api.Setup {
	isMoreUrgent := func(t api.WaitingItem) bool { return t.Do != "" || !t.Chore && t.Kind != problem.Unlisted.Name }
	if slices.ContainsFunc(v.Waiting, isMoreUrgent) || len(v.Restorations) > 0 || len(v.Points) == 0 {
		return api.Setup{}
	}
	me, err := term.Do(ctx, cl, ops.Call(ops.GetCurrentOperator))
	if err != nil || !slices.Contains(me.Roles, string(authority.Administrator)) {
		return api.Setup{}
	}
	setup, err := term.Do(ctx, cl, ops.Call(ops.GetSetup).WithFlag("skip_traffic", true))
	if err != nil || !setup.FindStep(checklist.Provider).Done {
		return api.Setup{}
	}
	return setup
}

// addSetup shows the whole checklist until alerts work, because optional steps must not repeat forever. Once there is
// a second operator, it leads on toward production.
func (s *screen) addSetup(setup api.Setup, hasCorrections bool) {
	alerts := setup.FindStep(checklist.Alerts)
	password := setup.FindStep(checklist.Password)
	switch {
	case hasCorrections:
	case alerts.IsNeeded():
		s.addChecklist(setup.Steps)
	case alerts.Done && password.IsNeeded():
		s.addHints([]api.Step{{Says: "to open an alert's link on your phone, set your password", Action: password.Action}})
	}
	if setup.FindStep(checklist.Team).Done {
		s.addProductionSteps(slicesx.Filter(setup.Steps, func(step api.SetupStep) bool { return step.IsNeeded() && step.Need != "" }))
	}
}

// addChecklist adds the steps that are not done. Those that have nothing to report share one sentence.
func (s *screen) addChecklist(steps []api.SetupStep) {
	part := s.addSection(section{heading: []term.Text{term.TextOf("Setup checklist")}, weight: 4, isApart: true})
	var others []string
	for _, step := range steps {
		switch {
		case step.Done:
		case step.State == "":
			others = append(others, strings.ToLower(step.Title))
		default:
			b := s.newTextBlock("setup step", "  ", step.State)
			b.lines = append(b.lines, s.wrapLines(textIndent, step.Advice, screenRows)...)
			b.appendCommand(s.Render(term.TextOf(step.Action)))
			s.addBlock(part, b)
		}
	}
	if len(others) > 0 {
		s.addBlock(part, s.newTextBlock("setup step", "  ", "Then "+words.And(others)+"."))
	}
}

// addProductionSteps says what production still needs, and suggests the first step that is possible on this machine.
func (s *screen) addProductionSteps(steps []api.SetupStep) {
	if len(steps) == 0 {
		return
	}
	needs := slicesx.Map(steps, func(step api.SetupStep) string { return step.Need })
	s.addTexts(s.ending, "", "", "For production, this installation still needs "+words.And(needs)+".")
	here := s.findLocalFiles()
	for _, step := range steps {
		s.adaptToFolder(&step, here)
		if step.Action.Command() == "" {
			continue
		}
		if step.Advice != "" {
			s.addTexts(s.ending, "", step.Advice)
		}
		s.addNextCommand(s.Render(term.TextOf(step.Action)))
		return
	}
	s.addTexts(s.ending, "", "Continue on the control plane's machine, as docs/handbook/go-to-production.md describes.")
}

// adaptToFolder continues a step whose file is already in the working folder, which the control plane cannot see. It
// removes the action of a step that is impossible here.
func (c *command) adaptToFolder(step *api.SetupStep, here localFiles) {
	switch {
	case step.Name == checklist.EmergencyKey && exists(checklist.EmergencyKeyFile):
		step.Action = nil
		if here.hasConfiguration {
			step.Advice = "Add the public key of " + checklist.EmergencyKeyFile + " to gateway.emergency_trust in andon.yaml. Then check the file, and restart Andon."
			step.Action = term.CheckConfig.With()
		}
	case step.Name == checklist.Backup && (!here.hasData || exists(checklist.NameBackupFile(c.Now()))):
		step.Action = nil
	case step.Name == checklist.Plan && term.FindPlanFile(planFolder) != "":
		step.Action = words.CheckPlan.With(planFolder)
	}
}

// localFiles says which files of a running control plane a command finds without flags.
type localFiles struct {
	hasData          bool
	hasConfiguration bool
}

func (c *command) findLocalFiles() localFiles {
	conf, err := c.Installation("", "")
	if err != nil || !exists(conf.Layout().Running()) {
		return localFiles{}
	}
	return localFiles{hasData: true, hasConfiguration: len(conf.Gateway.Upstreams) > 0}
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}
