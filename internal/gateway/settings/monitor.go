package settings

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/sensitive"
)

// Monitor says which requests a detector scores in the background.
type Monitor struct {
	// The share of requests to score, such as `0.1` or `10%`. If you omit it or set it to 0, the
	// monitor is off.
	Share Fraction `yaml:"share"`
	// What to score: `input` for prompts, `output` for responses, or `both`. The default is `both`.
	Direction string `yaml:"direction"`
	// The score at or above which a text is reported as a signal, above 0 and at most 1. The default is 0.5.
	Threshold Fraction `yaml:"threshold"`
	// The models whose requests are scored. The default is all models.
	Models []string `yaml:"models"`
}

// Fraction is a number from 0 to 1, as written in the file: "0.1" or "10%". "" means none.
type Fraction string

func (f Fraction) String() string { return string(f) }

// Value returns the number; 0 if there is none.
func (f Fraction) Value() float64 {
	n, _ := f.parse()
	return n
}

func (f Fraction) parse() (float64, error) {
	text, percent := strings.CutSuffix(string(f), "%")
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if percent {
		n /= 100
	}
	if f != "" && (err != nil || !(n >= 0 && n <= 1)) {
		return 0, fmt.Errorf("%q is not a number from 0 to 1, such as 0.1 or 10%%", string(f))
	}
	return n, nil
}

// UnmarshalText parses a fraction.
func (f *Fraction) UnmarshalText(text []byte) error {
	*f = Fraction(strings.TrimSpace(string(text)))
	_, err := f.parse()
	return err
}

// Builtin is the type of the detectors that are part of Andon.
const Builtin = "builtin"

// AddBuiltins returns the list with the default entry of each built-in detector whose name it lacks.
func AddBuiltins(list []Detector) []Detector {
	for _, d := range []Detector{
		{Name: sensitive.Secrets, Type: Builtin, Monitor: Monitor{Share: "1", Direction: "input"}},
		{Name: sensitive.PersonalData, Type: Builtin},
	} {
		if !slices.ContainsFunc(list, func(listed Detector) bool { return listed.Name == d.Name }) {
			list = append(slices.Clip(list), d)
		}
	}
	return list
}

func (k *checker) checkBuiltin(at string, d *Detector) {
	if !sensitive.IsDetector(d.Name) {
		k.fail(at+".name", fmt.Sprintf("there is no built-in detector named %q", d.Name), sensitive.Names...)
	}
	if d.URL+d.Key+d.Model+d.Category+d.Format+d.Policy+d.Sees != "" || d.Timeout != 0 || d.MaxInput != 0 {
		k.fail(at, "a built-in detector takes only name, type and monitor. Remove its other settings")
	}
	k.monitor(at+".monitor", &d.Monitor)
}

func (k *checker) monitor(at string, m *Monitor) {
	if m.Share == "" && (m.Direction != "" || m.Threshold != "" || m.Models != nil) {
		k.fail(at+".share", "is required. Give the share of requests to score, such as 0.1, or 0 to turn the monitor off")
	}
	if d := m.Direction; d != "" && d != "input" && d != "output" && d != "both" {
		k.fail(at+".direction", fmt.Sprintf("unknown direction %q", d), "input", "output", "both")
	}
	if m.Threshold != "" && m.Threshold.Value() == 0 {
		k.fail(at+".threshold", "must be above 0, or every text would be reported")
	}
	for i, name := range m.Models {
		switch model := k.Model(name); {
		case model == nil:
			k.fail(fmt.Sprintf("%s.models[%d]", at, i), fmt.Sprintf("there is no model %q in gateway.models", name))
		case model.Base != "":
			k.fail(fmt.Sprintf("%s.models[%d]", at, i), fmt.Sprintf("the model %s is monitored together with its base model. List %s instead", name, model.Base))
		}
	}
}
