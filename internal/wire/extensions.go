package wire

import (
	"bytes"
	"math"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/wire/scan"
)

// overrides is what the extension fields of a request ask for. No value of such a field is an error, because only the
// server knows which forms it accepts.
type overrides struct {
	// HasUnknownField means that neither the route's reader nor the table of extensions knows one of the fields.
	HasUnknownField bool
	UnknownField    []byte // the name of the first such field, shortened to maxFieldName bytes

	// HasFallbackSettings means that a router's fallback has fields besides its model. They replace those of the
	// request, and the gateway neither reads nor rewrites them.
	HasFallbackSettings bool

	// HasSelector means that a field may choose an account or a region at the provider. See Selector.
	HasSelector bool

	clamped []override

	geminiBudget    quiet // where Gemini's budget is missing inside extra_body; zero if there is no extra_body
	hasGeminiBudget bool
}

func (o *overrides) reset() { *o = overrides{UnknownField: o.UnknownField[:0], clamped: o.clamped[:0]} }

// override is an extension field that a clamp may have to change.
type override struct {
	kind  extensionKind
	at    Region
	value float64 // +Inf if it is negative or not a number
}

// geminiBudgetPath leads to the reasoning budget in a request to Gemini's OpenAI-compatible API.
const geminiBudgetPath = `"extra_body":{"google":{"thinking_config":{"thinking_budget":`

// maxExtraChoices is how many responses a field is taken to ask for if its value is larger or unreadable.
const maxExtraChoices = 1 << 10

var formatNames = scan.NewNames(false, "type")

// ReadExtension reads a top-level field of a generation request that the route's reader does not know. Like
// Scanner.Other, it refuses a name that differs from one of the reader's only by case.
func (e *Envelope) ReadExtension(s *scan.Scanner, name []byte, known *scan.Names) {
	e.NoteProviderKey(s, name)
	if s.Distinct(name, known) {
		e.readExtension(s, name, 1)
	}
}

// readExtension reads one field. nextStep is the step of geminiBudgetPath that may follow here, or -1.
func (e *Envelope) readExtension(s *scan.Scanner, name []byte, nextStep int) {
	field := findExtension(name)
	onPath := field.step == nextStep
	if s.Kind() == 'n' {
		if at := s.Skip(); onPath {
			e.noteMissingGeminiBudget(at, field.step, true)
		}
		return
	}
	switch field.kind {
	case harmless:
		s.Skip()
	case serviceTier:
		e.ReadTier(s)
	case inferenceRegion:
		e.readRegion(s)
	case cacheOptions:
		e.readCacheOptions(s)
	case fieldGroup:
		e.readGroup(s, field.step, onPath)
	case reasoningBudget:
		e.readBudget(s, onPath)
	case reasoningSwitch:
		e.readReasoningSwitch(s)
	case featureSwitch:
		if !isOff(s.Bytes(s.Skip())) {
			e.Use(field.features)
		}
	case logprobCount:
		if string(s.Bytes(s.Skip())) != "false" {
			e.Use(correction.Logprobs)
		}
	case responseFormat:
		if s.Kind() == '{' {
			e.ReadForm(s, formatNames)
		} else if !isOff(s.Bytes(s.Skip())) {
			e.Use(correction.StructuredOutput)
		}
	case samplerList:
		if at := s.Skip(); !bytes.Contains(s.Bytes(at), []byte(`"temperature"`)) {
			e.clamped = append(e.clamped, override{kind: samplerList, at: at, value: 1})
		}
	case outputLimit, outputMinimum, choiceCount, temperature, randomness:
		at := s.Skip()
		e.clamped = append(e.clamped, override{kind: field.kind, at: at, value: parseAmount(s.Bytes(at))})
	default:
		if !e.HasUnknownField {
			e.HasUnknownField = true
			e.UnknownField = append(e.UnknownField[:0], name[:min(len(name), maxFieldName)]...)
		}
		s.Skip()
	}
}

// readGroup reads an object of extension fields. onPath says that it is this step of geminiBudgetPath.
func (e *Envelope) readGroup(s *scan.Scanner, step int, onPath bool) {
	if s.Kind() != '{' {
		s.Skip()
		e.hasGeminiBudget = e.hasGeminiBudget || onPath // there is no place for one, and Gemini refuses the request
		return
	}
	s.Object()
	start, nextStep := Region{Start: s.Offset(), End: s.Offset()}, -1
	if onPath {
		e.noteMissingGeminiBudget(start, step, false)
		nextStep = step + 1
	}
	empty := true
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		empty = false
		switch inExtraBody := step == 1; {
		case inExtraBody && (string(name) == "model" || string(name) == "models"):
			e.ReadModelNames(s)
		case inExtraBody && e.ReadRouterMember(s, name):
		default:
			e.readExtension(s, name, nextStep)
		}
	}
	if !empty && e.geminiBudget.at == start {
		e.geminiBudget.after += ","
	}
}

