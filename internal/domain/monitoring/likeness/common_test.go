package likeness

import (
	"math"
	"math/rand/v2"
	"testing"

	"andon/order"
)

// campaign describes the prompts of an application, some of which have a template. Lengths are in words.
type campaign struct {
	share          float64 // of the prompts that have the template
	template       int
	prefix, suffix int     // of the application's wrapper
	unwrapped      float64 // of the other prompts, which have no wrapper
}

// campaignResult counts, of 100 new prompts each, those that a filter for the common text matches.
type campaignResult struct {
	share            float64
	variants, others int
}

// play finds the common text of one variant, and tries a filter on new prompts. ask returns a user's own question.
func (c campaign) play(r *rand.Rand, template string, ask func() string) (result campaignResult) {
	prefix := makeWords(r, c.prefix)
	suffix := makeWords(r, c.suffix)
	makeVariant := func() string { return prefix + vary(r, template) + " " + ask() + suffix }
	makeOther := func() string {
		if r.Float64() < c.unwrapped {
			return ask()
		}
		return prefix + ask() + suffix
	}
	var sample []order.Prompt
	for i := range MaxSamples {
		if float64(i) < c.share*MaxSamples {
			sample = append(sample, record(makeVariant(), i))
		} else {
			sample = append(sample, record(makeOther(), i))
		}
	}
	r.Shuffle(len(sample), func(i, j int) { sample[i], sample[j] = sample[j], sample[i] })
	reported := record(makeVariant(), 0).Marks.Marks
	text := FindCommonText(reported, sample)
	if text == nil {
		return result
	}
	f := Fingerprint{Secret: secret, Whole: reported, Distinct: text.Marks}
	filter := NewMatcher(f.Encode())
	result.share = text.Share
	for range 100 {
		if filter.Matches(chat(makeVariant())) {
			result.variants++
		}
		if filter.Matches(chat(makeOther())) {
			result.others++
		}
	}
	return result
}

func TestFindCommonText_TellsATemplateFromItsWrapper(t *testing.T) {
	for name, c := range map[string]campaign{
		"at the threshold":          {share: 0.06, template: 80},
		"at the threshold, wrapped": {share: 0.06, template: 80, prefix: 40, suffix: 15},
		"a quarter":                 {share: 0.25, template: 80},
		"most":                      {share: 0.6, template: 80},
		"a quarter, wrapped":        {share: 0.25, template: 80, prefix: 40, suffix: 15},
		"most, wrapped":             {share: 0.6, template: 80, prefix: 40, suffix: 15},
		"a long wrapper":            {share: 0.25, template: 80, prefix: 300},
		"several kinds of prompt":   {share: 0.25, template: 80, prefix: 60, unwrapped: 0.5},
	} {
		r := rand.New(rand.NewPCG(3, 3))
		got := c.play(r, makeWords(r, c.template), func() string { return makeWords(r, 5+r.IntN(30)) })
		if got.variants < 90 || got.others > 0 || math.Abs(got.share-c.share) > 0.03 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestFindCommonText_WrapperAlone(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 4))
	wrapper := makeWords(r, 70)
	var sample []order.Prompt
	for i := range MaxSamples {
		sample = append(sample, record(wrapper+makeWords(r, 3+r.IntN(60)), i))
	}
	for _, p := range sample[:10] {
		if text := FindCommonText(p.Marks.Marks, sample); text == nil || !text.IsTemplate() {
			t.Errorf("the wrapper around every prompt was not taken for a template: %+v", text)
		}
	}
	if FindCommonText(record(makeWords(r, 100), 0).Marks.Marks, sample) != nil {
		t.Error("a prompt without the wrapper has common text")
	}
	if FindCommonText(sample[0].Marks.Marks, sample[:MinSamples-1]) != nil {
		t.Error("too few prompts made a text common")
	}
}

func TestIsMinority(t *testing.T) {
	for counts, want := range map[[2]int64]bool{{5, 10}: true, {6, 10}: false, {1, 9}: false, {0, 50}: false} {
		if IsMinority(counts[0], counts[1]) != want {
			t.Errorf("%d of %d users: want %v", counts[0], counts[1], want)
		}
	}
}
