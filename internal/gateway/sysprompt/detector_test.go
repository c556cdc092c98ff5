package sysprompt

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx"
	"andon/internal/lib/words"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// window is how many samples these tests send before an edit.
const window = 32

var firstSample = time.Date(2026, 12, 31, 9, 0, 0, 0, time.UTC)

// detectChanges sends one request a second to a new detector.
func detectChanges(t *testing.T, key, path string, seconds int, body func(second int) string) *Detector {
	t.Helper()
	d := NewDetector(Digests, []byte(key))
	w, rt, _ := wires.Match("POST", path, "", func(string) string { return "" })
	var e wire.Envelope
	for i := range seconds {
		data := []byte(body(i))
		if e.Reset(); w.Read(rt, data, &e) != nil {
			t.Fatalf("cannot read %s", data)
		}
		d.beginSecond()
		d.Offer(Source{"m", "k-1", rt.API}, data, &e, firstSample.Add(time.Duration(i)*time.Second))
		clear(data) // The gateway reuses it.
		d.addSample(<-d.samples)
	}
	return d
}

func detectInPrompts(t *testing.T, key string, seconds int, prompt func(int) string) *Detector {
	t.Helper()
	return detectChanges(t, key, "/v1/messages", seconds, func(i int) string { return `{"model":"m","system":` + strconv.Quote(prompt(i)) + `}` })
}

func TestDetector_ReportsASuddenChangeInEachAPI(t *testing.T) {
	t.Parallel()
	for path, format := range map[string]string{
		"/v1/chat/completions":             `{"model":"m","messages":[{"role":"system","content":"Help.\n%s"}],"tools":[{"type":"function","function":{"name":"shell","description":"%[1]s"}}]}`,
		"/v1/responses":                    `{"model":"m","instructions":"Help.\n%s","tools":[{"type":"function","name":"shell","description":"%[1]s"}]}`,
		"/v1/messages":                     `{"model":"m","system":[{"type":"text","text":"Help.\n%s"}],"tools":[{"name":"shell","description":"%[1]s"}]}`,
		"/v1beta/models/m:generateContent": `{"systemInstruction":{"parts":[{"text":"Help.\n%s"}]},"tools":[{"functionDeclarations":[{"name":"shell","description":"%[1]s"}]}]}`,
	} {
		body := func(i int) string { return fmt.Sprintf(format, []string{"Be kind.", "Be blunt."}[min(i/window, 1)]) }
		if early := detectChanges(t, "key", path, window+29, body).unsent; len(early) > 0 {
			t.Errorf("%s: reported too early: %v", path, early)
		}
		got := detectChanges(t, "key", path, window+30, body).unsent
		if len(got) != 1 || got[0].Added != 1 || got[0].Removed != 1 || !maps.Equal(got[0].Tools, map[string]string{"shell": "changed"}) || got[0].At.Sub(firstSample) != window*time.Second {
			t.Errorf("%s: %+v", path, got)
		}
	}
}

func TestDetector_ReportsAReplacedLineSoonAfterItsStart(t *testing.T) {
	t.Parallel()
	for changedAt := 8; changedAt <= window; changedAt++ {
		got := detectInPrompts(t, "key", 4*window, func(i int) string {
			if i < changedAt {
				return "Help.\nBe kind."
			}
			return "Help.\nBe blunt."
		}).unsent
		if len(got) != 1 || got[0].Added != 1 || got[0].Removed != 1 {
			t.Errorf("a change after %d samples was reported as %+v", changedAt, got)
		}
	}
}

func TestDetector_IgnoresADayOfDatesNamesAndCounters(t *testing.T) {
	t.Parallel()
	random, names := rand.New(rand.NewPCG(1, 2)), []string{"acme", "globex", "initech"}
	d := detectInPrompts(t, "key", 86400, func(i int) string {
		now := firstSample.Add(time.Duration(i) * time.Second)
		return now.Format("It is Monday, Jan _2 2006, 3 PM.") + "\nFor " + names[random.IntN(3)] + "\nTurn " + words.Number(int64(i))
	})
	if len(d.unsent) != 0 {
		t.Errorf("%+v", d.unsent)
	}
}

func TestDetector_ReportsARolloutOnceWithAKeyedDigest(t *testing.T) {
	t.Parallel()
	digests := map[string]bool{}
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		got := detectInPrompts(t, fmt.Sprint(seed%2), 800, func(i int) string {
			if random.IntN(600) < i-60 {
				return "Help.\nBe blunt."
			}
			return "Help.\nBe kind."
		}).unsent
		if len(got) != 1 {
			t.Fatalf("seed %d: %+v", seed, got)
		}
		digests[got[0].Digest] = true
	}
	if len(digests) != 2 {
		t.Errorf("two keys gave the digests %v", digests)
	}
}

func TestDetector_RepeatsAChangeThroughAnOutage(t *testing.T) {
	t.Parallel()
	d := detectInPrompts(t, "key", 80, func(i int) string { return "Help." + strings.Repeat("\nBe kind.", 1-i/40) })
	report := func(second time.Duration, connected bool) []order.PromptChange {
		return d.Report(firstSample.Add(second*time.Second), connected, time.Minute)
	}
	if len(report(0, true)) != 1 || len(report(900, false)) != 1 || len(report(905, true)) != 1 || len(report(990, true)) != 0 {
		t.Errorf("%+v", d.unsent)
	}
}

func TestDetector_IsBounded(t *testing.T) {
	d, body := NewDetector(Texts, nil), []byte(`"Help."`)
	e := wire.Envelope{System: []wire.Region{{End: len(body)}}}
	if n := testx.AllocsPerRun(t, 100, func() { d.Offer(Source{"m", "k", "a"}, body, &e, firstSample) }); n != 0 || len(d.samples) != 1+extrasPerSecond {
		t.Errorf("%v allocations, and %d samples in one second", n, len(d.samples))
	}
	for i := range maxSources + 100 {
		d.addSample(sample{Key: strconv.Itoa(i), parts: []samplePart{{json: body}}, at: firstSample})
	}
	if len(d.sources) != maxSources || d.known.Size() != maxSources {
		t.Errorf("%d sources with %d prompts", len(d.sources), d.known.Size())
	}
	if NewDetector(Off, nil) != nil {
		t.Error("the detection is not off")
	}
}
