package plan

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/words"
)

// FailureRate is the fraction of an eval's runs in which a fix may fail. People write it as a fraction or as a
// percentage, and JSON has the fraction. Zero means that no rate is set.
type FailureRate float64

// The range of a FailureRate. A lower rate would need more runs than MaxEvalCalls allows.
const (
	minFailureRate FailureRate = 0.0002
	maxFailureRate FailureRate = 0.5
)

// ParseFailureRate parses a rate such as 1% or 0.01.
func ParseFailureRate(text string) (FailureRate, error) {
	number, isPercentage := strings.CutSuffix(strings.TrimSpace(text), "%")
	if isPercentage {
		number = strings.TrimSpace(number) + "e-2" // A division would not give exactly the same number as the fraction.
	}
	fraction, err := strconv.ParseFloat(number, 64)
	if err != nil || FailureRate(fraction).Check() != nil {
		return 0, invalidFailureRate(words.QuoteInput(text))
	}
	return FailureRate(fraction), nil
}

// Check returns an error if the rate is out of range.
func (r FailureRate) Check() error {
	if r >= minFailureRate && r <= maxFailureRate {
		return nil
	}
	return invalidFailureRate(strconv.FormatFloat(float64(r), 'g', -1, 64))
}

func invalidFailureRate(text string) error {
	return fmt.Errorf("%s is not a failure rate from %s to %s; write a percentage such as 1%%, or a fraction such as 0.01", text, minFailureRate, maxFailureRate)
}

// String returns the rate as a percentage.
func (r FailureRate) String() string {
	return strconv.FormatFloat(math.Round(float64(r)*1e8)/1e6, 'f', -1, 64) + "%"
}

// UnmarshalText parses a rate with ParseFailureRate.
func (r *FailureRate) UnmarshalText(text []byte) (err error) {
	*r, err = ParseFailureRate(string(text))
	return err
}

// UnmarshalJSON parses a number or a string with ParseFailureRate.
func (r *FailureRate) UnmarshalJSON(data []byte) error {
	return r.UnmarshalText([]byte(strings.Trim(string(data), `"`)))
}

// MaxFailureRate returns the rate that the plan demands of the fix for an incident with a severity from 1 to 4, or 0
// if it demands none. The rate of a severity also applies to more severe incidents. The plan may be nil.
func (p *Plan) MaxFailureRate(severity int) (strictest FailureRate) {
	if p == nil {
		return 0
	}
	for of, rate := range p.MaxFailureRates {
		isValid := of <= 4 && rate.Check() == nil // The plan check asks about plans that have errors.
		if isValid && of >= severity && (strictest == 0 || rate < strictest) {
			strictest = rate
		}
	}
	return strictest
}

func (c *checker) failureRates() {
	for _, severity := range slices.Sorted(maps.Keys(c.p.MaxFailureRates)) {
		path := "max_failure_rates." + strconv.Itoa(severity)
		rate := c.p.MaxFailureRates[severity]
		err := rate.Check()
		switch {
		case severity < 1 || severity > 4:
			c.wrong(path, "a severity must be 1, 2, 3 or 4")
		case err != nil:
			c.wrong(path, err.Error())
		case c.p.MaxFailureRate(severity) < rate:
			c.wrong(path, fmt.Sprintf("%s is looser than the %s of a less severe incident; lower this rate, or raise the other", rate, c.p.MaxFailureRate(severity)))
		case c.p.Evaluations != nil && c.p.Evaluations.Calls > 0 && c.p.Evaluations.Calls <= rate.Runs():
			c.wrong(path, fmt.Sprintf("a rate of %s needs %d runs of the fix besides those of the old version, but evaluations.calls allows only %d requests; raise that limit, or remove it",
				rate, rate.Runs(), c.p.Evaluations.Calls))
		}
	}
}

// evalRisk is the probability with which a fix that fails at exactly the acceptable rate may pass.
const evalRisk = 0.05

// Runs returns how many runs without a failure show, with 95% confidence, that a fix fails less often than the rate.
func (r FailureRate) Runs() int {
	return int(math.Ceil(math.Log(evalRisk) / math.Log1p(-float64(r))))
}

// FailureBound returns the upper limit of the failure rate that runs without a failure show with 95% confidence.
func FailureBound(runs int) FailureRate {
	return FailureRate(1 - math.Pow(evalRisk, 1/float64(runs)))
}

// weakerFailureRates returns why a change of max_failure_rates, or of one rate in it, loosens; "" if it does not.
func weakerFailureRates(before, after any) string {
	if before == nil {
		if allowsMoreThanDefault(after) {
			return "a fix may fail more often than the default of " + DefaultFailureRate.String()
		}
		return ""
	}
	if after == nil || scale(after) > scale(before) {
		return "a fix may fail more often and still pass its eval"
	}
	return ""
}

// DefaultFailureRate applies if neither the plan, the eval nor the operator sets a rate.
const DefaultFailureRate FailureRate = 0.05

// allowsMoreThanDefault reports whether a rate, or one in a map of rates, is looser than the default.
func allowsMoreThanDefault(value any) bool {
	if rates, isMap := value.(map[string]any); isMap {
		return slices.ContainsFunc(slices.Collect(maps.Values(rates)), allowsMoreThanDefault)
	}
	return scale(value) > float64(DefaultFailureRate)
}
