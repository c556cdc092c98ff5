package plan

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/signaltype"
	"andon/trigger"
)

// fixedSender is a part of Andon that turns outside input into signals, and takes no additional data.
type fixedSender struct {
	name   string
	data   []string // the members of its signals' data
	lacks  []string // the common fields that its signals never have
	source string   // the prefix of its signals' source; "": it varies
}

// evaluationSource, followed by the name of an eval, is the source of the signals about its results.
const evaluationSource = "evaluation:"

var (
	evaluationSender = fixedSender{
		name:   `the command "andon signals evaluation"`,
		data:   []string{"evaluation", "passed", "run", "url"},
		lacks:  []string{"org", "user", "key", "session", "network"},
		source: evaluationSource,
	}
	reportSender = fixedSender{name: "the public report form", data: []string{"topic", "report"}}

	fixedSenders = map[string]fixedSender{
		signaltype.EvaluationFailed:   evaluationSender,
		signaltype.EvaluationFinished: evaluationSender,
		signaltype.ReportPublic:       reportSender,
		signaltype.ReportResearcher:   reportSender,
		signaltype.PeerAdvisory:       {name: "a peer's warning", data: []string{"bundle", "revoked"}},
	}
)

// dataMember matches a member of data in a trigger's when, such as data.domain or data["domain"].
var dataMember = regexp.MustCompile(`(?:^|[^\w."'])data(?:\.(\w+)\b(?:[^(]|$)|\[["'](\w+)["']\])`)

// findUnsentField returns the first field of a trigger that needs something which the usual sender of its signals
// cannot send. why names that sender and the reason. Without such a field, it returns "signal" and "".
func (p *Plan) findUnsentField(t *Trigger) (field, why string) {
	steps, prefixes := t.steps()
	for i, step := range steps {
		sender, isFixed := fixedSenders[step.Signal]
		if !isFixed {
			continue
		}
		var declared []string // The plan says that another program sends these.
		if own := slicesx.FindPointer(p.Signals, func(s *SignalType) bool { return s.Name == step.Signal }); own != nil {
			declared = own.Fields
		}
		isUnsent := func(name string) bool {
			isCommon := slices.Contains(trigger.Fields, name) && !slices.Contains(sender.lacks, name)
			return name != "" && !isCommon && !slices.Contains(sender.data, name) && !slices.Contains(declared, name)
		}
		explain := func(name string) string {
			return sender.name + ", whose signals have no field " + words.QuoteInput(name) + " (their data has " + words.And(sender.data) + ")"
		}
		for _, name := range slices.Sorted(maps.Keys(step.Where)) {
			if isUnsent(name) {
				return prefixes[i] + "where." + name, explain(name)
			}
		}
		if source := step.Where["source"]; source != "" && !strings.HasPrefix(source, sender.source) {
			return prefixes[i] + "where.source", sender.name + ", whose signals have the source " + sender.source + "NAME"
		}
		for _, m := range dataMember.FindAllStringSubmatch(step.When, -1) {
			if name := m[1] + m[2]; isUnsent(name) {
				return prefixes[i] + "when", explain(name)
			}
		}
		switch {
		case i == 0 && isUnsent(t.Per):
			return "per", explain(t.Per)
		case i == 0 && isUnsent(t.Distinct):
			return "distinct", explain(t.Distinct)
		}
	}
	return "signal", ""
}

// Matches reports whether a signal of this type and source is the indicated sign. The source "evaluations", which
// "andon signals types" shows as the sender, stands for every eval.
func (in Indicator) Matches(signal, source string) bool {
	if in.Signal != signal {
		return false
	}
	return in.Source == "" || in.Source == source || in.Source == "evaluations" && strings.HasPrefix(source, evaluationSource)
}
