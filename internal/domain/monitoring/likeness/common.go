package likeness

import (
	"cmp"
	"slices"

	"andon/internal/lib/mark"
	"andon/internal/lib/slicesx"
	"andon/order"
)

const (
	minResembling = 6  // values that a prompt shares with a passage, to count as having its text
	minExclusive  = 10 // values of one passage that only some prompts have, to set these prompts apart

	maxLayers = 4  // that are looked for inside the outermost one
	maxCopies = 8  // prompts whose passages can show a layer
	maxCommon = 48 // marks of a CommonText

	// A value belongs to a text if it is this many times more frequent in the prompts with the text than in the others.
	looseContrast  = 3 // while the two groups are uncertain
	strictContrast = 8

	sparseShare    = 0.15 // text in fewer of the prompts than this is sparse
	minSparseCount = 4    // prompts from which a text can be learned
	minSparse      = 24   // values of one passage that sparse text must have for itself

	templateShare = 0.9 // text in this share of an application's prompts is taken for its own
)

// MinUsers is the fewest users of an application among whom there can be a minority.
const MinUsers = 10

// IsMinority reports whether so few of an application's users have sent a text that it is not the application's template.
func IsMinority(senders, users int64) bool {
	return senders > 0 && users >= MinUsers && 2*senders <= users
}

// CommonText is the part of a prompt that many prompts of its application share.
type CommonText struct {
	Marks []byte  // passages of the text as different prompts divide it, without the values of any other text
	Share float64 // of the sampled prompts that have the text

	prompts []passages // the sampled prompts that have the text
	isRare  bool
}

// IsTemplate reports whether nearly all prompts of the application have the text.
func (t *CommonText) IsTemplate() bool { return t.Share >= templateShare }

// IsRare reports whether too few prompts have the text for it to be a template, whoever has sent them.
func (t *CommonText) IsRare() bool { return t.isRare }

// IsCoveredBy reports whether a filter with a fingerprint already matches nine in ten prompts that have the text.
func (t *CommonText) IsCoveredBy(f *Fingerprint) bool {
	whole := Split(f.Whole)
	distinct := Split(f.Distinct)
	matched := slicesx.Count(t.prompts, func(p passages) bool {
		return slices.Equal(p, whole) || p.measureAgreement(distinct) >= MinAgreeing
	})
	return 10*matched >= 9*len(t.prompts)
}

// passages are the marks of one prompt.
type passages []mark.Mark

// measureAgreement returns the most values that one of the passages shares with one of the marks.
func (p passages) measureAgreement(marks []mark.Mark) (best int) {
	for i := range p {
		for j := range marks {
			best = max(best, mark.Agree(&p[i], &marks[j]))
		}
	}
	return best
}

// FindCommonText returns the common text of a prompt, given a sample of its application's prompts. It returns nil if
// there is none, or if it is too short to tell its variants from other prompts.
//
// A prompt can have layers of common text, such as a wrapper that the application puts around every prompt, and inside
// it a template that some users pass around. The result is the layer that the fewest prompts share, so prompts with
// only the wrapper do not match it.
func FindCommonText(marks []byte, sample []order.Prompt) *CommonText {
	prompt := passages(Split(marks))
	if len(sample) < MinSamples || mark.IsShort(prompt) {
		return nil
	}
	all := splitPrompts(sample)
	counts := countValues(all)
	text := findInnermostLayer(prompt, all, counts)
	if text == nil || text.IsTemplate() || len(text.prompts) < 2*minCommonCount {
		return cmp.Or(findSparseText(prompt, all, counts), text)
	}
	return text
}

// findSparseText returns text that only a few of the prompts share, or nil. Near the threshold for common text, edits
// leave some of its values common and others rare, so neither part alone can recognize its variants.
func findSparseText(prompt passages, all []passages, counts *valueCounts) *CommonText {
	isSparse := func(place int, v byte) bool { return counts.share(place, v) < sparseShare }
	holders, others := partition(all, keepValues(prompt, isSparse), minResembling)
	text := learnText(prompt, all, holders, others)
	if text == nil || text.Share >= sparseShare {
		return nil
	}
	// Prompts of one length divide a wrapper alike, which sets some of its values apart, but not a whole passage.
	if !slices.ContainsFunc(Split(text.Marks), func(m mark.Mark) bool { return m.Filled() >= minSparse }) {
		return nil
	}
	return text
}

// findInnermostLayer returns the layer of common text that the fewest prompts share, or nil.
func findInnermostLayer(prompt passages, all []passages, counts *valueCounts) *CommonText {
	text := keepValues(prompt, counts.isCommon)
	holders, others := partition(all, text, minResembling)
	if !isCommonCount(len(holders), len(all)) {
		return nil
	}
	for range maxLayers {
		inner := findInnerLayer(text, holders)
		innerHolders, rest := partition(holders, inner, minResembling)
		if !isCommonCount(len(innerHolders), len(all)) || len(rest) < minCommonCount {
			break
		}
		text = inner
		holders = innerHolders
		others = append(others, rest...)
	}
	return learnText(prompt, all, holders, others)
}

