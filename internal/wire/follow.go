package wire

import (
	"errors"
	"math"
	"strconv"
	"strings"
)

// ErrBudget is returned by Rewrite if the model accepts no budget of reasoning tokens as small
// as the change requires, and cannot answer without reasoning.
var ErrBudget = errors.New("the model requires reasoning and does not accept such a small reasoning budget")

// ErrNoBudget is returned by Rewrite if a budget of reasoning tokens has to be added, and the API has no field for one.
var ErrNoBudget = errors.New("this kind of request cannot set a reasoning budget")

// followers are the members of a body that have to change together with others, or the
// provider would refuse the request.
type followers struct {
	// Unthought means that the model's last turn calls tools and does not begin with its
	// reasoning, which Anthropic refuses while thinking is on.
	Unthought bool

	// Advice is the largest output limit of other models that advise the one that answers; 0:
	// none.
	Advice int64

	// Tally is the change with which a stream reports its usage, if it would not do so
	// already.
	Tally Fix

	// Unbounded means that a chat has no number in max_tokens, the limit that all providers of
	// this API accept except OpenAI's newer models.
	Unbounded bool

	// Quiet means that the model accepts a budget of reasoning tokens, and the body does not
	// mention one.
	Quiet bool

	quiet quiet

	options options

	oldNull Region // max_tokens if its value is null; zero if it is missing

	inline int      // bytes of media in the body
	media  int64    // estimated tokens of the media
	advice []Region // output limits that must not be below MinThinking
	on     []int32  // indexes of parts that switch thinking on, where it excludes a temperature
	rival  Region   // a member that some models do not accept together with a temperature
}

func (f *followers) reset() {
	*f = followers{advice: f.advice[:0], on: f.on[:0]}
}

// Kinds of parts that depend on thinking.
const (
	aHolder  kind = 100 + iota // a list that stays even if all its elements are removed
	aThought                   // an element of it that is only valid with thinking
)

// quiet says where to insert a budget of reasoning tokens that the body does not have.
type quiet struct {
	at            Region // zero: where other missing members are inserted // zero: where other missing members go
	before, after string // JSON text around the number
	fit           func(n int64, model string) (fits, least int64)
}

// Unbudgeted records that the body has no budget of reasoning tokens, and where to insert one:
// at, or with the other missing members if at is zero. For fit see AddBudgetOf; nil means
// that the API has no field for a budget.
func (e *Envelope) Unbudgeted(at Region, before, after string, fit func(n int64, model string) (fits, least int64)) {
	e.Quiet, e.quiet = true, quiet{at, before, after, fit}
}

// Unbind records that a chat's max_tokens is null, at this place, or missing.
func (e *Envelope) Unbind(null Region) { e.Unbounded, e.oldNull = true, null }

// AddEdits begins a list whose elements are added with AddThought.
func (e *Envelope) AddEdits(start int) int {
	return e.add(part{at: Region{Start: start}, up: -1, kind: aHolder})
}

// AddThought records an element that the provider accepts only while thinking is on.
func (e *Envelope) AddThought(at Region, list, index int) {
	e.add(part{at: at, up: int32(list), index: int32(index), kind: aThought})
}

// Thinks records that a part begun with AddThinking switches thinking on, and that the
// provider then accepts no temperature but 1.
func (e *Envelope) Thinks(thinking int) { e.on = append(e.on, int32(thinking)) }

// Rival records a member that some models do not accept together with a temperature.
func (e *Envelope) Rival(at Region) { e.rival = at }

// Advise records the output limit of a model that advises the one that answers. It must not be
// below MinThinking.
func (e *Envelope) Advise(v int64, at Region) {
	e.Advice = max(e.Advice, v)
	e.advice = append(e.advice, at)
}

// AddBudgetOf is AddBudget for a provider that accepts only some budgets. For the model with
// this name, fit returns the largest budget that is not above n. If there is none, fits is
// negative and least is the smallest budget that the model accepts.
func (e *Envelope) AddBudgetOf(n int64, at Region, fit func(n int64, model string) (fits, least int64)) {
	e.AddBudget(n, at, -1)
	e.budgets[len(e.budgets)-1].fit = fit
}

// lowersTemperature reports whether the change adds a temperature, or lowers it from the default.
func (w *rewriting) lowersTemperature() bool {
	e, t := w.e, w.c.Temperature
	if t < 0 {
		return false
	}
	if e.TempAt.End > 0 {
		return e.Temperature > t || e.Temperature < 0 && t < 1
	}
	return t < 1 && e.TempKey != ""
}

