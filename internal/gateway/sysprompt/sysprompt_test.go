package sysprompt

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/lib/sensitive"
	"andon/internal/lib/testx"
	"andon/internal/wire"
)

// A million different prompts use limited memory and time, and do not displace one that is in
// use.
func TestAMillionSystemPromptsAreBounded(t *testing.T) {
	testx.SkipUnderRace(t)
	var room atomic.Int64
	room.Store(MaxBytes)
	p := New(Texts, &room)
	used := []byte(`{"role":"system","content":"the one that is used"}`)
	all := []wire.Region{{End: len(used)}}
	p.Note("openai.chat", used, all, "acme")
	p.Note("openai.chat", used, all, "acme")
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	var wg sync.WaitGroup
	const each = 250_000
	for w := range 4 {
		wg.Go(func() {
			body := make([]byte, 0, 4096)
			for i := range each {
				body = fmt.Appendf(body[:0], `{"role":"system","content":"%d %d"}`, w, i)
				p.Note("openai.chat", body, []wire.Region{{End: len(body)}}, "acme")
			}
		})
	}
	wg.Wait()
	runtime.GC()
	runtime.ReadMemStats(&after)
	budget := 8 << 20
	r := p.Report("m", &budget, nil)
	if len(r.Prompts) > maxPrompts || r.Seen != 4*each+2 || r.Unknown < 4*each-1000 {
		t.Errorf("%d prompts, %d seen, %d unknown", len(r.Prompts), r.Seen, r.Unknown)
	}
	if r.Prompts[0].Text != string(used) || r.Prompts[0].Count != 2 {
		t.Errorf("the one that is used has gone: %+v", r.Prompts[0])
	}
	if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 1<<20 {
		t.Errorf("%d bytes are held", grown)
	}
	// Large prompts: all within the same second, second after second.
	now := time.Now()
	big := make([]byte, maxPromptText+1)
	for i := range 10 * maxPrompts {
		copy(big, fmt.Sprint(i, "-"))
		p.one("openai.chat", big, "acme", nil, now.Add(time.Duration(i)*time.Second))
	}
	if left := room.Load(); left < MaxBytes-maxPrompts*maxPromptText {
		t.Errorf("%d bytes are taken", MaxBytes-left)
	}
	budget = 1 << 20
	r = p.Report("m", &budget, nil)
	whole, cut := 0, 0
	for _, x := range r.Prompts {
		if x.Text != "" {
			whole += len(x.Text)
		}
		if x.Cut {
			cut++
			if x.Bytes != len(big) {
				t.Errorf("%+v", x.Bytes)
			}
		}
	}
	if whole > 1<<20 || cut == 0 || budget < 0 {
		t.Errorf("%d bytes of texts, %d are cut", whole, cut)
	}
	if n := testx.AllocsPerRun(t, 1000, func() { p.Note("openai.chat", used, all, "acme") }); n != 0 {
		t.Errorf("a known prompt costs %v allocations", n)
	}
}

// When the memory for texts is used up, digests are stored.
func TestSystemPromptsWithoutRoom(t *testing.T) {
	var room atomic.Int64
	room.Store(10)
	p := New(Texts, &room)
	p.one("a", []byte("123456789"), "acme", nil, time.Now())
	p.one("a", []byte("12"), "acme", nil, time.Now())
	budget := 1 << 20
	r := p.Report("m", &budget, nil)
	texts := 0
	for _, x := range r.Prompts {
		if x.Text != "" {
			texts++
		} else if x.Why == "" || len(x.SHA256) != 64 {
			t.Errorf("%+v", x)
		}
	}
	if len(r.Prompts) != 2 || texts != 1 || room.Load() != 1 {
		t.Errorf("%+v, room %d", r, room.Load())
	}
}

// BenchmarkSystemPrompt measures what a known system prompt of 2 KiB costs a call.
func BenchmarkSystemPrompt(b *testing.B) {
	var room atomic.Int64
	room.Store(MaxBytes)
	p := New(Texts, &room)
	body := []byte(strings.Repeat("system prompt ", 146))
	at := []wire.Region{{End: len(body)}}
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			p.Note("openai.chat", body, at, "acme")
		}
	})
}

func TestReport_OmitsSensitiveTexts(t *testing.T) {
	t.Parallel()
	for _, name := range sensitive.Names {
		var room atomic.Int64
		room.Store(1 << 20)
		p := New("texts", &room)
		p.one("chat", []byte(`"Use:\n`+sensitive.MakeExample(name)+`"`), "acme", nil, time.Now())
		if got := p.Report("m", new(1<<20), nil).Prompts[0]; got.Text != "" || !strings.Contains(got.Why, name) {
			t.Errorf("%+v", got)
		}
	}
}
