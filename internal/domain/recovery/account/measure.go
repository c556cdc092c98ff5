package account

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/effect/stopparts"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// Measure is a correction that was applied for an incident.
type Measure struct {
	correction.Correction // without the stages of a restoration

	Times    *measure.Restriction
	Levels   []effect.LevelSince // the levels that a stop has had while it applied
	Assessed assessment.History  // whether it has worked

	IsBeingLifted bool     // A restoration has given access back to some or all of its callers.
	DependentOrgs []string // They got stops of their own with it.
}

// BeganAt returns when the measure first applied.
func (m *Measure) BeganAt() time.Time { return timex.Later(m.Times.Ordered, m.Times.From) }

// Name names the measure by its kind and its models, such as "a stop on the model a".
func (m *Measure) Name() string { return NameCorrection(m.joinDependants()) }

// joinDependants returns a copy of the correction as it acts together with the stops of its dependent systems.
func (m *Measure) joinDependants() *correction.Correction {
	return new(stopparts.Join(m.Correction, func(org string) bool { return slices.Contains(m.DependentOrgs, org) }))
}

// Withholds reports whether the measure keeps callers in general from a model. A filter, a rollback, a failover and a
// block of some users do not.
func (m *Measure) Withholds(model string) bool {
	isGeneral := m.Action() == correction.ActionAllowOnly || m.Action().Refuses() && m.joinDependants().CoversWholeModels()
	return m.namesWholeModel(model) && isGeneral && !m.IsFailover()
}

// namesWholeModel reports whether the measure applies to all versions of a model, for whichever callers.
func (m *Measure) namesWholeModel(model string) bool {
	return len(m.Scope.Versions) == 0 && (len(m.Scope.Models) == 0 || slices.Contains(m.Scope.Models, model))
}

// Describe says what the measure did when it began, and in which ways it is not known to have worked.
func (m *Measure) Describe() string {
	return "We " + m.describeAction(m.Scope.Models) + describeVerdict(m.Assessed) + describeEarlierDoubts(m.Assessed.ListEarlier(api.VerdictDoubtful))
}

// describeAction says what the measure did to some models when it began, as a sentence without its subject.
func (m *Measure) describeAction(names []string) string {
	c := m.Correction
	if len(m.Levels) > 0 {
		c.Params.Level = m.Levels[0].Level
	}
	models := NameModels(names)
	callers := describeCallers(&c.Scope)
	if stopsWholeVersions(m.joinDependants()) {
		models = NameSome("version", c.Scope.Versions)
		callers = ""
	}
	switch c.Action() {
	case correction.ActionStop:
		if c.StopsAgents() {
			return "stopped " + words.Plural(int64(len(c.Scope.Sessions)), "agent session") + "."
		}
		verbs := []string{"refused new fine-tuning jobs on", "refused new agent sessions on", "refused new requests to", "stopped"}
		return verbs[min(max(c.Level(), 0), 3)] + " " + models + callers + "."
	case correction.ActionBlock:
		return "blocked access to " + models + callers + "."
	case correction.ActionAllowOnly:
		return "limited access to " + models + " to selected users."
	case correction.ActionProhibit:
		return "restricted the use of " + models + " for " + words.Spaced(c.Params.UseCase) + callers + "."
	case correction.ActionFilter:
		what := map[string]string{"input": "the prompts to ", "output": "the responses of "}[c.Params.Filter.Direction]
		return "began to filter " + cmp.Or(what, "the prompts and responses of ") + models + callers + "."
	}
	return "restricted " + models + callers + ", with this effect: " + thread.Does(&c) + "."
}

// maxSummarized is how many stops a summary states, and how many measures before them.
const maxSummarized = 3

// SummarizeMeasures tells of the measures that came before the first stop, and then of the stops. It counts the others.
func (a *Account) SummarizeMeasures() string {
	var sentences []string
	var earlier, stops, omitted int
	for _, m := range a.mergeMeasures() {
		isStop := m.Kind == correction.Stop
		switch {
		case isStop && stops < maxSummarized:
			stops++
		case !isStop && stops == 0 && earlier < maxSummarized:
			earlier++
		default:
			omitted++
			continue
		}
		sentences = append(sentences, m.summarize(m.Scope.Models))
	}
	if omitted > 0 {
		sentences = append(sentences, "We took "+words.Plural(int64(omitted), "more such measure")+".")
	}
	return strings.Join(sentences, " ")
}

// summarize is Describe for some models, with the time, and without the doubts that were cleared at once.
func (m *Measure) summarize(models []string) string {
	return "At " + formatTime(m.BeganAt()) + ", we " + m.describeAction(models) + describeVerdict(m.Assessed) + describeLastingDoubts(m.Assessed)
}

// mergeMeasures returns the measures that have begun, oldest first. Those that withheld different models in the same
// way and in the same minute become one.
func (a *Account) mergeMeasures() (merged []Measure) {
	begun := slicesx.Filter(a.Measures, func(m Measure) bool { return m.Times.HasBeenActive(a.Now) })
	slices.SortStableFunc(begun, func(x, y Measure) int { return x.BeganAt().Compare(y.BeganAt()) })
	positions := map[string]int{}
	for _, m := range begun {
		if len(m.Scope.Models) > 0 && m.Withholds(m.Scope.Models[0]) {
			wording := m.summarize(nil)
			if i, isRepeated := positions[wording]; isRepeated {
				merged[i].Scope.Models = slicesx.Union(merged[i].Scope.Models, m.Scope.Models)
				continue
			}
			positions[wording] = len(merged)
		}
		merged = append(merged, m)
	}
	return merged
}
