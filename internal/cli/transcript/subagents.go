package transcript

import (
	"slices"
	"strconv"
)

// maxSubagentDepth is how many levels of subagents Inspect Scout imports. It would lose the deeper ones.
const maxSubagentDepth = 5

const (
	noteSubagent    = "[Andon] This session started a subagent."
	noteSubagentEnd = "[Andon] The transcript of this subagent ends here. The model did not write this message."
)

// subagentRef points to the file of a subagent, in the same folder.
type subagentRef struct {
	SessionID string `json:"session_id"`
	Path      string `json:"trajectory_path"`
}

// linkSubagents refers to each subagent from its parent. Callers name the parents, so they may form a cycle. An
// importer would skip every session of a cycle, so the earliest one gets no parent.
func linkSubagents(all []*trajectory, bySession map[string]*trajectory) {
	for _, t := range slices.Backward(all) {
		parent := bySession[t.Extra.Parent]
		if t.Extra.Parent != "" && parent != nil && !slices.Contains(parent.listLineage(), t) {
			t.parent = parent
		}
	}
	for _, t := range all {
		if t.parent != nil {
			lineage := t.parent.listLineage()
			lineage[max(0, len(lineage)-maxSubagentDepth)].addSubagent(t)
		}
	}
	for _, t := range all {
		if t.parent != nil {
			t.endWithEvent()
		}
	}
}

// listLineage returns the session and its ancestors, the nearest first.
func (t *trajectory) listLineage() (lineage []*trajectory) {
	for ; t != nil; t = t.parent {
		lineage = append(lineage, t)
	}
	return lineage
}

// addSubagent inserts a reference at the time when the subagent began.
func (t *trajectory) addSubagent(subagent *trajectory) {
	first := subagent.Turns[0]
	result := atifResult{
		Content:   "Subagent " + strconv.Quote(subagent.SessionID),
		Subagents: []subagentRef{{SessionID: subagent.SessionID, Path: subagent.file}},
	}
	reference := &turn{At: first.At, Source: sourceSystem, Message: noteSubagent, Extra: first.Extra}
	reference.Observation.Results = []atifResult{result}
	place := slices.IndexFunc(t.Turns, func(other *turn) bool { return other.At.After(first.At) })
	if place < 0 {
		place = len(t.Turns)
	}
	t.Turns = slices.Insert(t.Turns, place, reference)
	t.subagents = append(t.subagents, subagent)
}

// endWithEvent adds a last turn with metrics, if needed. Of a subagent, Inspect Scout imports only such turns with the
// messages before them, so it would lose a final note or result.
func (t *trajectory) endWithEvent() {
	last := t.Turns[len(t.Turns)-1]
	if last.Metrics == nil || last.Observation.Results != nil {
		t.Turns = append(t.Turns, &turn{At: last.At, Source: sourceAgent, Message: noteSubagentEnd, Metrics: &metrics{}, Extra: last.Extra})
	}
}

// sumTokens adds up the tokens of the session and its subagents.
func (t *trajectory) sumTokens() (total totalMetrics) {
	for _, turn := range t.Turns {
		if turn.Metrics != nil {
			total.add(totalMetrics(*turn.Metrics))
		}
	}
	for _, subagent := range t.subagents {
		total.add(subagent.sumTokens())
	}
	return total
}
