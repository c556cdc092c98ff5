package effect

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// This file answers "which model is this?" for the name that a provider gets or gives. Gateways and the control plane
// both use it, for the entries of a catalog and for the names in responses.

// identifier has the indexes of one catalog.
type identifier struct {
	catalog Catalog
	byWords map[string][]*Model // the undated entries, by sortWords of their names
	sold    map[string]bool     // the models that have no entry, but are named in the same_as of one
}

func newIdentifier(c Catalog) *identifier {
	id := &identifier{catalog: c, byWords: map[string][]*Model{}, sold: map[string]bool{}}
	for _, m := range c.Sorted() {
		if c[m.Base] == nil {
			id.sold[m.Base] = true
		}
		if spelling := Spell(m.Name); spelling.Date == "" && isSpecific(spelling.Model) && !m.Tuned {
			key := sortWords(spelling.Model)
			id.byWords[key] = append(id.byWords[key], m)
		}
	}
	return id
}

// sortWords makes claude-4-6-sonnet and claude-sonnet-4-6 equal, because a router can use both. Numbers keep their order.
func sortWords(spelling string) string {
	parts := strings.Split(spelling, "-")
	isNumber := func(part string) bool { return part != "" && part[0] <= '9' }
	words := slices.DeleteFunc(slices.Clone(parts), isNumber)
	slices.Sort(words)
	return strings.Join(slices.Concat(words, slicesx.Filter(parts, isNumber)), "-")
}

// isSpecific reports whether a name is likely to mean the same model at any server, which "default" does not.
func isSpecific(name string) bool { return strings.ContainsAny(name, "0123456789-") }

// Identify returns the models that the name in a response stands for, if no entry has it as a name or a version: those
// that a seller spells in this way, or a snapshot of a model that only a same_as names.
func (c Catalog) Identify(name string) (all []Model) {
	id := c.findIdentifier()
	if id == nil {
		return nil
	}
	bare := BareName(name)
	found, isSold := correction.FindModel(bare, func(other string) (isListed, isDerivative bool) { return id.sold[other], false })
	if isSold {
		all = append(all, id.newUnlisted(found.Model, found.Version))
	}
	if !IsSellersID(name) {
		return all
	}
	return append(all, id.findSpelled(name, func(*Model) bool { return true })...)
}

// findSpelled returns the accepted entries whose names have the words of a seller's ID, at the version of that ID.
func (id *identifier) findSpelled(name string, accepts func(*Model) bool) (all []Model) {
	spelling := Spell(name)
	for _, m := range slicesx.Filter(id.byWords[sortWords(spelling.Model)], accepts) {
		if spelling.Date == "" {
			all = append(all, *m)
		} else {
			all = append(all, m.AtVersion(BareName(name)))
		}
	}
	return all
}

// newUnlisted returns a model that has no entry. version is "" for the latest one.
func (id *identifier) newUnlisted(name, version string) Model {
	m := Model{Name: name, Base: name, Version: version}
	if version == "" {
		m.BaseVersion = correction.Latest(name)
	}
	return m
}

func (c Catalog) findIdentifier() *identifier {
	for _, m := range c {
		return m.identifier
	}
	return nil
}

// Origins returns the origins of the catalog's entries, for a request that Model.Describe has not filled in.
func (c Catalog) Origins() correction.Origins {
	for _, m := range c {
		return m.Origins
	}
	return nil
}

// linkOrigins finds the models that each entry serves under another name. An entry with a same_as or a base has the
// origins of the entry that it names.
func (c Catalog) linkOrigins(entries []Entry) {
	id := newIdentifier(c)
	byName := map[string]*Entry{}
	for i := range entries {
		byName[entries[i].Name] = &entries[i]
	}
	var all correction.Origins
	for i := range entries {
		e := &entries[i]
		if m := c[e.Name]; m.isResold() && c[m.Base] == nil && m.BaseVersion != correction.Latest(m.Base) {
			e = &Entry{Name: m.Base, Version: m.Version, SentAs: map[string]string{"": m.BaseVersion}} // Its same_as names a snapshot.
		} else if m.Derivative != "" {
			continue
		}
		search := originSearch{identifier: id, entry: e, entries: byName}
		if found := search.listByVersion(); found != nil {
			if all == nil {
				all = correction.Origins{}
			}
			all[entries[i].Name] = found
		}
	}
	for _, m := range c {
		m.Origins = all
		m.identifier = id
	}
}

// originSearch finds the origins of one entry.
type originSearch struct {
	*identifier
	entry   *Entry
	entries map[string]*Entry
}

// listByVersion returns nil if no version has an origin.
func (s *originSearch) listByVersion() *correction.EntryOrigins {
	e := s.entry
	found := &correction.EntryOrigins{ByVersion: map[string][]correction.Origin{}}
	found.Current = s.listOrigins(e.findSentAs(""))
	isListed := func(o correction.Origin) bool { return s.catalog[o.Model] != nil }
	isKnown := func(o correction.Origin) bool { return isListed(o) || o.Version != "" }
	if !slices.ContainsFunc(found.Current, isListed) { // A deployment's name may say nothing, unlike that of the entry.
		found.Current = slicesx.AppendUnique(found.Current, slicesx.Filter(s.listOrigins(e.Name), isKnown)...)
	}
	if e.Version != "" {
		found.Current = slicesx.AppendUnique(found.Current, slicesx.Filter(s.listOrigins(e.Version), isKnown)...)
	}
	hasAny := len(found.Current) > 0
	for version, sentAs := range e.SentAs {
		if version != "" {
			found.ByVersion[version] = s.listOrigins(sentAs)
			hasAny = hasAny || len(found.ByVersion[version]) > 0
		}
	}
	found.ByVersion[e.Version] = found.Current
	if !hasAny {
		return nil
	}
	return found
}