// follow collects the changes that depend on other changes: budgets of reasoning tokens must
// be below the output limit, thinking and a temperature exclude each other, and some members
// are only valid with thinking.
func (w *rewriting) follow() error {
	e, c := w.e, w.c
	for _, at := range e.advice {
		if least := max(c.OutputTokens, MinThinking); c.OutputTokens > 0 && w.number(at) > least {
			w.add(splicing{at: at, kind: putInt, n: least})
		}
	}
	if c.NoThinking || w.lowersTemperature() {
		for _, i := range e.on {
			w.gone[i] = true
		}
	}
	if err := w.lowerBudgets(); err != nil {
		return err
	}
	thinks := true
	for _, i := range e.on {
		if p := &e.parts[i]; p.tags != 0 && w.gone[i] {
			thinks = false
		}
	}
	for i := range e.parts {
		if e.parts[i].kind == aThought && !thinks {
			w.gone[i] = true
		}
	}
	return nil
}

// Budgets returns how many budgets of reasoning tokens were recorded.
func (e *Envelope) Budgets() int { return len(e.budgets) }

// Within records the output limit that applies to the budgets recorded since from, unless they
// already have one. bound is -1 if there is no limit; 0 changes nothing.
func (e *Envelope) Within(from int, bound int64) {
	for i := from; i < len(e.budgets); i++ {
		if b := &e.budgets[i]; b.of == 0 {
			b.of = bound
		}
	}
}

// room returns how many of bound output tokens are available for reasoning, which counts as
// output. It keeps the caller's ratio of its budget v to its own output limit; without an own
// limit above v it is at most half. If the limit was not lowered, it is v.
func room(v, own, bound int64) int64 {
	switch {
	case bound == 0 || own > 0 && own <= bound:
		return v
	case v >= 0 && own > v:
		return int64(float64(v) * float64(bound) / float64(own))
	case v < 0 || v > bound/2:
		return bound / 2
	}
	return v
}

// lowerBudgets lowers the budgets of reasoning tokens, or adds one.
func (w *rewriting) lowerBudgets() error {
	limit, bound := int64(math.MaxInt64), w.c.OutputTokens
	if w.c.ReasoningTokens != 0 {
		limit = max(w.c.ReasoningTokens, 0)
	}
	if q := &w.e.quiet; w.c.Budget && w.e.Quiet {
		if q.fit == nil {
			return ErrNoBudget
		}
		n := limit
		if bound > 0 {
			n = min(n, bound/2)
		}
		fits, least := q.fit(n, w.c.For)
		if fits < 0 && least > limit {
			return ErrBudget
		} else if fits < 0 {
			fits = least
		}
		if w.budget = q.before + strconv.FormatInt(fits, 10) + q.after; q.at.End > 0 {
			w.add(splicing{at: q.at, text: w.budget})
		}
	}
	for _, b := range w.e.budgets {
		v, own := w.number(b.at), b.of
		if own == 0 {
			own = w.e.MaxTokens
		}
		n := room(v, own, bound)
		if n < 0 || n > limit {
			n = limit
		}
		switch {
		case n == v, v < 0 && n == math.MaxInt64: // unchanged, or left to the model
		case b.part >= 0 && n < MinThinking:
			// Use the minimum if that leaves at least half of the tokens for the answer; else
			// remove the part.
			if limit < MinThinking || v < MinThinking || bound == 0 || 2*(bound-MinThinking) < bound-n {
				w.gone[b.part] = true // there is a part, so gone was allocated
			} else if v > MinThinking {
				w.add(splicing{at: b.at, kind: putInt, n: MinThinking})
			}
		case b.fit == nil:
			w.add(splicing{at: b.at, kind: putInt, n: n})
		default:
			fits, least := b.fit(n, w.c.For)
			if fits < 0 && w.c.ReasoningTokens != 0 && least > limit {
				return ErrBudget
			} else if fits < 0 {
				fits = least
			}
			w.add(splicing{at: b.at, kind: putInt, n: fits})
		}
	}
	return nil
}

// FitGeminiBudget returns the largest reasoning budget, up to n, that a Gemini model accepts; or -1, if it
// accepts none so small, and the smallest that it does. According to the API's documentation
// Pro models always think, and Flash-Lite thinks with at least 512 tokens or not at all.
func FitGeminiBudget(n int64, model string) (fits, least int64) {
	const pro, lite = 128, 512
	switch name := strings.ToLower(model); {
	case strings.Contains(name, "-pro") && n < pro:
		return -1, pro
	case strings.Contains(name, "-lite") && n < lite:
		return 0, 0
	}
	return n, 0
}
