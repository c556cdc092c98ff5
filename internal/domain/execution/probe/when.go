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

// maxVariants limits how many subjects are tried for one expression.
const maxVariants = 256

var (
	textLiteral   = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^'\\]*'`)
	numberLiteral = regexp.MustCompile(`\b[0-9]+(?:\.[0-9]+)?\b`)
	identifier    = regexp.MustCompile(`[a-z_]+`)
)

// stringSetters maps each string variable of an expression to a function that sets it on a subject.
var stringSetters = map[string]func(*subject, string){
	"org":        func(s *subject, v string) { s.Org = v },
	"key":        func(s *subject, v string) { s.Key = v },
	"tier":       func(s *subject, v string) { s.Tier = v },
	"user":       func(s *subject, v string) { s.User = v },
	"users":      func(s *subject, v string) { s.User = v },
	"surface":    func(s *subject, v string) { s.Surface = v },
	"country":    func(s *subject, v string) { s.Country = strings.ToUpper(v) },
	"tools":      func(s *subject, v string) { s.spec.Tool = v },
	"use_cases":  func(s *subject, v string) { s.UseCases = []string{v} },
	"attributes": (*subject).setAttribute,
	"ip": func(s *subject, v string) {
		for _, end := range []string{"", "1", "0.1", "0.0.1", ":1"} { // The value may be only the start of an address.
			if _, err := netip.ParseAddr(v + end); err == nil {
				s.IP = v + end
				return
			}
		}
	},
	"features": func(s *subject, v string) { s.useFeature(correction.FeatureOf(v)) },
}

// numberSetters is like stringSetters, for the numeric variables.
var numberSetters = map[string]func(*subject, float64){
	"output_tokens":    func(s *subject, n float64) { s.spec.MaxTokens = int64(n) },
	"choices":          func(s *subject, n float64) { s.spec.Choices = int64(n) },
	"reasoning_tokens": func(s *subject, n float64) { s.spec.Reasoning = int64(n) },
	"temperature":      func(s *subject, n float64) { s.spec.Temperature = min(n, 2) },
	"messages":         func(s *subject, n float64) { s.spec.Messages = int64(min(n, maxMessages)) },
	"input_tokens":     func(s *subject, n float64) { s.padPrompt(min(n, maxTokens)) },
}

// boolSetters has a function for each boolean variable that changes the variable from its default.
var boolSetters = map[string]func(*subject){
	"stream":        func(s *subject) { s.spec.Stream = true },
	"continues":     func(s *subject) { s.Continues = true },
	"tools_offered": func(s *subject) { s.spec.Tool = "look_up" },
	"generates":     func(s *subject) { s.spec.Feature = correction.Embeddings },
}

// generateVariants returns s, and copies of it in which the variables of an expression have the values that the
// expression names, or values next to those. The results usually include a subject that makes the expression true and
// one that makes it false.
func generateVariants(when string, s subject) iter.Seq[subject] {
	var texts []string
	for _, quoted := range textLiteral.FindAllString(when, 16) {
		text, err := strconv.Unquote(quoted)
		if err != nil {
			text = quoted[1 : len(quoted)-1]
		}
		texts = append(texts, text)
	}
	code := textLiteral.ReplaceAllString(when, `""`)
	var options [][]func(*subject) // This has the possible changes for each variable.
	for _, name := range slices.Compact(slices.Sorted(slices.Values(identifier.FindAllString(code, -1)))) {
		var setters []func(*subject)
		if set := stringSetters[name]; set != nil {
			for _, v := range append(slices.Clip(texts), placeholder) {
				setters = append(setters, func(s *subject) { set(s, v) })
			}
		} else if set := numberSetters[name]; set != nil {
			for _, literal := range append(numberLiteral.FindAllString(code, 8), "0") {
				n, _ := strconv.ParseFloat(literal, 64)
				for _, v := range []float64{n + 1, n, max(n-1, 0)} {
					setters = append(setters, func(s *subject) { set(s, v) })
				}
			}
		} else if set := boolSetters[name]; set != nil {
			setters = append(setters, set, func(t *subject) {
				t.spec.Stream = t.spec.Stream && name != "stream"
				t.Continues = t.Continues && name != "continues"
			})
		}
		if setters != nil {
			options = append(options, setters)
		}
	}
	return func(yield func(subject) bool) {
		// Each digit of n chooses the change for one variable, and the digit 0 leaves the variable unchanged.
		for n := range maxVariants {
			v := s
			for _, setters := range options {
				if i := n % (len(setters) + 1); i > 0 {
					setters[i-1](&v)
				}
				n /= len(setters) + 1
			}
			if n > 0 || !yield(v) {
				return
			}
		}
	}
}