// learnText returns the text that sets some holders apart from the other prompts, or nil if there is too little of it.
func learnText(prompt passages, all, holders, others []passages) *CommonText {
	// Variants that differ much from this prompt are still among the others, where they hide the text's values. The
	// passages of the holders find them.
	for range 2 {
		marks := chooseMarks(prompt, holders, others, looseContrast)
		holders, others = partition(all, marks, minResembling)
	}
	chosen := chooseMarks(prompt, holders, others, strictContrast)
	holders, _ = partition(all, chosen, MinAgreeing)
	if len(holders) < minSparseCount || !hasDistinctPassage(chosen) {
		return nil
	}
	return &CommonText{
		Marks:   Join(chosen),
		Share:   float64(len(holders)) / float64(len(all)),
		prompts: holders,
		isRare:  !isCommonCount(len(holders), len(all)),
	}
}

// partition separates the prompts that share enough values with one of the marks from the others.
func partition(prompts []passages, marks []mark.Mark, enough int) (with, without []passages) {
	for _, p := range prompts {
		if p.measureAgreement(marks) >= enough {
			with = append(with, p)
		} else {
			without = append(without, p)
		}
	}
	return with, without
}

// findInnerLayer returns the part of a text that only some of its holders have, or nil. It tries to divide the holders
// by each passage.
func findInnerLayer(text []mark.Mark, holders []passages) (layer []mark.Mark) {
	best := minExclusive - 1
	for i := range min(len(text), mark.MaxMarks) {
		if text[i].Filled() < minResembling {
			continue
		}
		near, far := partition(holders, text[i:i+1], findGap(holders, text[i:i+1]))
		if len(near) < minCommonCount || len(far) < minCommonCount {
			continue
		}
		exclusive, clarity := findExclusiveText(text, near, far)
		if clarity > best {
			best = clarity
			layer = exclusive
		}
	}
	return layer
}

// findExclusiveText returns what some prompts have of a text and others lack. Edits may have damaged the text, so the
// result includes a few of these prompts' own copies. clarity is the most values that a passage keeps, among the
// passages that keep three quarters. Up to half can be an accident, because prompts of different lengths divide the same
// text into different passages.
func findExclusiveText(text passages, near, far []passages) (exclusive []mark.Mark, clarity int) {
	inNear := countValues(near)
	inFar := countValues(far)
	isShared := func(place int, v byte) bool { return inNear.share(place, v) >= 0.2 }
	isExclusive := func(place int, v byte) bool { return looseContrast*inFar.share(place, v) < inNear.share(place, v) }
	own := passages(keepValues(text, isExclusive))
	copies := keepValues(slices.Concat(near[:min(len(near), maxCopies)]...), isShared)
	for _, m := range slices.Concat(text, copies) {
		kept := keepValues([]mark.Mark{m}, isExclusive)
		if own.measureAgreement(kept) < minResembling {
			continue
		}
		exclusive = append(exclusive, kept[0])
		if n := kept[0].Filled(); 4*n >= 3*m.Filled() {
			clarity = max(clarity, n)
		}
	}
	return exclusive, clarity
}

// findGap returns the agreement with some marks that best divides prompts into two groups, by Otsu's method.
func findGap(prompts []passages, marks []mark.Mark) (gap int) {
	var counts [mark.Places + 1]float64
	var sum float64
	for _, p := range prompts {
		n := p.measureAgreement(marks)
		counts[n]++
		sum += float64(n)
	}
	var below, sumBelow, best float64
	for n, count := range counts {
		above := float64(len(prompts)) - below
		if below > 0 && above > 0 {
			distance := (sum-sumBelow)/above - sumBelow/below
			if spread := below * above * distance * distance; spread > best {
				best = spread
				gap = n
			}
		}
		below += count
		sumBelow += count * float64(n)
	}
	return gap
}

// chooseMarks returns different passages of a prompt and of the holders of its common text. They keep only the values
// that many holders have and the other prompts lack, so they hold nothing from just one prompt.
func chooseMarks(prompt passages, holders, others []passages, contrast float64) (chosen passages) {
	inHolders := countValues(holders)
	inOthers := countValues(others)
	enough := int32(3)
	if len(holders) < 2*minCommonCount { // Edits leave few values in three of so few prompts.
		enough = 2
	}
	isOfText := func(place int, v byte) bool {
		share := inHolders.share(place, v)
		return inHolders.prompts[place][v] >= enough && share >= 0.1 && contrast*inOthers.share(place, v) < share
	}
	candidates := keepValues(slices.Concat(prompt, slices.Concat(holders...)), isOfText)
	for _, m := range candidates {
		isNew := 4*chosen.measureAgreement([]mark.Mark{m}) <= 3*m.Filled()
		if isNew && m.Filled() >= MinAgreeing && len(chosen) < maxCommon {
			fillEmptyPlaces(&m, candidates)
			chosen = append(chosen, m)
		}
	}
	return chosen
}

// fillEmptyPlaces completes a passage, whose edits and surrounding text have left gaps, from other copies of it.
func fillEmptyPlaces(m *mark.Mark, copies []mark.Mark) {
	original := *m
	for i := range copies {
		if mark.Agree(&original, &copies[i]) < minResembling {
			continue
		}
		for place, v := range copies[i] {
			m[place] = cmp.Or(m[place], v)
		}
	}
}
