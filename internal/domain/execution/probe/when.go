package probe

import (
	"iter"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
)

// mostVariants limits the subjects that are tried for one expression.
const mostVariants = 256

var (
	textLiteral   = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^'\\]*'`)
	numberLiteral = regexp.MustCompile(`\b[0-9]+(?:\.[0-9]+)?\b`)
	identifier    = regexp.MustCompile(`[a-z_]+`)
)

// byText has the variables of expressions that hold texts, and how a subject gets a value.
var byText = map[string]func(*subject, string){
	"org": func(s *subject, v string) { s.Org = v }, "key": func(s *subject, v string) { s.Key = v }, "tier": func(s *subject, v string) { s.Tier = v },
	"user": func(s *subject, v string) { s.User = v }, "users": func(s *subject, v string) { s.User = v }, "surface": func(s *subject, v string) { s.Surface = v },
	"country": func(s *subject, v string) { s.Country = strings.ToUpper(v) }, "tools": func(s *subject, v string) { s.spec.Tool = v },
	"use_cases": func(s *subject, v string) { s.UseCases = []string{v} }, "attributes": (*subject).setAttribute,
	"ip": func(s *subject, v string) {
		for _, end := range []string{"", "1", "0.1", "0.0.1", ":1"} { // it may be the beginning of an address
			if _, err := netip.ParseAddr(v + end); err == nil {
				s.IP = v + end
				return
			}
		}
	},
	"features": func(s *subject, v string) { s.uses(correction.FeatureOf(v)) },
}

// byNumber is byText for numbers and truth values.
var byNumber = map[string]func(*subject, float64){
	"output_tokens": func(s *subject, n float64) { s.spec.MaxTokens = int64(n) }, "choices": func(s *subject, n float64) { s.spec.Choices = int64(n) },
	"reasoning_tokens": func(s *subject, n float64) { s.spec.Reasoning = int64(n) }, "temperature": func(s *subject, n float64) { s.spec.Temperature = min(n, 2) },
	"messages":     func(s *subject, n float64) { s.spec.Messages = int64(min(n, mostMessages)) },
	"input_tokens": func(s *subject, n float64) { s.pad(min(n, mostTokens)) },
}

var byTruth = map[string]func(*subject){
	"stream": func(s *subject) { s.spec.Stream = true }, "continues": func(s *subject) { s.Continues = true },
	"tools_offered": func(s *subject) { s.spec.Tool = "look_up" }, "generates": func(s *subject) { s.spec.Feature = correction.Embeddings },
}

// variants returns s, and copies of it in which the variables of an expression have values that it names, or
// that are just beside them. One that makes the expression true, and one that makes it false, are usually among them.
func variants(when string, s subject) iter.Seq[subject] {
	var texts []string
	for _, quoted := range textLiteral.FindAllString(when, 16) {
		text, err := strconv.Unquote(quoted)
		if err != nil {
			text = quoted[1 : len(quoted)-1]
		}
		texts = append(texts, text)
	}
	code := textLiteral.ReplaceAllString(when, `""`)
	var options [][]func(*subject) // for each variable
	for _, name := range slices.Compact(slices.Sorted(slices.Values(identifier.FindAllString(code, -1)))) {
		var sets []func(*subject)
		if set := byText[name]; set != nil {
			for _, v := range append(slices.Clip(texts), madeUp) {
				sets = append(sets, func(s *subject) { set(s, v) })
			}
		} else if set := byNumber[name]; set != nil {
			for _, literal := range append(numberLiteral.FindAllString(code, 8), "0") {
				n, _ := strconv.ParseFloat(literal, 64)
				for _, v := range []float64{n + 1, n, max(n-1, 0)} {
					sets = append(sets, func(s *subject) { set(s, v) })
				}
			}
		} else if set := byTruth[name]; set != nil {
			sets = append(sets, set, func(t *subject) {
				t.spec.Stream, t.Continues = t.spec.Stream && name != "stream", t.Continues && name != "continues"
			})
		}
		if sets != nil {
			options = append(options, sets)
		}
	}
	return func(yield func(subject) bool) {
		for n := range mostVariants { // the digits of n choose the values; 0 leaves a variable as it is
			v := s
			for _, sets := range options {
				if i := n % (len(sets) + 1); i > 0 {
					sets[i-1](&v)
				}
				n /= len(sets) + 1
			}
			if n > 0 || !yield(v) {
				return
			}
		}
	}
}