// noteMissingGeminiBudget records where the rest of geminiBudgetPath would go: at the start of the object that this
// step has as its value, or in place of its null.
func (e *Envelope) noteMissingGeminiBudget(at Region, step int, null bool) {
	names := strings.Split(geminiBudgetPath, "{")
	rest := names[step:]
	if null {
		rest = append([]string{""}, rest...) // the object itself is missing, too
	}
	e.geminiBudget = quiet{at: at, before: strings.Join(rest, "{"), after: strings.Repeat("}", len(rest)-1)}
}

// AllowGeminiBudget lets Rewrite add a reasoning budget to extra_body, unless the request has one there.
func (e *Envelope) AllowGeminiBudget() {
	switch place := e.geminiBudget; {
	case e.hasGeminiBudget:
	case place.at.End > 0:
		e.Unbudgeted(place.at, place.before, place.after, FitGeminiBudget)
	default:
		e.Unbudgeted(Region{}, geminiBudgetPath, "}}}", FitGeminiBudget)
	}
}

func (e *Envelope) readBudget(s *scan.Scanner, forGemini bool) {
	at := s.Skip()
	tokens := roundUp(parseAmount(s.Bytes(at)))
	if tokens > 0 {
		e.Use(correction.ReasoningEffort)
	}
	if forGemini {
		e.hasGeminiBudget = true
		e.AddBudgetOf(tokens, at, FitGeminiBudget)
	} else {
		e.AddBudget(tokens, at, -1)
	}
}

func (e *Envelope) readReasoningSwitch(s *scan.Scanner) {
	var value []byte
	if s.Kind() == '{' {
		s.Field("type", func() { value = s.Bytes(s.Skip()) })
	} else {
		value = s.Bytes(s.Skip())
	}
	if isOff(value) || string(value) == `"none"` || string(value) == `"disabled"` {
		return
	}
	e.Use(correction.ReasoningEffort)
	e.Effort = true
}

func isOff(value []byte) bool {
	switch string(value) {
	case "false", "0", `""`:
		return true
	}
	return false
}

// parseAmount reads a number in any form that servers accept, such as 40, 4e1 or "40". Everything else, and a negative
// number, means "no limit" and gives +Inf.
func parseAmount(value []byte) float64 {
	n, err := strconv.ParseFloat(string(bytes.Trim(value, `"`)), 64)
	if err != nil || n < 0 || math.IsNaN(n) {
		return math.Inf(1)
	}
	return n
}

func roundUp(n float64) int64 {
	if n >= math.MaxInt64 {
		return math.MaxInt64
	}
	return int64(math.Ceil(n))
}

// settleOverrides counts extension fields as their standard fields. An extension can only raise a value, because a
// server that does not know it uses the standard field.
func (e *Envelope) settleOverrides() {
	for _, o := range e.clamped {
		switch n := roundUp(o.value); {
		case o.kind == choiceCount:
			e.Choices = max(e.Choices, min(n, maxExtraChoices))
		case o.kind == outputLimit && n == math.MaxInt64:
			e.MaxTokens = 0
		case o.kind == outputLimit && e.MaxTokens > 0:
			e.MaxTokens = max(e.MaxTokens, n)
		}
	}
}

// HighestTemperature returns the temperature that the request amounts to with its extension fields. It is negative if
// the request leaves the temperature to the provider.
func (e *Envelope) HighestTemperature() float64 {
	const providerDefault, highest = 1, 100
	standard := e.Temperature
	if standard < 0 {
		standard = providerDefault
	}
	base, added := standard, 0.0
	for _, o := range e.clamped {
		switch o.kind {
		case temperature, samplerList:
			base = max(base, o.value)
		case randomness:
			added += o.value
		}
	}
	if base+added == standard {
		return e.Temperature
	}
	return max(standard, min(base+added, highest))
}

// lowerOverrides collects the changes of the extension fields that exceed a clamp.
func (w *rewriting) lowerOverrides() {
	c := w.c
	for _, o := range w.e.clamped {
		tooRandom := c.Temperature >= 0 && o.value > c.Temperature
		switch {
		case (o.kind == outputLimit || o.kind == outputMinimum) && c.OutputTokens > 0 && o.value > float64(c.OutputTokens):
			w.add(splicing{at: o.at, kind: putInt, n: c.OutputTokens})
		case o.kind == choiceCount && c.Choices > 0 && o.value > float64(c.Choices):
			w.add(splicing{at: o.at, kind: putInt, n: c.Choices})
		case o.kind == temperature && tooRandom:
			w.add(splicing{at: o.at, kind: putFloat, f: c.Temperature})
		case o.kind == samplerList && tooRandom:
			w.add(splicing{at: o.at, text: `["temperature"]`})
		case o.kind == randomness && c.Temperature >= 0 && o.value > 0:
			w.add(splicing{at: o.at, text: "0"})
		}
	}
}
