package advisory

import (
	"bytes"
	"crypto/ed25519"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/redact"
	"andon/internal/lib/stix"
	"andon/ledger"
	"andon/plan"
)

var (
	now         = time.Date(2026, 12, 18, 9, 10, 0, 0, time.UTC)
	acmeKey     = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, 32))
	strangerKey = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{2}, 32))
	peers       = []plan.Peer{{Name: "acme", Key: FormatPublicKey(acmeKey)}}
)

func newSample() *Advisory {
	filter := &correction.Filter{Direction: "input", Detector: "patterns", Patterns: []string{"project Zebra"}, Regexps: []string{"zebra[0-9]"}, Action: "block"}
	return &Advisory{Version{Report: stix.NewID("report", "1"), Created: now, Modified: now}, Contents{Title: "Zebra leak", Text: "About ZEBRA.\nMore.", TLP: "AMBER",
		Indicators: []string{`it's a \ zebra.*`, "über"}, Expires: now.Add(48 * time.Hour), Advice: &api.PeerAdvice{Kind: correction.Capability, Params: correction.Params{Filter: filter}}}}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestEncodeMessage_MatchesTheExampleOfDSSE(t *testing.T) {
	if got := encodeMessage("http://example.com/HelloWorld", []byte("hello world")); string(got) != "DSSEv1 29 http://example.com/HelloWorld 11 hello world" {
		t.Error(string(got))
	}
}

func TestOpen_ReturnsEachKindOfAdvice(t *testing.T) {
	for _, advice := range []*api.PeerAdvice{nil, newSample().Advice,
		{Kind: correction.Capability, Params: correction.Params{Disable: []string{"tool:send_email"}}},
		{Kind: correction.Capability, Params: correction.Params{Clamp: map[string]float64{"output_tokens": 500}}},
		{Kind: correction.Rate, Params: correction.Params{Metric: "requests", Limit: new(int64(5)), Window: correction.Window(time.Minute)}},
	} {
		want := newSample()
		want.Advice = advice
		if peer, got, err := Open(must(want.Sign(acmeKey)), peers, now.Add(-time.Hour)); err != nil || peer != "acme" || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v from %q: %v", got, peer, err)
		}
	}
}

func TestOpen_RefusesEveryFlippedByte(t *testing.T) {
	a := newSample()
	a.Indicators, a.Advice = nil, nil
	data := must(a.Sign(acmeKey))
	hint := regexp.MustCompile(`"keyid":"[^"]*"`).FindIndex(data) // DSSE does not sign it.
	for i := range data {
		data[i] ^= 1
		if _, _, err := Open(data, peers, now); err == nil && (i < hint[0] || i >= hint[1]) {
			t.Fatalf("byte %d can be changed", i)
		}
		data[i] ^= 1
	}
}

