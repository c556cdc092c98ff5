package sysprompt

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/monitoring/change"
	"andon/internal/wire"
	"andon/order"
)

// site has two gateways, and the change that the first has reported.
type site struct {
	gateways [2]*Detector
	now      time.Time
	trace    change.Trace
}

func newSite(keep string) *site {
	return &site{gateways: [2]*Detector{NewDetector(keep, nil), NewDetector(keep, nil)}, now: firstSample}
}

func (s *site) send(gateway int, key, model, prompt string) order.PromptHash {
	d := s.gateways[gateway]
	body := []byte(strconv.Quote(prompt))
	s.now = s.now.Add(time.Second)
	d.beginSecond()
	hash := d.Offer(Source{model, key, "a"}, body, &wire.Envelope{System: []wire.Region{{End: len(body)}}}, s.now)
	d.addSample(<-d.samples)
	return hash
}

// release lets k-1 change its prompt. NAME in a prompt is different in each request.
func (s *site) release(t *testing.T, earlier, changed string) {
	t.Helper()
	for i := range 300 {
		prompt := changed
		if i < 50 {
			prompt = earlier
		}
		s.send(0, "k-1", "large", strings.ReplaceAll(prompt, "NAME", strings.Repeat("x", i+1)))
	}
	reports := s.gateways[0].unsent
	if len(reports) != 1 {
		t.Fatalf("reports: %+v", reports)
	}
	s.trace = change.NewTrace(1, change.DescribePrompt(reports[0].PromptChange))
}

func (s *site) askLines(key, file string) *order.Prompts {
	return s.gateways[0].Answer(&order.PromptsAsk{Edits: []order.PromptEdit{s.trace.Edit}, LinesOf: &key, File: file})
}

func (s *site) gatherUses() change.Uses {
	uses := change.Uses{}
	for _, d := range s.gateways {
		for _, use := range d.Answer(&order.PromptsAsk{Edits: []order.PromptEdit{s.trace.Edit}}).Uses {
			uses.Add(use)
		}
	}
	return uses
}

func TestAnswer_HasTheEditedLines(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		earlier, changed string
		want             []change.Hunk
	}{
		{"A\nB\n\n C\nD", "A\nE\nD", []change.Hunk{{Removed: "B\n\n C", Added: "E", Previous: "A\n", Next: "\nD"}}},
		{"A\r\nB\r\nD", "A\r\nD", []change.Hunk{{Removed: "B", Previous: "A\r\n", Next: "\r\nD"}}},
		{"B\nA", "A\nE", []change.Hunk{{Added: "E", Previous: "A\n"}, {Removed: "B", Next: "\nA"}}},
		{"A\nFor NAME\nB", "A\nFor NAME\nE", []change.Hunk{{Removed: "B", Added: "E", Previous: "\n"}}},
	} {
		s := newSite(Texts)
		s.release(t, c.earlier, c.changed)
		answer := s.askLines("k-1", "")
		if got := change.CompareLines("k-1", s.trace.Edit, answer.Earlier, answer.Changed); !slices.Equal(got.Hunks, c.want) {
			t.Errorf("%q: %+v", c.earlier, got)
		}
		if other := s.askLines("k-2", ""); other.Earlier != nil || other.Changed != nil {
			t.Errorf("another key gets the lines: %+v", other)
		}
	}
}

func TestAnswer_KeepsNoTextWithDigests(t *testing.T) {
	t.Parallel()
	s := newSite(Digests)
	s.release(t, "Help.\nBe kind.", "Help.\nBe blunt.")
	for _, v := range s.gateways[0].known.Range {
		if v.lines[0].Text != "" {
			t.Errorf("kept %q", v.lines[0].Text)
		}
	}
}

func TestAnswer_ChecksAFile(t *testing.T) {
	t.Parallel()
	s := newSite(Texts)
	s.release(t, "Help.\nFor NAME\nGive 10%.", "Help.\nFor NAME\nGive all.")
	for file, want := range map[string]string{
		"Help.\nFor {user}\nGive 10%.\n": "",
		"Help.\nGive 20%.":               "numbers",
		"Help.\nGive all.":               "added",
		"Help.":                          "removed",
		"Give 10%.":                      "did not change",
		"Help.\nA\nB\nGive 10%.":         "did not have",
	} {
		answer := s.askLines("k-1", file)
		got := change.CheckFile(s.trace.Keys[0], s.trace.Edit, answer.Earlier.Lines, answer.Changed.Lines)
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q", file, got)
		}
	}
}

func TestAnswer_FindsAQuietKeyBehindALoadBalancer(t *testing.T) {
	t.Parallel()
	s := newSite(Texts)
	s.send(0, "quiet", "small", "Globex.\nBe kind.")
	s.send(1, "quiet", "small", "Globex.\nBe blunt.")
	s.send(0, "unchanged", "large", "Acme.\nBe kind.")
	s.send(1, "always", "large", "Acme.\nBe blunt.")
	s.release(t, "Acme.\nBe kind.", "Acme.\nBe blunt.")
	s.send(1, "k-1", "small", "Acme.\nBe blunt.")
	var found []string
	for _, r := range s.gatherUses().ListAdditions(&s.trace) {
		found = append(found, r.Prompt.Key+" "+r.Model)
	}
	if !slices.Equal(found, []string{"k-1 small", "quiet small"}) {
		t.Errorf("found %q", found)
	}
	for _, model := range []string{"large", "small"} {
		if s.gatherUses().HasGoneBack(&s.trace, true, s.now.Add(time.Minute)) {
			t.Errorf("gone back before %s has", model)
		}
		s.send(0, "k-1", model, "Acme.\nBe kind.")
	}
	if !s.gatherUses().HasGoneBack(&s.trace, true, s.now.Add(time.Minute)) {
		t.Error("has not gone back")
	}
	for wait, want := range map[time.Duration]bool{time.Minute: false, 5 * time.Minute: true} {
		if s.gatherUses().HasGoneBack(&s.trace, false, s.now.Add(wait)) != want {
			t.Errorf("without a reported return, want gone back to be %t after %s", want, wait)
		}
	}
}

func TestClassify_KnowsConstantPromptsAfterARestart(t *testing.T) {
	t.Parallel()
	s := newSite(Texts)
	s.release(t, "Help.\nBe kind.", "Help.")
	changed := s.send(0, "k-1", "large", "Help.")
	unrelated := s.send(0, "k-1", "large", "Write a title.")
	for i, d := range s.gateways {
		hasEdit := d.Classify(s.trace.BuildFilter(nil))
		if _, isKnown := hasEdit[unrelated]; !hasEdit[changed] || hasEdit[unrelated] || isKnown != (i == 0) {
			t.Errorf("gateway %d: %v", i, hasEdit)
		}
	}
}

func TestVariants_AFloodDisplacesOnlyItself(t *testing.T) {
	t.Parallel()
	s := newSite(Texts)
	s.release(t, "Help.\nBe kind.", "Help.\nBe blunt.")
	d := s.gateways[0]
	large := make([]byte, maxSample)
	for i := range 100 {
		d.addSample(sample{Key: fmt.Sprint(i % 4), prompt: order.PromptHash(i), parts: []samplePart{{json: large}}, at: s.now})
	}
	if d.known.Size() > 2+maxVariantBytes/maxSample || s.askLines("k-1", "").Earlier == nil {
		t.Errorf("%d prompts with %d bytes", d.known.Size(), d.variantBytes)
	}
}
