package promptwatch

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"andon/order"
)

var began = time.Date(2026, 12, 31, 9, 0, 0, 0, time.UTC)

// traffic sends one request a second. In its prompts, each word is a line. "tool:name=definition" is a tool, "@x" is the
// end user, "?" is a line that never repeats, and "a/b" is one of two lines.
type traffic struct {
	detector *Detector
	random   *rand.Rand
	now      time.Time
	texts    map[order.PromptHash]string
	reports  []string
}

func newTraffic(seed uint64) *traffic {
	return &traffic{detector: New(), random: rand.New(rand.NewPCG(seed, 0)), now: began, texts: map[order.PromptHash]string{}}
}

func (tr *traffic) makeSample(prompt string) order.PromptSample {
	s := order.PromptSample{At: tr.now, Tools: map[order.PromptHash]string{}}
	for word := range strings.FieldsSeq(prompt) {
		choices := strings.Split(word, "/")
		word = strings.ReplaceAll(choices[tr.random.IntN(len(choices))], "?", fmt.Sprint(tr.random.Uint64()))
		hash := order.PromptHash(xxhash.Sum64String(word))
		tr.texts[hash] = word
		switch {
		case strings.HasPrefix(word, "tool:"):
			s.Tools[hash], _, _ = strings.Cut(word[len("tool:"):], "=")
		case strings.HasPrefix(word, "@"):
			s.User = word[1]
		case word != "":
			s.Lines = append(s.Lines, hash)
		}
	}
	return s
}

func (tr *traffic) add(samples ...order.PromptSample) {
	for _, c := range tr.detector.Add(samples, tr.now) {
		var parts []string
		for _, hash := range c.Edit.Added {
			parts = append(parts, "+"+tr.texts[hash])
		}
		for _, hash := range c.Edit.Removed {
			parts = append(parts, "-"+tr.texts[hash])
		}
		for name := range maps.Keys(c.Tools) {
			parts = append(parts, name+" "+c.Tools[name])
		}
		slices.Sort(parts)
		tr.reports = append(tr.reports, strings.Join(parts, " "))
	}
	tr.now = tr.now.Add(time.Second)
}

// play sends phases such as "60: a b, c d; 40: a b". Each has a number of requests, and prompts to choose from at random.
func (tr *traffic) play(script string) string {
	for phase := range strings.SplitSeq(script, ";") {
		count, list, _ := strings.Cut(phase, ":")
		prompts := strings.Split(list, ",")
		var requests int
		fmt.Sscan(count, &requests)
		for range requests {
			tr.add(tr.makeSample(prompts[tr.random.IntN(len(prompts))]))
		}
	}
	return strings.Join(tr.reports, "; ")
}

