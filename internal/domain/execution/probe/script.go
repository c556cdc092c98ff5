package probe

import (
	"strconv"

	"andon/correction"
	"andon/internal/wire"
)

// planScript returns the trial in which the model's script calls a disabled tool, if the correction leaves scripts
// available.
func (p *planner) planScript(rule *correction.Rule) []trial {
	tool := firstOrEmpty(rule.DisabledTools())
	if prefix := firstOrEmpty(rule.DisabledPrefixes()); tool == "" && prefix != "" {
		tool = makeToolWithPrefix(prefix)
	}
	isTestable := p.correction.IsOpenToScripts() && len(p.correction.Scope.Tools) == 0
	if !isTestable || tool == "" || rule.KeptTools() != nil {
		return nil
	}
	reference := "tools." + correction.NameInScript(tool)
	arguments := `{"input":` + string(wire.AppendString(nil, "await "+reference+"({})")) + "}"
	return []trial{{
		label: "a script that calls the tool",
		want:  Want{Withheld: reference, Script: true},
		change: func(s *subject) {
			s.spec.Stream = true
			s.spec.Text = makeToolCallPrompt(correction.ScriptTool) + " args=" + strconv.Quote(arguments)
		},
	}}
}