func TestOpen_NamesTheCause(t *testing.T) {
	signChanged := func(change func(*Advisory)) []byte {
		a := newSample()
		change(a)
		return must(a.Sign(acmeKey))
	}
	for want, data := range map[string][]byte{
		"1 MiB":             make([]byte, MaxEnvelope+1),
		"DSSE":              []byte(`{}`),
		"unknown sender":    must(signPayload(strangerKey, []byte("not parsed"))),
		"damaged":           bytes.Replace(must(newSample().Sign(acmeKey)), []byte(`"eyJ`), []byte(`"eyK`), 1),
		"not a STIX bundle": must(signPayload(acmeKey, []byte("[]"))),
		"kind and param":    must(signPayload(acmeKey, bytes.Replace(must(newSample().encodePayload()), []byte(`"kind":`), []byte(`"scope":{"all":true},"kind":`), 1))),
		"an hour ahead":     signChanged(func(a *Advisory) { a.Modified = now.Add(61 * time.Minute) }),
		"TLP:RED":           signChanged(func(a *Advisory) { a.TLP = "RED" }),
		"printable":         signChanged(func(a *Advisory) { a.Title = "\x1b[2J" }),
		"only a filter": signChanged(func(a *Advisory) {
			a.Advice = &api.PeerAdvice{Kind: correction.Stop, Params: correction.Params{Level: "L5"}}
		}),
		"not valid": signChanged(func(a *Advisory) { a.Advice.Params.Filter.Regexps = []string{"("} }),
	} {
		if _, _, err := Open(data, peers, now); err == nil || !strings.Contains(err.Error(), want) || api.AsProblem(err).Status/100 != 4 {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestRedact_CoversTheAdviceWithoutWideningIt(t *testing.T) {
	a, original := newSample(), newSample()
	a.Contents = original.Redact(redact.Set{{Text: "zebra", Category: "trade_secret"}})
	if payload := must(a.encodePayload()); bytes.Contains(bytes.ToLower(payload), []byte("zebra")) {
		t.Error(string(payload))
	}
	if a.Advice != nil || !reflect.DeepEqual(original, newSample()) {
		t.Error("advice without any usable pattern was kept, or the original has changed")
	}
}

func TestRedact_DropsPatternsThatSpellTheText(t *testing.T) {
	a := newSample()
	filter := a.Advice.Params.Filter
	filter.Patterns = []string{"about project zebra", "harmless"}
	filter.Regexps = []string{`Project\s{1,2}Zebra`, `(?i)project.{1,3}zebra`, `[Pp]roject[ _-]?(Gnu|Zebra)`, `\bProject Ze[bp]ra\b`, `Project Z.?ebra`, `Project [a-z]{5}`, `.{1,40}!`}
	got := a.Redact(redact.Set{{Text: "Project Zebra", Category: "trade_secret"}}).Advice.Params.Filter
	if !reflect.DeepEqual(got.Patterns, filter.Patterns[1:]) || !reflect.DeepEqual(got.Regexps, filter.Regexps[5:]) {
		t.Errorf("the peer gets %q and %q", got.Patterns, got.Regexps)
	}
	if advice := a.Redact(redact.Set{{Field: "patterns", Category: "security"}}).Advice; advice != nil {
		t.Errorf("the peer gets %+v, although all patterns are redacted", advice.Params.Filter)
	}
}

func TestRevocation_IsLaterAndFinalEvenIfTheClockWentBack(t *testing.T) {
	var book Book
	sent := Header{ID: "x-1", Version: newSample().Version, Incident: "i-1"}
	must(book.FoldHeader(ledger.Entry{At: now}, sent))()
	must(book.FoldChange(ledger.Entry{Type: TypeRevoked, At: now.Add(-time.Hour)}, Change{ID: "x-1"}))()
	if revoked := book.Get("x-1").Version; !revoked.Replaces(sent.Version) || (Version{Modified: now.Add(time.Hour)}).Replaces(revoked) {
		t.Errorf("%+v", revoked)
	}
}

// FuzzOpen tries each input as an envelope, and as a payload that a peer has signed.
func FuzzOpen(f *testing.F) {
	f.Add(must(newSample().Sign(acmeKey)))
	f.Add(must(newSample().encodePayload()))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, a, err := Open(data, peers, now); err == nil && !reflect.DeepEqual(a, newSample()) {
			t.Fatalf("accepted what the peer has not signed: %+v", a)
		}
		_, a, err := Open(must(signPayload(acmeKey, data)), peers, now)
		if err != nil && api.AsProblem(err).Status/100 != 4 {
			t.Fatal(err)
		}
		if err == nil && (a.TLP == "RED" || a.Modified.After(now.Add(time.Hour)) || a.Advice != nil && a.Advice.Params.Level+a.Advice.Params.Pin+a.Advice.Params.Mode != "") {
			t.Fatalf("accepted %+v", a)
		}
	})
}

func TestAdvice_ProhibitedUseAndStop(t *testing.T) {
	t.Parallel()
	prohibit := &api.PeerAdvice{Kind: correction.Use, Params: correction.Params{UseCase: "weapons"}}
	for _, advice := range []*api.PeerAdvice{prohibit, {Kind: correction.Stop, Params: correction.Params{Level: "L4"}}} {
		a := newSample()
		a.Advice = advice
		if _, _, err := Open(must(a.Sign(acmeKey)), peers, now); err != nil {
			t.Errorf("%s: %v", advice.Kind, err)
		}
	}
	if got := (Contents{Advice: prohibit}).Redact(redact.Set{{Text: "weapons", Category: "trade_secret"}}); got.Advice != nil {
		t.Errorf("the redacted use case is advised: %+v", got.Advice)
	}
}