func TestAdd_ReportsEditsAndNothingElse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, script, want string }{
		{"titles stop", "60: a b c, a b c, a b c, a b c, t u; 200: a b c", ""},
		{"a new use", "60: a b c; 100: a b c, t u; 100: v w", ""},
		{"a new use with the same first line", "60: a b; 200: a b, a t", ""},
		{"requests without a prompt", "60: a b c; 100: ; 100: a b c", ""},
		{"similar prompts take turns", "80: a b/x c; 1500: a b c; 1500: a x c; 100: a b c", ""},
		{"a new customer", "100: a p/q/r c; 200: a s c", ""},
		{"a customer's second user", "400: a p u c, a q v/w/x c, a r y/z/k c; 100: a p n c", ""},
		{"a customer's second language", "100: a p b en c, a q b de c; 100: a p b de c", ""},
		{"a constant line begins to vary", "60: a p c; 200: a q/r/s c", ""},
		{"long sessions", "30: a p/q/r c; 1500: a s c; 100: a t c", ""},
		{"a named user's line", "60: a p c @p; 60: a q c @q", ""},
		{"a rare line", "900: a b c ///////////////////x", ""},
		{"a popular document", "100: a b ? ?/ ?/ ?/ ?/ ?/ c; 200: a b x/? ?/ ?/ ?/ ?/ ?/ c", ""},
		{"a few trials", "60: a b c; 20: a x c; 100: a b c", ""},
		{"varying tools", "100: a tool:s=? tool:t/; 100: a tool:s=1 tool:t; 100: a tool:s=2", ""},

		{"an edit beside titles", "60: a b c, a b c, t u; 70: a x c, a x c, t u", "+x -b"},
		{"half of the requests", "45: a b c; 2000: a b/x c", "+x -b"},
		{"a tenth of the requests", "300: a b c; 2000: a b/b/b/b/b/b/b/b/b/x c", "+x -b"},
		{"one of two similar prompts", "100: a b c d e, a b c f g; 100: a b c d x, a b c f g", "+x -e"},
		{"a line of two similar prompts", "100: a b c d e, a b c f g; 300: a x c d e, a x c f g", "+x -b"},
		{"beside varying lines", "60: a ? b p/q c; 40: a ? x p/q c", "+x -b"},
		{"added beside documents", "300: a b ? ?/ ?/ ?/ ?/ ?/ c; 100: a b x ? ?/ ?/ ?/ ?/ ?/ c", "+x"},
		{"among recurring documents", "200: a b c d/e f/g h/i j/k l/m n/o; 99: a b/x c d/e f/g h/i j/k l/m n/o", "+x -b"},
		{"a line of a rarer prompt too", "99: a b c d e, a b c d f; 99: a x c d e; 200: a x c d e, a x c d f", "+x -b"},
		{"with a new customer", "60: p/q a b c d; 40: r a b x d", "+x -c"},
		{"after trials", "40: a b c; 1: a y c; 1: a x c; 40: a b c; 40: a x c", "+x -b"},
		{"after a longer trial", "60: a b c; 10: a x c; 200: a b c; 60: a x c", "+x -b"},
		{"after an abandoned trial", "60: a b c; 10: a y c; 200: a b c; 60: a x c", "+x -b"},
		{"a nightly job", "40: t u v; 3000: a b c; 40: t x v", "+x -u"},
		{"edits in a row", "40: a b c; 40: a b c x; 40: a b c y; 40: a c y", "+x; +y -x; -b"},
		{"back and forth", "1500: a b c; 40: a x c; 40: a b c; 40: a x c", "+x -b; +b -x; +x -b"},
		{"a withdrawn release", "60: a b c; 100: a b/x c; 100: a b c; 40: a x c", "+x -b; +b -x; +x -b"},
		{"tools", "40: a tool:s=1 tool:t; 40: a tool:s=2 tool:u", "s changed t removed u added"},
		{"tools without a prompt", "40: tool:s tool:t; 40: tool:s", "t removed"},
		{"tools beside titles", "99: a tool:s=1, t; 200: a tool:s=1/tool:s=2, t", "s changed"},
	} {
		for seed := range uint64(5) {
			if got := newTraffic(seed).play(c.script); got != c.want {
				t.Errorf("%s, seed %d: reported %q, want %q", c.name, seed, got, c.want)
			}
		}
	}
}

func TestAdd_FindsAReleaseOnSomeOfManyBusyGateways(t *testing.T) {
	t.Parallel()
	tr := newTraffic(0)
	for second := range 200 {
		samples := slices.Repeat([]order.PromptSample{tr.makeSample("a b c")}, 100)
		for gateway := 70; gateway < 100 && second >= 60; gateway++ {
			samples[gateway] = tr.makeSample("a x c")
		}
		samples[0].At = tr.now.Add(time.Hour)
		tr.add(samples...)
	}
	if !slices.Equal(tr.reports, []string{"+x -b"}) {
		t.Errorf("reported %q", tr.reports)
	}
}

func TestAdd_LateSamplesAreNoReturn(t *testing.T) {
	t.Parallel()
	tr := newTraffic(0)
	tr.play("60: a b c; 60: a x c")
	tr.now = began
	if got := tr.play("60: a b c"); got != "+x -b" {
		t.Errorf("reported %q", got)
	}
}

func TestAdd_AFloodDisplacesOnlyItself(t *testing.T) {
	t.Parallel()
	const room = maxBytes / 16
	tr := newTraffic(0)
	tr.detector.room = room
	for i := range 300 {
		flood := order.PromptSample{At: tr.now, Key: fmt.Sprint(i / 10)}
		for range order.MaxSampleLines {
			flood.Lines = append(flood.Lines, order.PromptHash(tr.random.Uint64()))
		}
		tr.add(flood, tr.makeSample("a b c"))
	}
	size := 0
	for _, h := range tr.detector.histories {
		size += h.size
	}
	if got := tr.play("30: a x c"); got != "+x -b" || size > room {
		t.Errorf("reported %q with %d bytes", got, size)
	}
}

func BenchmarkAdd(b *testing.B) {
	tr := newTraffic(0)
	prompt := "p/q/r/s ?"
	for i := range 50 {
		prompt += fmt.Sprint(" line", i)
	}
	var samples []order.PromptSample
	for range 2 * maxHistory {
		samples = append(samples, tr.makeSample(prompt))
	}
	for i := 0; b.Loop(); i++ {
		tr.add(samples[i%len(samples)])
	}
}
