package rollback

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/changes"
	"andon/internal/control/records/transcripts"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

const (
	maxNamed = 5  // API keys or gateways in one sentence
	maxSteps = 50 // corrections of one command
)

// proposeInstructions adds the instructions that turn the lines of a change back, for the keys that have no rollback yet.
func (c *Service) proposeInstructions(cl *core.Call, p *proposal) error {
	if err := cl.Op.MayCall(ops.ReadTranscript.Spec); err != nil {
		return err
	}
	open, err := core.ReadPair(c.Core, func(s *state.State) ([]string, error) { return c.listOpenKeys(s, &p.trace) })
	if err != nil {
		return err
	}
	use := transcripts.Use{Kind: disclosure.UseLines, Of: "change " + p.trace.ID, Incident: p.request.Incident, Reason: p.request.Reason}
	if err := c.transcripts.Authorize(cl, use); err != nil {
		return err
	}
	file := strings.ReplaceAll(p.request.EarlierPrompt, "\r\n", "\n") // An editor's line ends are not part of the prompt.
	lines, err := c.changes.FetchLines(cl.R.Context(), p.trace, file)
	if err != nil {
		return err
	}
	lines = slices.DeleteFunc(lines, func(l change.KeyLines) bool { return !slices.Contains(open, l.Key) })
	rollbacks := c.changes.PrepareRollbacks(cl.R.Context(), p.trace, lines)
	steps, skipped := buildSteps(rollbacks)
	p.Steps = steps
	p.Notes = append(p.Notes, skipped...)
	p.Notes = append(p.Notes, describeChecks(rollbacks)...)

	hint := suggestInstead(&p.trace)
	needsFile := slices.ContainsFunc(rollbacks, func(r changes.KeyRollback) bool { return r.NeedsFile })
	if needsFile {
		hint = "Save the earlier system prompt in a file, and run: " + words.Rollback.On(p.trace.ID, "--file", "FILE").Command()
	}
	if len(p.Steps) == 0 {
		return refuse(words.Join(" ", "Andon cannot roll back change "+p.trace.ID+".", strings.Join(skipped, " ")), hint)
	}
	if needsFile {
		p.Notes = append(p.Notes, hint)
	}
	if slices.ContainsFunc(lines, func(l change.KeyLines) bool { return l.NumbersDiffer }) {
		p.Notes = append(p.Notes, "Other lines differ only in numbers or dates. Andon does not roll those back.")
	}
	if p.trace.ChangesTools {
		p.Notes = append(p.Notes, "Tool definitions changed too. Andon cannot roll those back.")
	}
	p.Confirm = cl.Pseudonymizer.User(digestSteps(p.Steps)) // Without a key, the digest would confirm a guessed line.
	return nil
}

// listOpenKeys returns the API keys of a change that no rollback covers. It is an error if there are none.
func (c *Service) listOpenKeys(s *state.State, trace *change.Trace) ([]string, error) {
	open := slices.DeleteFunc(trace.ListKeys(), func(key string) bool { return c.findActiveRollback(s, trace.ID, key) != "" })
	if id := c.findActiveRollback(s, trace.ID, trace.ListKeys()...); id != "" && len(open) == 0 {
		return nil, refuseRepeat(trace.ID, id)
	}
	return open, nil
}

// buildSteps returns one step for each group of senders with the same lines, and sentences about the senders without a step.
func buildSteps(all []changes.KeyRollback) (steps []api.RollbackStep, notes []string) {
	slices.SortFunc(all, func(a, b changes.KeyRollback) int { return strings.Compare(a.Key, b.Key) })
	skipped := map[string][]string{} // keys, by the reason
	var undone []string
	for _, ofKey := range all {
		if ofKey.Key == "" {
			notes = append(notes, "Requests with neither an API key nor an organization keep the new prompt, because Andon cannot tell their senders apart.")
			continue
		}
		if ofKey.IsUndone {
			undone = append(undone, ofKey.Key)
			continue
		}
		step := ofKey.Step
		if step.Params.Instruct == nil {
			skipped[ofKey.Why] = append(skipped[ofKey.Why], ofKey.Key)
			continue
		}
		step.Scope = change.NewScope(ofKey.Key)
		same := slices.IndexFunc(steps, func(other api.RollbackStep) bool {
			isSameKind := other.Scope.When == step.Scope.When // One scope cannot have both API keys and organizations.
			return isSameKind && slices.Equal(other.Params.Instruct.Replace, step.Params.Instruct.Replace)
		})
		switch {
		case same >= 0:
			steps[same].Scope = change.NewScope(append(change.ListSenders(&steps[same].Scope), ofKey.Key)...)
		case len(steps) == maxSteps:
			why := fmt.Sprintf("one rollback creates at most %d corrections. Repeat it for the rest", maxSteps)
			skipped[why] = append(skipped[why], ofKey.Key)
		default:
			steps = append(steps, step)
		}
	}
	if len(undone) > 0 {
		notes = append(notes, "The rollback of an earlier change is still active, and already undoes this edit for "+words.Few(undone, maxNamed)+".")
	}
	for _, why := range slices.Sorted(maps.Keys(skipped)) {
		notes = append(notes, "The new prompt stays for "+words.Few(skipped[why], maxNamed)+", because "+why+".")
	}
	return steps, notes
}

// describeChecks returns sentences about what the checks of the instructions have found, or could not find out.
func describeChecks(all []changes.KeyRollback) (notes []string) {
	var narrowed, unchecked []string
	for _, ofKey := range all {
		unchecked = slicesx.AppendUnique(unchecked, ofKey.Unchecked...)
		if ofKey.IsNarrowed {
			narrowed = append(narrowed, ofKey.Key)
		}
	}
	if len(narrowed) > 0 {
		notes = append(notes, "The same text occurs elsewhere in the system prompts of "+words.Few(narrowed, maxNamed)+". The rollback leaves those places as they are.")
	}
	if len(unchecked) > 0 {
		notes = append(notes, "Andon could not try the rollback on the other prompts that went through "+words.Few(unchecked, maxNamed)+
			". That needs a gateway that is connected, is up to date and has gateway.system_prompts set to texts.")
	}
	return notes
}

// digestSteps identifies what an operator confirms: the lines, and the keys that get them.
func digestSteps(steps []api.RollbackStep) string {
	hash := sha256.New()
	for _, step := range steps {
		fmt.Fprintf(hash, "%q %q\n", change.ListSenders(&step.Scope), step.Params.Instruct.Replace)
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}
