package limitalert

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxNamed limits the callers that one alert lists.
const maxNamed = 20

// ConvertAmount returns a count in the unit that people use, which is US dollars for spend.
func ConvertAmount(p *correction.Params, used int64) float64 {
	if p.Metric == correction.MetricSpend {
		return float64(used) / 1e6
	}
	return float64(used)
}

// SuggestRaise returns the command that doubles a limit, as often as it takes to leave room above what is used. That is
// in the unit of ConvertAmount. The command names no caller, so every destination may get it.
func SuggestRaise(c *correction.Correction, used float64) *words.Action {
	p := &c.Params
	raised := ConvertAmount(p, 2*p.Maximum())
	for raised > 0 && used >= WarningShare*raised {
		raised *= 2
	}
	doubled := strconv.FormatFloat(raised, 'f', -1, 64)
	return words.ApplyCorrection.New().Operand("command", "limit").
		Flag(strings.ReplaceAll(p.Metric, "_", "-"), doubled+"/"+p.Window.String()).
		Flag("instead-of", c.ID).
		Flag("reason", "raise the limit")
}

// Summarize returns the sentences of an alert. They name no caller. title may be empty.
func (m *Message) Summarize(c *correction.Correction, title string, now time.Time) string {
	limit := "limit " + c.ID
	if c.IsBudget() {
		limit = "budget " + c.ID
	}
	if title != "" {
		limit += " (" + title + ")"
	}
	callers := m.ListCallers()
	refused := len(slicesx.Filter(callers, func(c Caller) bool { return c.IsRefused }))
	var sentences []string
	if refused > 0 {
		sentences = append(sentences, countCallers(refused)+" used up "+limit+".", describeRefusal(c, now))
		limit = "it"
	}
	switch near := callers[refused:]; {
	case len(near) == 1:
		share := strconv.Itoa(int(100 * float64(near[0].Used) / float64(c.Params.Maximum())))
		sentences = append(sentences, "A caller has used "+share+"% of "+limit+".")
	case len(near) > 1:
		sentences = append(sentences, countCallers(len(near))+" used 80% or more of "+limit+".")
	}
	sentences = append(sentences, "For details, run: "+words.Command("corrections", "show", c.ID))
	fullest := slices.MaxFunc(callers, func(a, b Caller) int { return cmp.Compare(a.Used, b.Used) })
	raise := SuggestRaise(c, ConvertAmount(&c.Params, fullest.Used))
	return strings.Join(sentences, " ") + "\nTo raise the limit, run: " + raise.Command()
}

func countCallers(n int) string {
	if n == 1 {
		return "A caller has"
	}
	return words.Number(int64(n)) + " callers have"
}

func describeRefusal(c *correction.Correction, now time.Time) string {
	switch {
	case api.IsShadow(c):
		return "It is in shadow mode, so it refuses nothing."
	case c.IsBudget():
		return "It refuses their requests until " + correction.FindMonthEnd(now).Format("2 January") + "."
	}
	return "It refuses their requests until it has room again."
}

// NameCallers returns a line for each caller of a message, or "" if they have no names.
func (m *Message) NameCallers(c *correction.Correction) string {
	shared := strings.Join(words.FewItems(append(slices.Clip(c.Scope.Orgs), c.Scope.Keys...), 3), ", ")
	var lines []string
	for i, caller := range m.Callers {
		if i == maxNamed {
			lines = append(lines, "and "+words.Number(int64(len(m.Callers)-i))+" more")
			break
		}
		if name := cmp.Or(caller.Name, shared); name != "" && caller.Used > 0 {
			lines = append(lines, words.EscapeLine(name)+": "+api.FormatLimitUse(&c.Params, ConvertAmount(&c.Params, caller.Used)))
		}
	}
	return strings.Join(lines, "\n")
}
