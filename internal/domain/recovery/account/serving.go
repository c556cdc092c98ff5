package account

import (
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
	active := a.listActive()
	for _, s := range a.Serving[:min(len(a.Serving), maxNamed)] {
		ofModel := slicesx.Filter(active, func(m Measure) bool { return m.namesWholeModel(s.Model) })
		switch {
		case slices.ContainsFunc(ofModel, func(m Measure) bool { return m.isIneffective() }):
			// The evaluator says only what callers should get.
		case s.By != s.Model:
			sentences = append(sentences, "Requests for "+s.Model+" go to "+s.By+" instead.")
		case s.Version == "":
		case slices.ContainsFunc(ofModel, func(m Measure) bool { return m.Action().Refuses() }):
			sentences = append(sentences, "Callers with access to "+s.Model+" get "+a.Tests.describeVersion(s.Model, s.Version)+".")
		default:
			sentences = append(sentences, "Callers of "+s.Model+" now get "+a.Tests.describeVersion(s.Model, s.Version)+".")
		}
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
