package effect

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/wires"
	"andon/order"
)

// Sellers spell one model differently: Llama-3.3-70B-Instruct, meta.llama3-3-70b-instruct-v1:0 and
// meta-llama/llama-3.3-70b-instruct:free. A stop reaches every spelling, while other corrections need a same_as.

// Spelling is what all spellings of a model's name have in common.
type Spelling struct {
	Model string // its words and numbers in lower case, joined by dashes; empty if the name shows no model
	Date  string // only digits; empty if the name has none
}

var (
	// routerVariant matches a suffix that selects how a router or a server runs a model, such as :free.
	routerVariant = regexp.MustCompile(`:[a-z]+$`)
	// spelledDot matches a version such as 3p1, which Fireworks writes for 3.1.
	spelledDot = regexp.MustCompile(`([0-9])p([0-9])`)
	// nameWord matches a word or a number. A size such as 1.7b keeps its dot, which tells it from version 1 with 7b.
	nameWord = regexp.MustCompile(`[0-9]+(?:\.[0-9]+)?b\b|[0-9]+|[^-_.:@ 0-9]+`)
	// optionalEnding matches what only some sellers write, as in embed-v4.0, nova-pro-v1 and llama-4-fp8.
	optionalEnding = regexp.MustCompile(`-0$|-v-1(?:-0)?$|-(?:fp|bf)-(?:8|16)$`)
)

// Spell returns the spelling of a name or a seller's ID.
func Spell(name string) Spelling {
	if strings.HasPrefix(name, "ft:") {
		return Spelling{}
	}
	family, date := splitWholeDate(BareName(strings.ToLower(name)))
	words := nameWord.FindAllString(spelledDot.ReplaceAllString(family, "$1.$2"), -1)
	model := optionalEnding.ReplaceAllString(strings.Join(words, "-"), "")
	model = strings.ReplaceAll(strings.Replace(model, "meta-llama", "llama", 1), "-v-", "-")
	return Spelling{Model: model, Date: strings.ReplaceAll(date, "-", "")}
}

// BareName returns a model's name without what a seller has added to it, such as the maker in front.
func BareName(id string) string { return routerVariant.ReplaceAllString(wires.NormalizeID(id), "") }

// IsSellersID reports whether a name has a maker in front, as routers and clouds write it.
func IsSellersID(name string) bool { return strings.Contains(name, "/") || wires.IsBedrockID(name) }

// spelledEntry is an entry with a name of a certain spelling.
type spelledEntry struct {
	entry string
	model string // the name that reaches all of its versions
	date  string
}

// indexSpellings returns the entries by Spelling.Model. An entry without a same_as is there by a seller's ID that it
// has, or by a plain name if a cloud or a same_as has that name too. Two plain names alone prove nothing.
func indexSpellings(entries []order.ModelNames) map[string][]spelledEntry {
	index := map[string][]spelledEntry{}
	add := func(s Spelling, entry, model string) {
		if s.Model != "" {
			index[s.Model] = slicesx.AppendUnique(index[s.Model], spelledEntry{entry, model, s.Date})
		}
	}
	isSeller := func(m order.ModelNames) bool { return m.SameAs != "" || m.BaseVersion != "" }
	isSold := map[string]bool{}
	for _, m := range entries {
		if !isSeller(m) {
			continue
		}
		model := cmp.Or(m.SameAs, m.Name)
		spelling := Spelling{Model: Spell(model).Model, Date: Spell(m.Current).Date}
		isSold[spelling.Model] = true
		add(spelling, m.Name, model)
		for _, other := range entries { // Its same_as may be what an earlier release derived for this entry.
			if m.Former != nil && m.Former.Model != model && other.SameAs == m.Former.Model {
				add(spelling, other.Name, other.Name)
			}
		}
	}
	for _, m := range entries {
		if isSeller(m) || m.Base != "" {
			continue
		}
		for _, name := range append([]string{m.Name}, m.Aliases...) {
			if spelling := Spell(name); IsSellersID(name) || isSold[spelling.Model] {
				add(spelling, m.Name, m.Name)
			}
		}
	}
	return index
}

// FindSpellings returns the models and entries that a correction reaches because they spell a name in its scope
// differently. Only a stop has any, and they never include the fallback that it names.
func (s SellerNames) FindSpellings(cor *correction.Correction, name string) (found []correction.ModelName) {
	isOneSeller := s.sameAs[name] != "" || IsSellersID(name)
	if cor.Kind != correction.Stop || isOneSeller {
		return nil
	}
	asked := Spell(name)
	fallbackModel := cmp.Or(s.sameAs[cor.Fallback], cor.Fallback)
	sold, _ := s.findSold(name)
	for _, e := range s.spellings[asked.Model] {
		switch {
		case e.model == fallbackModel || e.model == sold.Model:
		case asked.Date == "":
			found = slicesx.AppendUnique(found, correction.ModelName{Model: e.model})
		case asked.Date == e.date:
			found = slicesx.AppendUnique(found, correction.ModelName{Model: e.entry})
		}
	}
	return slices.DeleteFunc(found, func(m correction.ModelName) bool { return m.Model == name })
}
