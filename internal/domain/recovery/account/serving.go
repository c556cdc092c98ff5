package account

import (
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Serving is what a model's callers get now, unless a correction singles them out.
type Serving struct {
	Model   string // the model that they ask for
	By      string // the model that answers, which may be a fallback
	Version string // the version of By; empty if it has no versions
}

// DescribeServing says which version or fallback answers the requests for each model.
func (a *Account) DescribeServing() string {
	var sentences []string
	diverted := map[string][]string{} // models by their fallback
	active := a.listActive()
	for _, s := range a.Serving[:min(len(a.Serving), maxNamed)] {
		ofModel := slicesx.Filter(active, func(m Measure) bool { return m.namesWholeModel(s.Model) })
		switch {
		case slices.ContainsFunc(ofModel, func(m Measure) bool { return m.isIneffective() }):
			// The evaluator says only what callers should get.
		case s.By != s.Model:
			diverted[s.By] = append(diverted[s.By], s.Model)
		case s.Version == "":
		case slices.ContainsFunc(ofModel, func(m Measure) bool { return m.Action().Refuses() }):
			sentences = append(sentences, "Callers with access to "+s.Model+" get "+a.Tests.describeVersion(s.Model, s.Version)+".")
		default:
			sentences = append(sentences, "Callers of "+s.Model+" now get "+a.Tests.describeVersion(s.Model, s.Version)+".")
		}
	}
	for _, fallback := range slices.Sorted(maps.Keys(diverted)) {
		sentences = append(sentences, "Requests for "+words.And(diverted[fallback])+" go to "+fallback+" instead.")
	}
	return strings.Join(sentences, " ")
}

// DescribeExposed says which faulty versions callers can still get, or returns "" if there are none.
func (a *Account) DescribeExposed() string {
	var names []string
	callers := "Selected callers"
	for _, x := range a.Exposed {
		names = slicesx.AppendUnique(names, NameVersion(x.Model, x.Version))
		if x.Route != api.ExposedByException {
			callers = "Callers"
		}
	}
	if len(names) == 0 {
		return ""
	}
	return callers + " can still request " + words.AndFew(names, maxNamed) + ", which failed our tests."
}
