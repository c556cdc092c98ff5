package filter_test

import (
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/internal/gateway/filter"
	"andon/internal/lib/detect"
	"andon/internal/lib/sensitive"
	"andon/internal/wire/wires"
)

// Each secret needs more than an expression: it is long, has a name in front, or has its mark in the middle.
func TestSecrets_AreRedactedWhole(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 1))
	draw := func(n int) string {
		const alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
		b := make([]byte, n)
		for i := range b {
			b[i] = alphabet[r.IntN(len(alphabet))]
		}
		return string(b)
	}
	g, err := filter.New([]filter.Rule{{Set: detect.Builtin(sensitive.Secrets).Set(), Action: filter.Redact}})
	if err != nil {
		t.Fatal(err)
	}
	w, rt, _ := wires.Match("POST", "/v1/chat/completions", "", func(string) string { return "" })
	escapeMore := strings.NewReplacer("/", `\/`, "+", `\u002B`, "=", `\u003d`).Replace
	deltaText := regexp.MustCompile(`"content":("(?:[^"\\]|\\.)*")`)
	stream := func(text string, size int, delta func(part string) string) (received string) {
		s := g.Stream(w, rt)
		var out []byte
		for part := range slices.Chunk([]byte(text), size) {
			more, _ := s.Write([]byte("data: " + delta(string(part)) + "\n\n"))
			out = append(out, more...)
		}
		more, _ := s.End()
		for _, groups := range deltaText.FindAllSubmatch(append(out, more...), -1) {
			var part string
			json.Unmarshal(groups[1], &part)
			received += part
		}
		return received
	}
	for name, secret := range map[string]string{
		"use ":                   "ghs_1234567_eyJ" + draw(33) + ".eyJ" + draw(120) + "." + draw(342),
		"or ":                    "bedrock-api-key-" + draw(1500) + "/" + draw(700) + "+" + draw(100) + "==",
		"AWS_SECRET_ACCESS_KEY=": draw(10) + "/" + draw(10) + "+" + draw(18),
		"then ":                  draw(52) + "JQQJ99" + draw(26),
	} {
		text, want := "A\n"+name+secret+"\nB", "A\n"+name+"[removed]\nB"
		encode := func(text string) string { return escapeMore(`{"out":` + strconv.Quote(text) + `}`) }
		for _, size := range []int{3, 50} {
			got := stream(text, size, func(part string) string { return `{"choices":[{"delta":{"content":` + strconv.Quote(part) + `}}]}` })
			if got != want {
				t.Errorf("a stream in chunks of %d has %q, want %q", size, got, want)
			}
		}
		for result, want := range map[string]string{text: want, encode(text): encode(want)} {
			request := func(result string) string {
				return `{"messages":[{"role":"tool","tool_call_id":"a","content":` + strconv.Quote(result) + `}]}`
			}
			got, hit, _ := g.Input(t.Context(), w, rt, []byte(request(result)))
			if string(got) != request(want) {
				t.Errorf("the request is %s with the hit %+v, want %s", got, hit, request(want))
			}
		}
	}
}
