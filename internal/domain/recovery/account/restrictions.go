package account

import (
	"slices"
	"strings"
	"time"

	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// DescribeRestrictions says which restrictions have ended and when, and which remain.
func (a *Account) DescribeRestrictions() string {
	active := a.listActive()
	if len(active) == 0 {
		from, until := a.findPeriod(func(*Measure) bool { return true })
		if from.IsZero() {
			return ""
		}
		return "The last restriction ended on " + formatTime(until) + ", " + SpellDuration(until.Sub(from)) + " after the first began."
	}
	var versions []string
	var others []Measure
	for _, m := range active {
		switch {
		case stopsWholeVersions(m.joinDependants()) && m.Level() >= 2 && !m.IsBeingLifted && !m.isIneffective():
			versions = slicesx.Union(versions, m.Scope.Versions)
		case !slices.ContainsFunc(a.Models, m.Withholds):
			others = append(others, m)
		}
	}
	return words.Join(" ", a.describeModels(active), describeStillActive(others, len(others) < len(active)),
		describeStoppedVersions(versions), a.describeDoubtfulKept())
}

// describeDoubtfulKept names the first active kept stop that is in doubt, because no list of measures has its verdict.
func (a *Account) describeDoubtfulKept() string {
	for _, m := range a.Kept {
		if m.Times.Until.IsZero() && len(m.Assessed.Doubts) > 0 {
			return "However, " + m.Name() + " " + m.Assessed.Describe() + "."
		}
	}
	return ""
}

// isIneffective reports whether the measure is known not to work, so that no sentence may say that it restricts access.
func (m *Measure) isIneffective() bool {
	return m.Assessed.HasFailed() || m.Assessed.WasNeverEnforced()
}

// listActive returns the measures and kept stops that have begun and not ended.
func (a *Account) listActive() []Measure {
	return slicesx.Filter(slices.Concat(a.Measures, a.Kept), func(m Measure) bool {
		return m.Times.HasBeenActive(a.Now) && m.Times.Until.IsZero()
	})
}

// findPeriod is measure.Incident.Restricted for some of the measures and kept stops.
func (a *Account) findPeriod(selects func(*Measure) bool) (from, until time.Time) {
	var selected measure.Incident
	for _, m := range slices.Concat(a.Measures, a.Kept) {
		if selects(&m) {
			selected.Restrictions = append(selected.Restrictions, m.Times)
		}
	}
	return selected.Restricted(a.Now)
}

// wording is a sentence about models, as the words before and after their names.
type wording struct{ before, after string }

// describeModels says of each model whether it is back. Models in the same state share a sentence.
func (a *Account) describeModels(active []Measure) string {
	var wordings []wording
	models := map[wording][]string{}
	for _, model := range a.Models {
		if w := a.wordModel(model, active); w.before != "" {
			wordings = slicesx.AppendUnique(wordings, w)
			models[w] = append(models[w], model)
		}
	}
	return strings.Join(slicesx.Map(wordings, func(w wording) string { return w.before + NameSome("model", models[w]) + w.after }), " ")
}

// wordModel returns the sentence about a model's access, or the zero value if there is nothing to say. Stops of single
// versions do not count, because they can outlast the model's return.
func (a *Account) wordModel(model string, active []Measure) wording {
	withholding := slicesx.Filter(active, func(m Measure) bool { return m.Withholds(model) })
	lasting := slicesx.Filter(withholding, func(m Measure) bool { return !m.IsBeingLifted })
	_, ended := a.findPeriod(func(m *Measure) bool { return m.namesWholeModel(model) })
	_, restored := a.findPeriod(func(m *Measure) bool { return m.Withholds(model) })
	switch {
	case len(withholding) > 0 && len(lasting) == 0:
		return wording{"We are restoring access to ", " in stages."}
	case len(lasting) < len(withholding):
		return wording{"We are lifting a restriction on ", " in stages, but have not withdrawn another."}
	case slices.ContainsFunc(lasting, func(m Measure) bool { return len(m.Assessed.Doubts) == 0 }):
		return wording{"Access to ", " is still restricted."}
	case len(lasting) > 0:
		return wording{"We have not withdrawn the restrictions on ", "."}
	case !ended.IsZero():
		return wording{"The restrictions on ", " ended on " + formatTime(ended) + "."}
	case !restored.IsZero():
		return wording{"We restored access to ", " on " + formatTime(restored) + "."}
	}
	return wording{}
}

// describeStoppedVersions returns a sentence such as "The version a remains stopped.", or "" for no versions.
func describeStoppedVersions(versions []string) string {
	switch len(versions) {
	case 0:
		return ""
	case 1:
		return "The version " + versions[0] + " remains stopped."
	}
	return words.Capital(NameSome("version", versions)) + " remain stopped."
}

// describeStillActive returns a sentence such as "A prompt filter is still active.", or "" for no measures.
// hasOthers means that further active measures have sentences of their own.
func describeStillActive(active []Measure, hasOthers bool) string {
	var names []string
	for _, m := range active {
		name := m.Name()
		if m.IsBeingLifted {
			name += " (which we are lifting in stages)"
		}
		names = slicesx.AppendUnique(names, name)
	}
	list := words.AndFew(names, maxNamed)
	switch {
	case len(active) == 0:
		return ""
	case slices.ContainsFunc(active, func(m Measure) bool { return m.isIneffective() }):
		return "We have not withdrawn " + list + "."
	case len(active) == 1:
		return words.Capital(list) + " is still active."
	}
	noun := "correction"
	if hasOthers {
		noun = "other correction"
	}
	return words.Plural(int64(len(active)), noun) + " are still active: " + list + "."
}
