package sysprompt

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/promptwatch"
	"andon/internal/lib/testx/promptmix"
	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/instruct"
	"andon/internal/wire/jsonedit"
	"andon/order"
)

// seededRun is the result of sending one key's generated requests to random gateways, one a second.
type seededRun struct {
	gateways    []*Detector
	requests    []promptmix.Request
	description string
	changes     []order.PromptChange
}

// runSeed uses one gateway for an even seed, and ten for an odd one.
func runSeed(seed uint64, hasEdit bool) *seededRun {
	run := &seededRun{}
	run.requests, run.description = promptmix.Generate(seed, hasEdit)
	cursors := make([]uint64, 1+9*(seed%2))
	for range cursors {
		run.gateways = append(run.gateways, NewDetector(Texts, fmt.Append(nil, seed)))
	}
	central := promptwatch.New()
	random := rand.New(rand.NewPCG(seed, 1))
	for second, request := range run.requests {
		now := firstSample.Add(time.Duration(second) * time.Second)
		i := random.IntN(len(cursors))
		offerPrompt(run.gateways[i], request.Prompt, now)
		samples, next := run.gateways[i].ListSamples(cursors[i])
		cursors[i] = next
		for _, c := range central.Add(samples, now) {
			run.changes = append(run.changes, c)
			run.askAll(&order.PromptsAsk{Edits: []order.PromptEdit{c.Edit}})
		}
	}
	return run
}

func offerPrompt(d *Detector, prompt string, now time.Time) {
	body := []byte(strconv.Quote(prompt))
	d.beginSecond()
	d.Offer(Source{"m", "k-1", anthropic.Messages}, body, &wire.Envelope{System: []wire.Region{{End: len(body)}}}, now)
	d.addSample(<-d.samples)
}

func (run *seededRun) askAll(ask *order.PromptsAsk) (answers []*order.Prompts) {
	for _, d := range run.gateways {
		answers = append(answers, d.Answer(ask))
	}
	return answers
}

// prepareRollback builds and checks the instruction as the control plane does.
func (run *seededRun) prepareRollback() (*correction.Instruction, error) {
	trace := change.NewTrace(1, change.DescribePrompt(run.changes[0]))
	trace.Keys[0].IsCompared = true
	edits := []order.PromptEdit{trace.Edit}
	var earlier, changed *order.PromptLines
	for _, answer := range run.askAll(&order.PromptsAsk{Edits: edits, LinesOf: new("k-1")}) {
		earlier = change.ChoosePrompt(trace.Edit, earlier, answer.Earlier)
		changed = change.ChoosePrompt(trace.Edit, changed, answer.Changed)
	}
	lines := change.CompareLines("k-1", trace.Edit, earlier, changed)
	if len(lines.Hunks) == 0 {
		return nil, errors.New(lines.Why)
	}
	try := func(step api.RollbackStep, err error) (*correction.Instruction, error) {
		if err != nil {
			return nil, err
		}
		check := change.RollbackCheck{Trace: trace, Lines: lines}
		trial := &order.RollbackTrial{Key: "k-1", Began: trace.At, Replace: step.Params.Instruct.Replace}
		for _, answer := range run.askAll(&order.PromptsAsk{Edits: edits, Try: trial}) {
			check.Add(answer.Tried)
		}
		return step.Params.Instruct, check.Judge(true)
	}
	instruction, err := try(change.ReverseHunks(lines.Hunks))
	if err != nil {
		return try(change.ReverseHunksInContext(lines.Hunks))
	}
	return instruction, nil
}

func countSeeds() uint64 {
	if testing.Short() {
		return 20
	}
	return 200
}

func TestSeededRuns_ReportNoChangeWithoutAnEdit(t *testing.T) {
	t.Parallel()
	for seed := range countSeeds() {
		if run := runSeed(seed, false); len(run.changes) > 0 {
			t.Errorf("%s: reported %+v", run.description, run.changes)
		}
	}
}

func TestSeededRuns_FindAndRollBackAnEdit(t *testing.T) {
	t.Parallel()
	var found, restored uint64
	for seed := range countSeeds() {
		run := runSeed(seed, true)
		if len(run.changes) == 0 {
			t.Logf("%s: missed", run.description)
			continue
		}
		if len(run.changes) > 1 {
			t.Errorf("%s: reported %+v", run.description, run.changes)
		}
		found++
		instruction, err := run.prepareRollback()
		if err != nil {
			t.Logf("%s: refused, because %v", run.description, err)
			continue
		}
		isWrong := func(r promptmix.Request) bool {
			body, _ := instruct.Apply(anthropic.Messages, []byte(`{"system":`+strconv.Quote(r.Prompt)+`}`), instruction)
			return jsonedit.ReadText(body, "system") != r.Earlier
		}
		if i := slices.IndexFunc(run.requests, isWrong); i >= 0 {
			t.Errorf("%s: %q does not restore %q", run.description, instruction.Replace, run.requests[i])
			continue
		}
		restored++
	}
	t.Logf("of %d edits, %d were reported and %d rolled back exactly", countSeeds(), found, restored)
	if 100*restored < 95*countSeeds() {
		t.Error("that is less than 95%")
	}
}

func TestDetector_ComparesOneParagraphByItsWords(t *testing.T) {
	t.Parallel()
	const earlier = "You are the support assistant of acme. Check the order before a refund. Answer in two sentences."
	for later, want := range map[string]int{
		"You are the support assistant of acme. Never offer a refund. Answer in two sentences.": 1,
		"Write a short title for the conversation. Use no quotation marks.":                     0,
	} {
		got := detectInPrompts(t, "key", 200, func(i int) string { return []string{earlier, later}[i/100] }).unsent
		if len(got) != want {
			t.Errorf("%q: reported %+v", later, got)
		}
	}
}

func TestListSamples_PagesThroughABoundedLog(t *testing.T) {
	t.Parallel()
	d := NewDetector(Texts, nil)
	const total = 400
	lines := slices.Repeat(order.PackedHashes{7}, order.MaxSampleLines)
	for i := range order.PromptHash(total) {
		d.log.add(order.PromptSample{Prompt: i, Lines: lines})
	}
	var read []order.PromptSample
	_, foreign := NewDetector(Texts, nil).ListSamples(0)
	for page, cursor := d.ListSamples(foreign); len(page) > 0; page, cursor = d.ListSamples(cursor) {
		data, _ := json.Marshal(page)
		var decoded []order.PromptSample
		if err := json.Unmarshal(data, &decoded); err != nil || len(data) > maxPageBytes {
			t.Fatalf("a page has %d bytes: %v", len(data), err)
		}
		read = append(read, decoded...)
	}
	if len(read) != maxLogBytes/read[0].EstimateSize() {
		t.Errorf("read %d samples", len(read))
	}
	for i, s := range read {
		if int(s.Prompt) != total-len(read)+i || !slices.Equal(s.Lines, lines) {
			t.Fatalf("sample %d is number %d", i, s.Prompt)
		}
	}
}