// findSentAs returns the provider's name for a version, or for the current one with "".
func (e *Entry) findSentAs(version string) string { return cmp.Or(e.SentAs[version], version, e.Name) }

// listOrigins returns the other models that a provider's name stands for, the most exact one first.
func (s *originSearch) listOrigins(name string) (all []correction.Origin) {
	for _, m := range s.listModels(name) {
		if m.Base == s.entry.Name && m.Derivative == "" {
			continue
		}
		origin := correction.Origin{Model: m.Base, Version: m.Version, Derivative: m.Derivative, BaseVersion: m.BaseVersion}
		origin.IsOtherVersion = m.Version != "" && m.Version != s.catalog.Model(m.Name).Version
		origin.IsFallback = m.Fallback == s.entry.Name
		all = slicesx.AppendUnique(all, origin)
	}
	return all
}

// listModels returns the entry that has a name, and the model of which the name is a snapshot, a fine-tune or a
// seller's spelling.
func (s *originSearch) listModels(name string) (all []Model) {
	if rest, isTuned := strings.CutPrefix(name, "ft:"); isTuned {
		madeOf, _, _ := strings.Cut(rest, ":")
		for _, m := range s.listModels(madeOf) {
			m.BaseVersion = cmp.Or(m.Version, m.BaseVersion)
			m.Version = name
			m.Derivative = name
			all = append(all, m)
		}
		return append(s.findNamed(name), all...)
	}
	all = s.findNamed(name)
	bare := name
	if IsSellersID(name) {
		bare = BareName(name)
		all = append(all, s.findNamed(bare)...)
		all = append(all, s.findSpelled(name, func(m *Model) bool { return !IsSellersID(m.Name) && m.Derivative == "" })...)
	}
	family, date := splitWholeDate(bare)
	if listed, ok := correction.FindModel(bare, func(other string) (bool, bool) { return other != bare && s.catalog[other] != nil, false }); ok {
		family = listed.Model
	}
	switch m := s.catalog[family]; {
	case m != nil && !m.Tuned && family != bare:
		all = append(all, m.AtVersion(bare))
	case m == nil && isSpecific(family) && date != "":
		all = append(all, s.newUnlisted(family, bare))
	case m == nil && isSpecific(family):
		all = append(all, s.newUnlisted(family, ""))
	}
	return all
}

// splitWholeDate is SplitDate, except that the year of a date such as 2026-03-15 belongs to the date. SplitDate cannot
// change, because stored corrections have the names that it gives to sellers' models.
func splitWholeDate(name string) (family, date string) {
	family, date = SplitDate(name)
	if withoutYear, year, hasYear := strings.CutLast(family, "-"); hasYear && len(date) == len("03-15") && yearPattern.MatchString(year) {
		return withoutYear, year + "-" + date
	}
	return family, date
}

var yearPattern = regexp.MustCompile(`^20[23][0-9]$`)

// findNamed returns the other entry that has a name, unless unrelated servers may both use that name.
func (s *originSearch) findNamed(name string) []Model {
	m := s.catalog[name]
	if m == nil || name == s.entry.Name || !isSpecific(name) && !s.catalog.isSameModel(name, m.Version, s.entry.Name) {
		return nil
	}
	if s.entries[name].findSentAs("") != name && m.Derivative == "" { // Its version is that of another name.
		latest := s.newUnlisted(name, "")
		latest.Fallback = m.Fallback
		return []Model{latest}
	}
	return []Model{*m}
}

// ListCoveredByOrigin returns the entries that a correction covers only because they serve a model in its scope, by name.
func (c Catalog) ListCoveredByOrigin(cor *correction.Correction) (covered []*Model) {
	origins := c.Origins()
	if origins == nil || !cor.Scope.Has(modelDims) || isOfOneEntry(cor) {
		return nil
	}
	isCovered, err := JudgeModels(cor)
	if err != nil {
		return nil
	}
	for _, m := range c.Sorted() {
		alone := *m
		alone.Origins = nil
		if origins.Find(m.Base, m.Derivative) != nil && isCovered(m) && !isCovered(&alone) {
			covered = append(covered, m)
		}
	}
	return covered
}

// IsOrigin reports whether a name that has no entry is the model that several entries serve, or one under another name
// than that of the entry given. A scope that has this name covers them all.
func (c Catalog) IsOrigin(name, besides string) bool {
	hasName := func(o correction.Origin) bool { return o.Model == name }
	for entry, found := range c.Origins() {
		if entry != besides && c[name] == nil && slices.ContainsFunc(found.Current, hasName) {
			return true
		}
	}
	return false
}

// isOfOneEntry reports whether a correction leaves out the entries that serve its models under other names.
func isOfOneEntry(c *correction.Correction) bool { return c.Params.Pin != "" || c.IsFailover() }

// findSparedFallback returns the fallback with which a stop spares the same snapshot as a correction of any kind.
func findSparedFallback(c *correction.Correction) string {
	if c.Kind == correction.Stop {
		return c.Fallback
	}
	return cmp.Or(c.Fallback, correction.NoFallback)
}

// hasOrigin reports whether an entry serves a model under another name.
func (c Catalog) hasOrigin(entry, model string) bool {
	m := c.Model(entry)
	found := c.Origins().Find(m.Base, m.Derivative)
	return found != nil && slices.ContainsFunc(found.Current, func(o correction.Origin) bool { return o.Model == model })
}

// ExceptsEntry reports whether an exception of a correction names an entry, whatever its version and its callers.
func ExceptsEntry(c *correction.Correction, entry string) bool {
	for _, except := range c.Except.Alternatives() {
		if except.HasOnly(correction.DimModels) && slices.Contains(except.Models, entry) {
			return true
		}
	}
	return false
}
