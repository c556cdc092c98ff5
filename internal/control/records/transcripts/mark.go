package transcripts

import (
	"context"

	"andon/api"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/step"
	"andon/internal/wire/toolcall"
)

// markSteps names the rules that each tool call matches, and marks the steps that only repeat earlier ones. Marks are
// computed for each read, so snapshots and older transcripts get them too.
func markSteps(ctx context.Context, steps []api.TranscriptStep) error {
	runs := map[string]*run{}      // by session
	prompts := map[string]string{} // the latest user message of each session
	for i := range steps {
		if err := ctx.Err(); err != nil {
			return err
		}
		s := &steps[i]
		current := runs[s.Session]
		switch kind := step.Kind(s.Kind); {
		case kind == step.User && s.Text != prompts[s.Session]: // What follows a new instruction is no mere repeat.
			prompts[s.Session] = s.Text
			delete(runs, s.Session)
		case kind == step.ToolCall && (current == nil || contentOf(s) != contentOf(current.call)):
			s.Rules = classifyStep(s)
			runs[s.Session] = &run{call: s, shown: map[content]bool{}}
		case current != nil:
			current.add(s)
		}
	}
	return nil
}

// content is what a reader learns from a step.
type content struct{ kind, tool, text, outcome string }

func contentOf(s *api.TranscriptStep) content { return content{s.Kind, s.Tool, s.Text, s.Outcome} }

// run is a tool call with its repeats, and the other steps between them.
type run struct {
	call  *api.TranscriptStep
	shown map[content]bool
}

// add folds a step only if the run has shown the same one, so folding never hides a text.
func (r *run) add(s *api.TranscriptStep) {
	if step.Kind(s.Kind) == step.ToolCall {
		r.call.Times = max(r.call.Times, 1) + 1
		s.Rules = r.call.Rules
		s.Repeated = true
		return
	}
	s.Repeated = r.call.Times > 1 && r.shown[contentOf(s)]
	r.shown[contentOf(s)] = true
}

// classifyStep returns the names of the rules that a tool call matches, or nil.
func classifyStep(s *api.TranscriptStep) *[]string {
	findings := ready.Classify(&toolcall.Call{Name: s.Tool, Arguments: []byte(s.Text)}, nil)
	if len(findings) == 0 {
		return nil
	}
	return new(slicesx.Map(findings, func(f ready.Finding) string { return f.Rule.Name }))
}
